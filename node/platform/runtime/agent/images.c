/*
 * images - which images a host keeps, and for how long.
 *
 * A layer that no stored description names is spare. The time when its archive was accessed says
 * when one did last; of those that are spare the one that rests longest goes first.
 */
#include <dirent.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "fly/v1/edge.pb-c.h"
#include "node/platform/runtime/agent/agent_parts.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"
#include "proto/base/text.h"

#define FREE_BYTES_WANTED UINT64_C(5000000000)

enum {
    IMAGES_MAX = 400, /* that are told of */
    NAME_SIZE = 100,  /* the rest of longer ones is left out */
    UNUSED_S = 7 * 86400,
    LAUNCH_S = 60,         /* from the last question about a layer to the VM's record in the log */
    FREE_PART_WANTED = 10, /* one part in so many of the disk */
};

struct image {
    Fly__V1__HostImage pb;
    char name[NAME_SIZE];
    uint8_t layers[FLY_WORKLOAD_SIZE]; /* the digest of their digests */
};

struct images {
    struct agent *agent;
    int64_t now_s;
    bool only_used; /* by VMs and apps, or by launches under way */
    struct releases kept;
    struct fly_workload *needed; /* layers */
    size_t needed_count;
    struct image *list;
    size_t count;
};

/* --- what is needed --- */

static void need(void *user, const struct fly_workload *digest, const Fly__V1__Workload *w,
                 const struct stat *info)
{
    static const struct timespec times[2] = {{.tv_nsec = UTIME_NOW}, {.tv_nsec = UTIME_OMIT}};
    struct images *of = user;
    char hex[2 * FLY_WORKLOAD_SIZE + 1];
    bool used = !of->only_used || info->st_mtim.tv_sec + LAUNCH_S >= of->now_s ||
                releases_keep(&of->kept, digest) || store_uses(of->agent, digest) > 0;

    if (!used || w->image == NULL) {
        return;
    }
    of->needed =
        reallocarray(of->needed, of->needed_count + w->image->n_layers, sizeof of->needed[0]);
    FLY_CHECK(of->needed != NULL);
    for (size_t i = 0; i < w->image->n_layers; i++) {
        memcpy(of->needed[of->needed_count++].bytes, w->image->layers[i]->digest.data,
               sizeof of->needed[0].bytes);
        fly_hex_encode(w->image->layers[i]->digest.data, FLY_WORKLOAD_SIZE, hex);
        (void)utimensat(of->agent->layers.blobs.fd, hex, times, 0);
    }
}

static int compare(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct fly_workload));
}

/* False: some may be missing. */
static bool find_needed(struct images *of)
{
    bool all = store_each(of->agent, need, of);

    if (of->needed_count > 0) {
        qsort(of->needed, of->needed_count, sizeof of->needed[0], compare);
    }
    return all;
}

static bool is_needed(const struct images *of, const char *hex)
{
    struct fly_workload layer;

    return !fly_hex_decode(hex, strlen(hex), layer.bytes, sizeof layer.bytes) ||
           (of->needed_count > 0 &&
            bsearch(&layer, of->needed, of->needed_count, sizeof layer, compare) != NULL);
}

/* --- what is spare --- */

struct spare {
    uint64_t bytes;
    int64_t used_s;            /* when one of them was needed last */
    char oldest[NAME_MAX + 1]; /* the layer that rests longest; "": there is none */
    int64_t oldest_s;
    uint64_t freed_bytes;
};

/* Removes those that nobody needed since `limit_s`, and tells of the others. Being named by a
 * description counts, unless only users do. */
static struct spare find_spare(const struct images *of, int64_t limit_s)
{
    struct agent *a = of->agent;
    DIR *list = store_list(a->layers.blobs.fd, ".");
    const struct dirent *entry = NULL;
    struct spare out = {.bytes = 0};
    struct stat info;

    while (list != NULL && (entry = readdir(list)) != NULL) {
        if (is_needed(of, entry->d_name) ||
            fstatat(a->layers.blobs.fd, entry->d_name, &info, 0) != 0) {
            continue;
        }
        int64_t used_s = info.st_mtim.tv_sec;
        if (!of->only_used && info.st_atim.tv_sec > used_s) {
            used_s = info.st_atim.tv_sec;
        }
        if (used_s < limit_s && layers_remove(a, entry->d_name)) {
            out.freed_bytes += (uint64_t)info.st_size;
            continue;
        }
        out.bytes += (uint64_t)info.st_size;
        out.used_s = used_s > out.used_s ? used_s : out.used_s;
        if (out.oldest[0] == '\0' || used_s < out.oldest_s) {
            out.oldest_s = used_s;
            (void)fly_copy_string(out.oldest, sizeof out.oldest, entry->d_name);
        }
    }
    if (list != NULL) {
        (void)closedir(list);
    }
    return out;
}

static bool disk_is_short(const struct agent *a)
{
    struct statvfs disk;

    return fstatvfs(a->layers.dir.fd, &disk) == 0 &&
           (disk.f_bavail < disk.f_blocks / FREE_PART_WANTED ||
            (uint64_t)disk.f_bavail * disk.f_frsize < FREE_BYTES_WANTED);
}

void images_sweep(struct agent *a)
{
    struct images all = {.agent = a, .now_s = fly_clock_wall_ms() / 1000};

    if (find_needed(&all)) {
        struct spare spare = find_spare(&all, all.now_s - UNUSED_S);
        if (disk_is_short(a) && spare.oldest[0] != '\0' &&
            spare.oldest_s + AGENT_UNUSED_S < all.now_s) {
            (void)layers_remove(a, spare.oldest); /* when it is gone, the next one may follow */
        }
    }
    free(all.needed);
}

/* --- what is told --- */

static struct image *find_or_make(struct images *of, const Fly__V1__Workload *w)
{
    const Fly__V1__Image *image = w->image;
    crypto_generichash_state hash;
    uint8_t layers[FLY_WORKLOAD_SIZE];
    char name[NAME_SIZE];
    uint64_t bytes = 0;

    (void)crypto_generichash_init(&hash, NULL, 0, sizeof layers);
    for (size_t i = 0; i < image->n_layers; i++) {
        (void)crypto_generichash_update(&hash, image->layers[i]->digest.data, FLY_WORKLOAD_SIZE);
        bytes += image->layers[i]->size;
    }
    (void)crypto_generichash_final(&hash, layers, sizeof layers);
    fly_text_copy(image->name, name, sizeof name, FLY_TEXT_LINE);
    if (w->release != NULL && strcmp(name, "image.tar") == 0) { /* the archive of every build */
        (void)snprintf(name, sizeof name, "%.63s", w->release->app);
    }
    for (size_t i = 0; i < of->count; i++) {
        if (memcmp(of->list[i].layers, layers, sizeof layers) == 0 &&
            strcmp(of->list[i].name, name) == 0) {
            return &of->list[i];
        }
    }
    if (of->count == IMAGES_MAX) {
        return NULL;
    }
    struct image *made = &of->list[of->count++];
    *made = (struct image){.pb = FLY__V1__HOST_IMAGE__INIT};
    made->pb.name = made->name;
    made->pb.bytes = bytes;
    memcpy(made->name, name, sizeof name);
    memcpy(made->layers, layers, sizeof layers);
    return made;
}

/* One that was removed may still be named for a while. */
static bool is_here(const struct agent *a, const Fly__V1__Image *image)
{
    char hex[2 * FLY_WORKLOAD_SIZE + 1];
    bool here = true;

    for (size_t i = 0; i < image->n_layers; i++) {
        fly_hex_encode(image->layers[i]->digest.data, FLY_WORKLOAD_SIZE, hex);
        here = here && folder_has(&a->layers.unpacked, hex);
    }
    return here;
}

static void add(void *user, const struct fly_workload *digest, const Fly__V1__Workload *w,
                const struct stat *info)
{
    struct images *of = user;
    struct image *image =
        w->image != NULL && is_here(of->agent, w->image) ? find_or_make(of, w) : NULL;

    if (image != NULL) {
        /* The time of a dropped release's file is only a mark. */
        const int64_t used_ms = releases_is_dropped(info) && w->release != NULL
                                    ? w->release->time_ms
                                    : (int64_t)info->st_mtim.tv_sec * 1000;
        image->pb.vms += store_uses(of->agent, digest);
        image->pb.used_at_ms = used_ms > image->pb.used_at_ms ? used_ms : image->pb.used_at_ms;
    }
}

static void tell_all(struct images *of, const struct spare *spare, uint64_t ticket)
{
    Fly__V1__ImagesReply reply = FLY__V1__IMAGES_REPLY__INIT;
    Fly__V1__HostImage rest = FLY__V1__HOST_IMAGE__INIT;
    Fly__V1__HostImage *pointers[IMAGES_MAX + 1];
    struct agent_told told = {.error.status = FLY_OK};

    for (size_t i = 0; i < of->count; i++) {
        pointers[reply.n_images++] = &of->list[i].pb;
    }
    if (spare->bytes > 0) {
        rest.bytes = spare->bytes;
        rest.used_at_ms = spare->used_s * 1000;
        pointers[reply.n_images++] = &rest;
    }
    reply.images = pointers;
    reply.freed_bytes = spare->freed_bytes;
    uint8_t *packed = malloc(fly__v1__images_reply__get_packed_size(&reply) + 1);
    FLY_CHECK(packed != NULL);
    told.bytes = (struct fly_bytes){packed, fly__v1__images_reply__pack(&reply, packed)};
    of->agent->hooks.told(of->agent->hooks.user, ticket, &told);
    free(packed);
}

/* Whether the log told of all VMs. */
static bool knows_vms(struct agent *a)
{
    FLY_CHECK(pthread_mutex_lock(&a->lock) == 0);
    bool settled = a->settled;
    FLY_CHECK(pthread_mutex_unlock(&a->lock) == 0);
    return settled;
}

void images_answer(struct agent *a, bool prune, uint64_t ticket)
{
    struct images all = {.agent = a, .now_s = fly_clock_wall_ms() / 1000, .only_used = prune};
    struct agent_told failed = {.error.status = FLY_OK};
    const uint64_t superseded_bytes = prune ? superseded_delete(a) : 0;

    all.list = calloc(IMAGES_MAX, sizeof *all.list);
    FLY_CHECK(all.list != NULL);
    if (!knows_vms(a) || !releases_find(a, "", &all.kept) || !find_needed(&all)) {
        (void)fly_error_set(&failed.error, FLY_UNAVAILABLE,
                            "the host is still loading the workloads of its VMs: try again");
        a->hooks.told(a->hooks.user, ticket, &failed);
    } else {
        struct spare spare = find_spare(&all, prune ? all.now_s - LAUNCH_S : 0);
        spare.freed_bytes += superseded_bytes;
        (void)store_each(a, add, &all);
        tell_all(&all, &spare, ticket);
    }
    releases_free(&all.kept);
    free(all.needed);
    free(all.list);
}
