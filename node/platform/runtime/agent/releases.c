/*
 * releases - of each app the last releases stay on this host when their VMs are gone: their
 * descriptions, and with these their folders, images and variables. So an app can go back without
 * anybody's files.
 *
 * The processes of a release share its number, and stay or go together.
 *
 * Nothing is written for it: a description says which release it is, and the file of one that was
 * dropped has a time of long ago.
 */
#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fly/v1/slice.pb-c.h"
#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/keeper/fs/volume.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"
#include "proto/model/app/retention.h"
#include "proto/model/archive.h"
#include "proto/model/workload.h"

enum {
    TOLD_MAX = 400,     /* in one answer */
    FIELD_OVERHEAD = 8, /* bytes around an entry of an answer */
    DROPPED_S = 1,
};

/* Of one description: copies with variables have one each. */
struct release {
    struct fly_workload workload;
    char owner[FLY_SUBJECT_SIZE];
    char app[FLY_NAME_SIZE];
    char digest[WORKLOAD_DIGEST_MAX + 1];
    char source[WORKLOAD_SOURCE_MAX + 1];
    char region[WORKLOAD_SOURCE_MAX + 1];
    char arch[FLY_ARCH_SIZE];
    char address[WORKLOAD_ADDRESS_MAX + 1];
    char branch[WORKLOAD_SOURCE_MAX + 1];
    char process[WORKLOAD_PROCESS_MAX + 1]; /* "": the main process */
    struct fly_workload folder;
    uint8_t made_of[FLY_WORKLOAD_SIZE];
    uint32_t number;
    uint32_t cores;
    uint64_t memory_bytes;
    struct reservation reservation;
    int64_t time_ms;
    bool service; /* its replicas may outlive the other processes of its release */
    bool used;    /* by a VM */
    bool dropped;
    bool kept; /* by retention */
    bool live; /* a VM uses a process of its release */
};

bool releases_is_dropped(const struct stat *info)
{
    return info->st_mtim.tv_sec == DROPPED_S;
}

static void add(void *user, const struct fly_workload *digest, const Fly__V1__Workload *w,
                const struct stat *info)
{
    struct releases *out = user;
    const Fly__V1__Release *of = w->release;

    if (of == NULL) {
        return;
    }
    out->list = reallocarray(out->list, out->count + 1, sizeof out->list[0]);
    FLY_CHECK(out->list != NULL);
    struct release *r = &out->list[out->count++];
    *r = (struct release){.workload = *digest,
                          .number = of->number,
                          .cores = of->cores,
                          .memory_bytes = of->memory_bytes,
                          .reservation = RESERVATION_OF(of),
                          .time_ms = of->time_ms,
                          .service = w->service != NULL,
                          .dropped = releases_is_dropped(info)};
    (void)fly_copy_string(r->owner, sizeof r->owner, w->owner);
    (void)fly_copy_string(r->app, sizeof r->app, of->app);
    (void)fly_copy_string(r->digest, sizeof r->digest, of->digest);
    (void)fly_copy_string(r->source, sizeof r->source, of->source);
    (void)fly_copy_string(r->region, sizeof r->region, of->region);
    (void)fly_copy_string(r->arch, sizeof r->arch, of->arch);
    (void)fly_copy_string(r->address, sizeof r->address, of->address);
    (void)fly_copy_string(r->branch, sizeof r->branch, of->branch);
    (void)fly_copy_string(r->process, sizeof r->process, of->process);
    if (w->folder.len > 0) {
        memcpy(r->folder.bytes, w->folder.data, sizeof r->folder.bytes);
    }
    if (of->made_of.len > 0) {
        memcpy(r->made_of, of->made_of.data, of->made_of.len);
    }
}

static int by_app(const void *a, const void *b)
{
    const struct release *x = a;
    const struct release *y = b;
    int order = strcmp(x->owner, y->owner);

    order = order != 0 ? order : strcmp(x->app, y->app);
    order = order != 0 ? order : (x->number < y->number) - (x->number > y->number);
    order = order != 0 ? order : strcmp(x->process, y->process);
    /* concurrent deploys may store two releases under one number: the one that runs counts */
    order = order != 0 ? order : y->used - x->used;
    return order != 0 ? order : (x->time_ms < y->time_ms) - (x->time_ms > y->time_ms);
}

static bool same_app(const struct release *a, const struct release *b)
{
    return strcmp(a->owner, b->owner) == 0 && strcmp(a->app, b->app) == 0;
}

static bool same_release(const struct release *a, const struct release *b)
{
    return same_app(a, b) && a->number == b->number;
}

/* Decides for all workloads of one release. Its main process comes first. */
static void retain(struct retention *retention, struct release *first, const struct release *end)
{
    const struct release *lead = NULL;
    bool live = false;

    for (const struct release *r = first; r < end; r++) {
        lead = lead == NULL && !r->dropped ? r : lead;
        live = live || r->used;
    }
    const bool kept = lead != NULL && retention_keeps(retention, lead->made_of);
    for (struct release *r = first; r < end; r++) {
        r->kept = kept && !r->dropped;
        r->live = (r->service ? r->used : live) && !r->dropped;
    }
}

static void keep_held(void *user, const char *owner, const char *app, uint32_t number)
{
    const struct releases *of = user;

    for (size_t i = 0; i < of->count; i++) {
        struct release *r = &of->list[i];
        r->kept = r->kept || (!r->dropped && r->number == number && strcmp(r->app, app) == 0 &&
                              strcmp(r->owner, owner) == 0);
    }
}

bool releases_find(struct agent *a, const char *app, struct releases *out)
{
    struct retention retention = {0};

    *out = (struct releases){.count = 0};
    const bool all =
        store_each_of_app(a, app, add, out) && (app[0] != '\0' || pins_read_all(a, &out->pins));
    for (size_t i = 0; i < out->count; i++) {
        out->list[i].used = store_uses(a, &out->list[i].workload) > 0;
    }
    if (out->count > 0) {
        qsort(out->list, out->count, sizeof out->list[0], by_app);
    }
    for (size_t i = 0, end = 0; i < out->count; i = end) {
        while (end < out->count && same_release(&out->list[i], &out->list[end])) {
            end++;
        }
        if (i > 0 && !same_app(&out->list[i - 1], &out->list[i])) {
            retention = (struct retention){0};
        }
        retain(&retention, &out->list[i], &out->list[end]);
    }
    if (out->count > RETENTION_COUNT) {
        trash_each_held_release(a, keep_held, out);
    }
    return all;
}

void releases_free(struct releases *of)
{
    free(of->list);
    free(of->pins.digests);
}

bool releases_keep(const struct releases *of, const struct fly_workload *workload)
{
    for (size_t i = 0; i < of->count; i++) {
        if ((of->list[i].kept || of->list[i].live) &&
            memcmp(&of->list[i].workload, workload, sizeof *workload) == 0) {
            return true;
        }
    }
    return pins_include(&of->pins, workload);
}

bool releases_use_folder(struct agent *a, const char *owner, const char *app,
                         const struct fly_workload *folder)
{
    struct releases all = {.count = 0};
    bool used = false;

    (void)store_each_of_app(a, app, add, &all);
    for (size_t i = 0; i < all.count; i++) {
        const struct release *r = &all.list[i];
        used = used || (strcmp(r->owner, owner) == 0 && strcmp(r->app, app) == 0 &&
                        memcmp(&r->folder, folder, sizeof *folder) == 0);
    }
    releases_free(&all);
    return used;
}

void releases_sweep(struct agent *a)
{
    DIR *dir = store_list(a->workloads.fd, ".");
    const struct dirent *entry = NULL;
    struct releases kept;
    const bool known = releases_find(a, "", &kept);

    while (dir != NULL && known && (entry = readdir(dir)) != NULL) {
        struct fly_workload digest;
        struct stat info;
        if (fly_hex_decode(entry->d_name, strcspn(entry->d_name, "."), digest.bytes,
                           sizeof digest.bytes) &&
            fstatat(a->workloads.fd, entry->d_name, &info, AT_SYMLINK_NOFOLLOW) == 0 &&
            info.st_mtim.tv_sec + AGENT_UNUSED_S < fly_clock_wall_ms() / 1000 &&
            store_uses(a, &digest) == 0 && !releases_keep(&kept, &digest)) {
            store_remove(a, &digest, entry->d_name);
        }
    }
    releases_free(&kept);
    if (dir != NULL) {
        (void)closedir(dir);
    }
}

/* --- answers --- */

static bool is_meant(const struct release *r, const char *subject, const char *app)
{
    return (subject[0] == '\0' || strcmp(r->owner, subject) == 0) &&
           (app[0] == '\0' || strcmp(r->app, app) == 0);
}

static bool is_selected(const struct release *r, const Fly__V1__DropReleasesRequest *which)
{
    for (size_t i = 0; i < which->n_except; i++) {
        if (strcmp(r->digest, which->except[i]) == 0) {
            return false;
        }
    }
    return is_meant(r, which->subject, which->app) &&
           (which->number != 0 ? r->number == which->number
                               : which->below == 0 || r->number < which->below) &&
           (which->digest[0] == '\0' || strcmp(r->digest, which->digest) == 0) &&
           (which->until_ms == 0 || r->time_ms <= which->until_ms);
}

static void drop(struct agent *a, const struct releases *of,
                 const Fly__V1__DropReleasesRequest *which)
{
    static const struct timespec long_ago[2] = {{.tv_sec = DROPPED_S}, {.tv_sec = DROPPED_S}};
    char name[2 * FLY_WORKLOAD_SIZE + 1];

    for (size_t i = 0; i < of->count; i++) {
        struct release *r = &of->list[i];
        if (is_selected(r, which)) {
            fly_hex_encode(r->workload.bytes, sizeof r->workload.bytes, name);
            r->dropped = utimensat(a->workloads.fd, name, long_ago, 0) == 0 || r->dropped;
            r->kept = r->kept && !r->dropped;
        }
    }
}

struct going_live {
    struct agent *agent;
    const Fly__V1__DropReleasesRequest *rivals;
};

/* The node drops the rivals of each release that goes live. That release finishes the `flyrpc apps
 * keep` of its volumes, also if the command has died. */
static void finish_keep(void *user, const struct fly_workload *digest, const Fly__V1__Workload *w,
                        const struct stat *info)
{
    const struct going_live *live = user;
    char path[PATH_MAX];

    (void)digest;
    if (releases_is_dropped(info) || w->release == NULL ||
        w->release->number != live->rivals->number ||
        strcmp(w->owner, live->rivals->subject) != 0) {
        return;
    }
    for (size_t i = 0; i < w->n_volumes; i++) {
        (void)snprintf(path, sizeof path, "%s/%s/" VOLUME_KEEPING, w->owner, w->volumes[i]->name);
        (void)unlinkat(live->agent->volumes.dir.fd, path, 0);
    }
}

struct answer {
    Fly__V1__ReleasesReply reply;
    Fly__V1__HostRelease list[TOLD_MAX];
    Fly__V1__HostRelease *pointers[TOLD_MAX];
    Fly__V1__Release releases[TOLD_MAX];
    const struct release *first[TOLD_MAX]; /* from which each entry was made */
    uint8_t workload[WORKLOAD_BYTES_MAX];
    uint8_t env[ENV_SEALED_MAX];
};

/* All that is needed to run it again. False: it cannot be read. */
static bool put_whole(struct agent *a, const struct release *r, const Fly__V1__ReleasesRequest *ask,
                      struct answer *out, Fly__V1__HostRelease *one)
{
    uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    const Fly__V1__Workload *w = NULL;
    struct fly_error error;

    if (store_read(a, &r->workload, &arena, &w, &error) != FLY_OK ||
        (w->env_commitment.len > 0 &&
         (ask->key.len != ENV_KEY_SIZE ||
          !variables_give(a, &r->workload, ask->key.data, out->env, &one->env.len)))) {
        return false;
    }
    one->env.data = out->env;
    one->workload = (ProtobufCBinaryData){fly__v1__workload__pack(w, out->workload), out->workload};
    return true;
}

static Fly__V1__HostRelease *put(struct answer *out, struct release *r, bool with_process)
{
    const size_t at = out->reply.n_releases++;
    Fly__V1__HostRelease *one = &out->list[at];

    out->pointers[at] = one;
    out->first[at] = r;
    fly__v1__host_release__init(one);
    fly__v1__release__init(&out->releases[at]);
    one->release = &out->releases[at];
    one->subject = r->owner;
    one->release->app = r->app;
    one->release->number = r->number;
    one->release->cores = r->cores;
    one->release->memory_bytes = r->memory_bytes;
    RESERVATION_SET(one->release, r->reservation);
    one->release->digest = r->digest;
    one->release->time_ms = r->time_ms;
    one->release->source = r->source;
    one->release->region = r->region;
    one->release->arch = r->arch;
    one->release->address = r->address;
    one->release->branch = r->branch;
    if (with_process) {
        one->release->process = r->process;
    }
    one->release->made_of = (ProtobufCBinaryData){sizeof r->made_of, r->made_of};
    return one;
}

static bool is_asked_for(const struct release *r, const Fly__V1__ReleasesRequest *ask)
{
    if (!is_meant(r, ask->subject, ask->app) || (ask->number != 0 && ask->number != r->number)) {
        return false;
    }
    /* A host that fetched a process must find it, even if it stores enough newer releases. */
    return ask->number != 0 && ask->digest[0] != '\0'
               ? !r->dropped && strcmp(r->digest, ask->digest) == 0
               : r->kept;
}

/* The entry of the answer that already stands for `r`; NULL: `r` needs its own. */
static Fly__V1__HostRelease *find_entry(struct answer *out, const struct release *r,
                                        bool per_process)
{
    for (size_t i = out->reply.n_releases; i-- > 0 && same_release(out->first[i], r);) {
        if (!per_process || strcmp(out->first[i]->digest, r->digest) == 0) {
            return &out->list[i];
        }
    }
    return NULL;
}

static void fill(struct agent *a, const struct releases *of, const Fly__V1__ReleasesRequest *ask,
                 struct answer *out)
{
    const bool knows_processes = ask->software != 0;
    bool whole = false;
    size_t size = 0;

    for (size_t i = 0; i < of->count; i++) {
        struct release *r = &of->list[i];
        if (!is_asked_for(r, ask)) {
            continue;
        }
        Fly__V1__HostRelease *one = find_entry(out, r, knows_processes && ask->number == 0);
        if (one == NULL) {
            if (out->reply.n_releases == TOLD_MAX || size > ARCHIVE_PIECE_MAX || whole) {
                break;
            }
            one = put(out, r, knows_processes);
            size += fly__v1__host_release__get_packed_size(one) + FIELD_OVERHEAD;
        }
        one->vms += store_uses(a, &r->workload);
        if (ask->number != 0 && !whole && out->reply.n_releases == 1 &&
            (ask->digest[0] != '\0' || r->process[0] == '\0')) {
            whole = put_whole(a, r, ask, out, one);
        }
    }
}

/* "": the question concerns more than one app. */
static const char *app_of(const Fly__V1__SliceReleasesRequest *q)
{
    return q->drop == NULL || strcmp(q->drop->app, q->ask->app) == 0 ? q->ask->app : "";
}

void releases_answer(struct agent *a, struct fly_bytes question, uint64_t ticket)
{
    Fly__V1__SliceReleasesRequest *q =
        fly__v1__slice_releases_request__unpack(NULL, question.size, question.data);
    struct answer *answer = calloc(1, sizeof *answer);
    struct agent_told told = {.error.status = FLY_OK};
    struct releases all = {.count = 0};

    FLY_CHECK(answer != NULL);
    fly__v1__releases_reply__init(&answer->reply);
    answer->reply.releases = answer->pointers;
    if (q == NULL || q->ask == NULL || !releases_find(a, app_of(q), &all)) {
        (void)fly_error_set(&told.error, FLY_UNAVAILABLE,
                            "the host cannot read its stored releases");
    } else {
        if (q->drop != NULL) {
            drop(a, &all, q->drop);
        }
        if (q->drop != NULL && q->drop->n_except > 0) {
            (void)store_each_of_app(a, q->drop->app, finish_keep, &(struct going_live){a, q->drop});
        }
        fill(a, &all, q->ask, answer);
    }
    uint8_t *packed = malloc(fly__v1__releases_reply__get_packed_size(&answer->reply) + 1);
    FLY_CHECK(packed != NULL);
    told.bytes = (struct fly_bytes){packed, fly__v1__releases_reply__pack(&answer->reply, packed)};
    a->hooks.told(a->hooks.user, ticket, &told);
    free(packed);
    free(answer);
    releases_free(&all);
    if (q != NULL) {
        fly__v1__slice_releases_request__free_unpacked(q, NULL);
    }
}
