/*
 * build_caches - lists and deletes the users' build caches. volumes.sh creates one for a builder,
 * and the builder trims its contents.
 *
 * A cache is not below `volumes`, so no backup, standby or trash entry can include it.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fly/v1/edge.pb-c.h"
#include "node/platform/runtime/agent/agent_parts.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"
#include "proto/base/log.h"

#define GONE ".gone-"

enum {
    BUILD_CACHE_UNUSED_DAYS = 14,
    LISTED_MAX = 500,
    STAT_BLOCK_BYTES = 512,
    PATH_SIZE = PATH_MAX + 2 * NAME_MAX,
};

struct cache {
    char owner[FLY_SUBJECT_SIZE];
    uint64_t bytes;
    int64_t used_s;
    bool busy;
};

struct caches {
    struct cache *list; /* the least recently used first */
    size_t count;
};

static const char *path_of(const struct agent *a, const char *name, const char *file,
                           char out[static PATH_SIZE])
{
    (void)snprintf(out, PATH_SIZE, "%s/" BUILD_CACHES_DIRECTORY "/%s%s", a->dir, name, file);
    return out;
}

/* A builder that was destroyed may still be ending, and can do that without the file's name. */
static bool is_busy(struct agent *a, const char *owner)
{
    bool busy = false;

    FLY_CHECK(pthread_mutex_lock(&a->lock) == 0);
    for (struct fly_list *at = a->locals.next; at != &a->locals && !busy; at = at->next) {
        const struct local *l = FLY_CONTAINER(at, struct local, link);
        busy = strcmp(l->file.builds_for, owner) == 0 &&
               (!a->settled || agent_core_has(a->core, l->id));
    }
    FLY_CHECK(pthread_mutex_unlock(&a->lock) == 0);
    return busy;
}

static int by_use(const void *x, const void *y)
{
    const struct cache *a = x;
    const struct cache *b = y;

    return (a->used_s > b->used_s) - (a->used_s < b->used_s);
}

/* `owner` is "" for all users. The caller frees the list. */
static struct caches find(struct agent *a, const char *owner)
{
    char path[PATH_SIZE];
    struct caches found = {.count = 0};
    const struct dirent *entry = NULL;
    struct stat info;
    DIR *list = store_list(AT_FDCWD, path_of(a, "", "", path));

    while (list != NULL && (entry = readdir(list)) != NULL) {
        const char *name = entry->d_name;
        if (!fly_name_ok(name) || (owner[0] != '\0' && strcmp(name, owner) != 0) ||
            stat(path_of(a, name, "", path), &info) != 0) {
            continue;
        }
        found.list = reallocarray(found.list, found.count + 1, sizeof *found.list);
        FLY_CHECK(found.list != NULL);
        struct cache *cache = &found.list[found.count++];
        *cache = (struct cache){.used_s = info.st_mtim.tv_sec, .busy = is_busy(a, name)};
        (void)fly_copy_string(cache->owner, sizeof cache->owner, name);
        if (stat(path_of(a, name, "/disk", path), &info) == 0) {
            cache->bytes = (uint64_t)info.st_blocks * STAT_BLOCK_BYTES;
        }
    }
    if (list != NULL) {
        (void)closedir(list);
    }
    if (found.count > 0) {
        qsort(found.list, found.count, sizeof *found.list, by_use);
    }
    return found;
}

/* --- deleting --- */

/* A child does it, because deleting a large file takes seconds. */
static void delete_gone(struct agent *a)
{
    static const char script[] =
        "cd \"$0/" BUILD_CACHES_DIRECTORY "\" || exit 0\n"
        "while set -- " GONE "* && [ -e \"$1\" ]; do rm -rf -- \"$@\" || exit; done";
    const char *const argv[] = {"sh", "-c", script, a->dir, NULL};

    if (a->deletes_caches.watch.fd < 0) {
        (void)child_run(&a->deletes_caches, argv, "/dev/null");
    }
}

static bool has_gone(const struct agent *a)
{
    char path[PATH_SIZE];
    const struct dirent *entry = NULL;
    DIR *list = store_list(AT_FDCWD, path_of(a, "", "", path));
    bool found = false;

    while (list != NULL && !found && (entry = readdir(list)) != NULL) {
        found = strncmp(entry->d_name, GONE, strlen(GONE)) == 0;
    }
    if (list != NULL) {
        (void)closedir(list);
    }
    return found;
}

static void on_deleted(struct child_run *child, int status)
{
    struct agent *a = FLY_CONTAINER(child, struct agent, deletes_caches);

    if (status == 0 && has_gone(a)) {
        delete_gone(a);
    }
}

/* False: the cache stays. */
static bool discard(struct agent *a, const struct cache *cache)
{
    char from[PATH_SIZE];
    char to[PATH_SIZE];
    char name[sizeof GONE + FLY_SUBJECT_SIZE + 24];

    (void)snprintf(name, sizeof name, GONE "%s-%lld", cache->owner, (long long)fly_clock_wall_ms());
    if (cache->busy || rename(path_of(a, cache->owner, "", from), path_of(a, name, "", to)) != 0) {
        return false;
    }
    delete_gone(a);
    return true;
}

void build_caches_start(struct agent *a)
{
    a->deletes_caches = (struct child_run){.loop = &a->loop, .watch.fd = -1, .ended = on_deleted};
}

void build_caches_sweep(struct agent *a)
{
    const int64_t limit_s = fly_clock_wall_ms() / 1000 - (int64_t)BUILD_CACHE_UNUSED_DAYS * 86400;
    struct caches all = find(a, "");

    for (size_t i = 0; i < all.count && all.list[i].used_s < limit_s; i++) {
        (void)discard(a, &all.list[i]);
    }
    free(all.list);
    if (has_gone(a)) { /* an earlier agent may have been killed */
        delete_gone(a);
    }
}

uint64_t build_caches_idle_bytes(struct agent *a)
{
    struct caches all = find(a, "");
    uint64_t bytes = 0;

    for (size_t i = 0; i < all.count; i++) {
        bytes += all.list[i].busy ? 0 : all.list[i].bytes;
    }
    free(all.list);
    return bytes;
}

uint64_t build_caches_evict(struct agent *a, uint64_t bytes)
{
    struct caches all = find(a, "");
    char path[PATH_SIZE];
    uint64_t freed = 0;

    for (size_t i = 0; i < all.count && freed < bytes; i++) {
        const struct cache *cache = &all.list[i];
        /* The caller needs the space now. */
        if (!cache->busy && unlink(path_of(a, cache->owner, "/disk", path)) == 0) {
            fly_log_info("build_cache.evicted", F_STR("subject", cache->owner),
                         F_U64("bytes", cache->bytes));
            freed += cache->bytes;
            (void)discard(a, cache);
        }
    }
    free(all.list);
    return freed;
}

/* --- answers --- */

static void tell(struct agent *a, const Fly__V1__BuildCachesReply *reply, uint64_t ticket)
{
    struct agent_told told = {.error.status = FLY_OK};
    uint8_t *packed = malloc(fly__v1__build_caches_reply__get_packed_size(reply) + 1);

    FLY_CHECK(packed != NULL);
    told.bytes = (struct fly_bytes){packed, fly__v1__build_caches_reply__pack(reply, packed)};
    a->hooks.told(a->hooks.user, ticket, &told);
    free(packed);
}

void build_caches_answer(struct agent *a, struct fly_bytes owner, bool deletes, uint64_t ticket)
{
    Fly__V1__BuildCachesReply reply = FLY__V1__BUILD_CACHES_REPLY__INIT;
    Fly__V1__BuildCache *pointers[LISTED_MAX];
    char name[FLY_SUBJECT_SIZE];

    (void)snprintf(name, sizeof name, "%.*s", (int)owner.size,
                   owner.size > 0 ? (const char *)owner.data : "");
    struct caches all = find(a, name);
    Fly__V1__BuildCache *messages = calloc(all.count + 1, sizeof *messages);
    FLY_CHECK(messages != NULL);
    for (size_t i = 0; i < all.count; i++) {
        struct cache *cache = &all.list[i];
        if (deletes && discard(a, cache)) {
            reply.freed_bytes += cache->bytes;
        } else if (reply.n_caches < LISTED_MAX) {
            fly__v1__build_cache__init(&messages[i]);
            messages[i].subject = cache->owner;
            messages[i].bytes = cache->bytes;
            messages[i].used_at_ms = cache->used_s * 1000;
            messages[i].busy = cache->busy;
            pointers[reply.n_caches++] = &messages[i];
        }
    }
    reply.caches = pointers;
    tell(a, &reply, ticket);
    free(messages);
    free(all.list);
}
