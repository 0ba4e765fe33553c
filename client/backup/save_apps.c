/* save_apps - copies each app's record, its releases with their secrets, and their files. */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "client/backup/save.h"
#include "client/cli/say.h"
#include "client/lib/output/progress.h"
#include "fly/v1/backup_nodes.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/model/cluster_version.h"
#include "proto/model/env.h"

enum { DIGEST_SIZE = 32 };

/* An app that is being read. */
struct reading {
    struct saving *s;
    Fly__V1__SavedApp *saved;
    const Fly__V1__ReleasesReply *stored; /* the app's releases on all hosts */
    uint8_t own[crypto_box_PUBLICKEYBYTES];
    uint8_t secret[crypto_box_SECRETKEYBYTES];
};

/* --- workloads --- */

/* Hosts also store releases that failed, or that were never deployed. */
static bool belongs_to(const Fly__V1__App *app, const Fly__V1__HostRelease *host)
{
    const Fly__V1__Release *of = host->release;
    bool valid = of != NULL && strcmp(of->app, app->name) == 0 &&
                 strcmp(host->subject, app->owner) == 0 && of->number <= app->current->number &&
                 !backup_app_is_pending(app);

    for (size_t i = 0; valid && i < app->n_discarded; i++) {
        valid = app->discarded[i] != of->number;
    }
    return valid && of->time_ms > app->destroyed_ms;
}

/* Puts the variables back, as a client that deploys the workload sends them. NULL: unreadable. */
static Fly__V1__Workload *open_workload(struct reading *r, const Fly__V1__HostRelease *host)
{
    struct backup_job *job = r->s->job;
    const ProtobufCMessageDescriptor *type = &fly__v1__workload__descriptor;
    Fly__V1__Workload *w = backup_unpack(job, type, host->workload.data, host->workload.len);

    if (w == NULL || w->release == NULL || w->env_commitment.len == 0) {
        return w != NULL && w->release != NULL ? w : NULL;
    }
    uint8_t *plain = backup_alloc(job, host->env.len);
    const Fly__V1__Workload *with =
        host->env.len >= ENV_SEAL_SIZE &&
                crypto_box_seal_open(plain, host->env.data, host->env.len, r->own, r->secret) == 0
            ? backup_unpack(job, type, plain, host->env.len - ENV_SEAL_SIZE)
            : NULL;
    if (with == NULL) {
        return NULL;
    }
    w->env = with->env;
    w->n_env = with->n_env;
    memset(w->env_commitment.data, 0, w->env_commitment.len);
    return w;
}

static void add_file(struct reading *r, ProtobufCBinaryData digest, bool layer)
{
    for (size_t i = 0; digest.len == DIGEST_SIZE && i < r->saved->n_files; i++) {
        if (memcmp(r->saved->files[i]->digest.data, digest.data, DIGEST_SIZE) == 0) {
            return;
        }
    }
    if (digest.len == DIGEST_SIZE) {
        Fly__V1__SavedFile *file = backup_message(r->s->job, &fly__v1__saved_file__descriptor);
        file->digest = digest;
        file->layer = layer;
        BACKUP_APPEND(r->s->job, r->saved, files, file);
    }
}

static bool read_workload(struct reading *r, const Fly__V1__Release *of)
{
    struct backup_job *job = r->s->job;
    Fly__V1__ReleasesRequest request = FLY__V1__RELEASES_REQUEST__INIT;
    const Fly__V1__Workload *w = NULL;

    request.app = of->app;
    request.subject = r->saved->record->owner;
    request.number = of->number;
    request.digest = of->digest;
    request.software = UINT32_MAX;
    request.key = (ProtobufCBinaryData){sizeof r->own, r->own};
    const Fly__V1__ReleasesReply *reply = backup_call(job, &rpc_edge_releases, &request.base);
    for (size_t i = 0; reply != NULL && i < reply->n_releases && w == NULL; i++) {
        w = open_workload(r, reply->releases[i]);
    }
    if (w == NULL) {
        return reply != NULL &&
               backup_fail(job, FLY_UNAVAILABLE, "no reachable host has release %u", of->number);
    }
    BACKUP_APPEND(job, r->saved, workloads, backup_pack(job, &w->base));
    if (of->number == r->saved->record->current->number) {
        save_skip_host_paths(r->s, r->saved->record, w);
    }
    add_file(r, w->folder, false);
    for (size_t i = 0; w->image != NULL && i < w->image->n_layers; i++) {
        add_file(r, w->image->layers[i]->digest, true);
    }
    return true;
}

static int by_release(const void *a, const void *b)
{
    const Fly__V1__Release *x = (*(Fly__V1__HostRelease *const *)a)->release;
    const Fly__V1__Release *y = (*(Fly__V1__HostRelease *const *)b)->release;

    return x->number != y->number ? (x->number > y->number) - (x->number < y->number)
                                  : strcmp(x->digest, y->digest);
}

/* The oldest release first. */
static bool read_workloads(struct reading *r)
{
    const Fly__V1__App *app = r->saved->record;
    Fly__V1__ReleasesReply own = FLY__V1__RELEASES_REPLY__INIT;
    Fly__V1__ReleasesRequest request = FLY__V1__RELEASES_REQUEST__INIT;

    request.app = app->name;
    request.subject = app->owner;
    request.software = SOFTWARE_CURRENT;
    r->stored = backup_call(r->s->job, &rpc_edge_releases, &request.base);
    if (r->stored == NULL) {
        return false;
    }
    for (size_t i = 0; i < r->stored->n_releases; i++) {
        if (belongs_to(app, r->stored->releases[i])) {
            BACKUP_APPEND(r->s->job, &own, releases, r->stored->releases[i]);
        }
    }
    for (size_t i = 0; i < app->current->n_processes; i++) { /* a host cuts a long list short */
        Fly__V1__HostRelease *one = backup_message(r->s->job, &fly__v1__host_release__descriptor);
        one->release = backup_message(r->s->job, &fly__v1__release__descriptor);
        one->release->app = app->name;
        one->release->number = app->current->number;
        one->release->digest = app->current->processes[i]->digest;
        BACKUP_APPEND(r->s->job, &own, releases, one);
    }
    if (own.n_releases > 0) {
        qsort(own.releases, own.n_releases, sizeof(void *), by_release);
    }
    for (size_t i = 0; i < own.n_releases; i++) {
        if (i > 0 && by_release(&own.releases[i - 1], &own.releases[i]) == 0) {
            continue;
        }
        if (!read_workload(r, own.releases[i]->release)) {
            return false;
        }
    }
    return true;
}

/* --- files --- */

/* Reads the whole file and checks its digest. `fd` -1: only checks. */
static bool read_from(struct reading *r, Fly__V1__ReadReleaseFileRequest *q,
                      Fly__V1__SavedFile *file, int fd)
{
    struct backup_job *job = r->s->job;
    const char *what = backup_text(job, "files of %s", q->file->app);
    crypto_generichash_state directory;
    crypto_hash_sha256_state layer;
    uint8_t digest[DIGEST_SIZE];
    bool more = true;

    (void)crypto_generichash_init(&directory, NULL, 0, sizeof digest);
    (void)crypto_hash_sha256_init(&layer);
    for (q->file->offset = 0; more;) {
        struct rpc_reply reply = {0};
        struct failure failure = {0};
        if (session_call_again(&job->command->session, &rpc_backup_nodes_read_file, &q->base,
                               BACKUP_CALL_MS, &reply, &failure) != FLY_OK) {
            rpc_reply_fini(&reply);
            return backup_fail_call(job, &failure);
        }
        const Fly__V1__LayerReply *part = (const Fly__V1__LayerReply *)reply.message;
        (void)(q->layer ? crypto_hash_sha256_update(&layer, part->bytes.data, part->bytes.len)
                        : crypto_generichash_update(&directory, part->bytes.data, part->bytes.len));
        q->file->offset += part->bytes.len;
        file->size = part->size;
        more = (fd < 0 || backup_write(job, fd, part->bytes.data, part->bytes.len)) &&
               part->bytes.len > 0 && q->file->offset < part->size;
        progress_transfer(what, q->file->offset, part->size);
        rpc_reply_fini(&reply);
    }
    progress_end();
    (void)(q->layer ? crypto_hash_sha256_final(&layer, digest)
                    : crypto_generichash_final(&directory, digest, sizeof digest));
    return memcmp(digest, file->digest.data, sizeof digest) == 0 ||
           backup_fail(job, FLY_DATA_LOSS, "a host's copy of the app's files is damaged");
}

static bool stores_app(const struct reading *r, const Fly__V1__Machine *host)
{
    for (size_t i = 0; i < r->stored->n_releases; i++) {
        if (strcmp(r->stored->releases[i]->machine, host->name) == 0) {
            return true;
        }
    }
    return false;
}

/* Nothing is written from a host that lacks the file. A directory that a host received before
 * 0.13.0 has one of two orders, so a directory is checked before it is written. */
static bool write_file(struct reading *r, Fly__V1__SavedFile *file, int fd)
{
    const Fly__V1__ListMachinesReply *hosts = r->s->hosts;
    Fly__V1__ReadReleaseFileRequest q = FLY__V1__READ_RELEASE_FILE_REQUEST__INIT;
    Fly__V1__FolderRequest folder = FLY__V1__FOLDER_REQUEST__INIT;

    q.file = &folder;
    q.layer = file->layer;
    folder.owner = r->saved->record->owner;
    folder.app = r->saved->record->name;
    folder.digest = file->digest;
    (void)backup_fail(r->s->job, FLY_UNAVAILABLE, "no reachable host has the app's files");
    for (size_t i = 0; i < hosts->n_machines && !session_interrupted(); i++) {
        q.slice = (uint32_t)strtoul(hosts->machines[i]->slice, NULL, 16);
        folder.packages_last = false;
        if (!stores_app(r, hosts->machines[i])) {
            continue;
        }
        bool good = file->layer || read_from(r, &q, file, -1);
        if (!good && r->s->job->error.status == FLY_DATA_LOSS) {
            folder.packages_last = true;
            good = read_from(r, &q, file, -1);
        }
        if (good && read_from(r, &q, file, fd)) {
            return true;
        }
        if (good && folder.offset > 0) {
            return false;
        }
    }
    return false;
}

static bool write_files(struct backup_job *job, int fd, void *user)
{
    struct reading *r = user;

    (void)job;
    for (size_t i = 0; i < r->saved->n_files; i++) {
        if (!write_file(r, r->saved->files[i], fd)) {
            return false;
        }
    }
    return true;
}

static bool has_same_files(const Fly__V1__SavedApp *a, const Fly__V1__SavedApp *b)
{
    bool same = a->n_files == b->n_files;

    for (size_t i = 0; same && i < a->n_files; i++) {
        same = b->files[i]->digest.len == DIGEST_SIZE &&
               memcmp(a->files[i]->digest.data, b->files[i]->digest.data, DIGEST_SIZE) == 0;
    }
    return same;
}

static bool save_files(struct reading *r, const Fly__V1__SavedApp *old, bool *refused)
{
    struct backup_job *job = r->s->job;
    Fly__V1__SavedApp *saved = r->saved;

    if (saved->n_files == 0) {
        return true;
    }
    if (old != NULL && old->contents != NULL && has_same_files(saved, old) &&
        repository_find(&r->s->catalog, old->contents->snapshot) != NULL) {
        saved->files = old->files;
        saved->contents = old->contents;
        return true;
    }
    command_step(job->command, "copy_files", saved->record->name, "copying the files of app %s",
                 saved->record->name);
    saved->contents = repository_write_part(
        job, backup_text(job, "app.%s.%s", saved->record->owner, saved->record->name), write_files,
        r, refused);
    r->s->copied_bytes += saved->contents != NULL ? saved->contents->size : 0;
    return saved->contents != NULL;
}

/* --- apps --- */

static Fly__V1__SavedApp *find_previous(const struct saving *s, const Fly__V1__App *app)
{
    for (size_t i = 0; i < s->previous->n_apps; i++) {
        const Fly__V1__App *old = s->previous->apps[i]->record;
        if (strcmp(old->name, app->name) == 0 && strcmp(old->owner, app->owner) == 0) {
            return s->previous->apps[i];
        }
    }
    return NULL;
}

static bool save_app(struct saving *s, Fly__V1__App *app)
{
    struct backup_job *job = s->job;
    struct reading r = {.s = s, .saved = backup_message(job, &fly__v1__saved_app__descriptor)};
    Fly__V1__SavedApp *old = find_previous(s, app);
    bool refused = false;

    FLY_CHECK(crypto_box_keypair(r.own, r.secret) == 0);
    r.saved->record = app;
    r.saved->time_ms = s->manifest->time_ms;
    if (app->restoring != NULL) {
        (void)backup_fail(job, FLY_FAILED_PRECONDITION, "its restore has not finished");
    } else if (app->current->number == 0 || (read_workloads(&r) && save_files(&r, old, &refused))) {
        BACKUP_APPEND(job, s->manifest, apps, r.saved);
        return true;
    }
    if (refused || session_interrupted()) {
        return false;
    }
    saving_problem(s, backup_text(job, "app %s of %s was not copied: %s", app->name, app->owner,
                                  job->error.text));
    if (old != NULL) {
        BACKUP_APPEND(job, s->manifest, apps, old);
    }
    return true;
}

static Fly__V1__App *describe_pending(struct backup_job *job, const Fly__V1__App *app)
{
    Fly__V1__App *record = backup_alloc(job, sizeof *record);

    *record = *app;
    record->rollout = NULL;
    record->current = app_preset_release(app, backup_alloc(job, sizeof(struct app_preset_release)));
    return record;
}

bool save_apps(struct saving *s)
{
    for (size_t i = 0; i < s->apps->n_apps; i++) {
        Fly__V1__App *app = s->apps->apps[i]->app;
        if (app->current == NULL && app->rollout != NULL && app->preset == NULL) {
            save_skip(s, app->owner, app->name,
                      backup_text(s->job, "app %s of %s, whose first deploy has not finished",
                                  app->name, app->owner));
        } else if (!save_app(s, app->current != NULL ? app : describe_pending(s->job, app))) {
            return false;
        }
    }
    return true;
}
