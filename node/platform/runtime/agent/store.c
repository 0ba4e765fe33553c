#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/agent/agent_parts.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"
#include "proto/model/workload.h"

enum { NAME_SIZE = 2 * FLY_WORKLOAD_SIZE + 1 };

enum fly_status store_open(struct folder *out, const struct folder *parent, const char *name,
                           struct fly_error *error)
{
    *out = (struct folder){.fd = -1, .lock_fd = -1};
    (void)snprintf(out->dir, sizeof out->dir, "%s/%s", parent->dir, name);
    if (mkdirat(parent->fd, name, 0700) != 0 && errno != EEXIST) {
        return fly_error_set(error, FLY_UNAVAILABLE, "%s: cannot create directory: %s", out->dir,
                             strerror(errno));
    }
    out->fd = openat(parent->fd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
    return out->fd >= 0
               ? FLY_OK
               : fly_error_set(error, FLY_UNAVAILABLE, "%s: %s", out->dir, strerror(errno));
}

DIR *store_list(int at, const char *name)
{
    int fd = openat(at, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);

    return fd >= 0 ? fdopendir(fd) : NULL;
}

static void index_add(void *user, const struct fly_workload *digest, const Fly__V1__Workload *w,
                      const struct stat *info)
{
    struct store_index *index = user;

    (void)info;
    if (w->release == NULL) {
        return;
    }
    index->entries = reallocarray(index->entries, index->count + 1, sizeof index->entries[0]);
    FLY_CHECK(index->entries != NULL);
    struct store_entry *entry = &index->entries[index->count++];
    entry->digest = *digest;
    (void)fly_copy_string(entry->app, sizeof entry->app, w->release->app);
}

static void index_drop(struct store_index *index, const struct fly_workload *digest)
{
    for (size_t i = index->count; i-- > 0;) {
        if (memcmp(&index->entries[i].digest, digest, sizeof *digest) == 0) {
            index->entries[i] = index->entries[--index->count];
        }
    }
}

/* False: the description could not be read, although it is there and not damaged. */
static bool visit(struct agent *a, const struct fly_workload *digest, store_see *see, void *user)
{
    uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    const Fly__V1__Workload *w = NULL;
    char name[NAME_SIZE];
    struct fly_error error;
    struct stat info;
    const enum fly_status status = store_read(a, digest, &arena, &w, &error);

    fly_hex_encode(digest->bytes, sizeof digest->bytes, name);
    if (status == FLY_OK && fstatat(a->workloads.fd, name, &info, 0) == 0) {
        see(user, digest, w, &info);
    }
    return status == FLY_OK || status == FLY_DATA_LOSS || status == FLY_NOT_FOUND;
}

enum fly_status store_write(struct agent *a, const struct fly_workload *digest,
                            struct fly_bytes bytes, struct fly_error *error)
{
    char name[NAME_SIZE];

    fly_hex_encode(digest->bytes, sizeof digest->bytes, name);
    if (utimensat(a->workloads.fd, name, NULL, 0) == 0) {
        return FLY_OK; /* it is here, and young again */
    }
    const enum fly_status status =
        folder_write(&a->workloads, name, (const char *)bytes.data, bytes.size, error);
    if (a->index.loaded) { /* a failed write may have left the file too */
        index_drop(&a->index, digest);
        a->index.loaded = visit(a, digest, index_add, &a->index);
    }
    return status;
}

void store_remove(struct agent *a, const struct fly_workload *digest, const char *name)
{
    if (unlinkat(a->workloads.fd, name, 0) == 0 && strchr(name, '.') == NULL) {
        index_drop(&a->index, digest);
    }
}

void store_fini(struct agent *a)
{
    free(a->index.entries);
    a->index = (struct store_index){.loaded = false};
    folder_close(&a->workloads);
}

enum fly_status store_read(struct agent *a, const struct fly_workload *digest,
                           struct fly_arena *arena, const Fly__V1__Workload **out,
                           struct fly_error *error)
{
    char bytes[WORKLOAD_BYTES_MAX + 1];
    struct fly_workload found;
    char name[NAME_SIZE];
    ssize_t size = 0;

    fly_hex_encode(digest->bytes, sizeof digest->bytes, name);
    enum fly_status status = folder_read(&a->workloads, name, bytes, sizeof bytes, &size, error);
    if (status == FLY_OK && size < 0) {
        status =
            fly_error_set(error, FLY_NOT_FOUND, "the VM's workload is not stored on this host");
    }
    if (status == FLY_OK) {
        status = workload_check((struct fly_bytes){(const uint8_t *)bytes, (size_t)size}, arena,
                                out, &found, error);
    }
    if (status == FLY_OK && memcmp(&found, digest, sizeof found) != 0) {
        status = fly_error_set(error, FLY_DATA_LOSS, "the VM's workload is damaged on disk");
    }
    return status;
}

void store_answer_links(struct agent *a, const struct fly_workload *digest, uint64_t ticket)
{
    uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    struct agent_told told = {.error.status = FLY_OK};
    Fly__V1__Workload links = FLY__V1__WORKLOAD__INIT;
    const Fly__V1__Workload *workload = NULL;

    if (store_read(a, digest, &arena, &workload, &told.error) == FLY_OK) {
        links.links = workload->links;
        links.n_links = workload->n_links;
    }
    uint8_t *packed = malloc(fly__v1__workload__get_packed_size(&links) + 1);
    FLY_CHECK(packed != NULL);
    told.bytes = (struct fly_bytes){packed, fly__v1__workload__pack(&links, packed)};
    a->hooks.told(a->hooks.user, ticket, &told);
    free(packed);
}

bool store_each(struct agent *a, store_see *see, void *user)
{
    DIR *dir = store_list(a->workloads.fd, ".");
    const struct dirent *entry = NULL;
    bool all = dir != NULL;

    while (dir != NULL && (errno = 0, entry = readdir(dir)) != NULL) {
        struct fly_workload digest;
        if (fly_hex_decode(entry->d_name, strlen(entry->d_name), digest.bytes,
                           sizeof digest.bytes)) {
            all = visit(a, &digest, see, user) && all;
        }
    }
    all = all && errno == 0;
    if (dir != NULL) {
        (void)closedir(dir);
    }
    return all;
}

bool store_each_of_app(struct agent *a, const char *app, store_see *see, void *user)
{
    struct store_index *index = &a->index;

    if (app[0] == '\0') {
        return store_each(a, see, user);
    }
    if (!index->loaded) {
        index->count = 0;
        index->loaded = store_each(a, index_add, index);
    }
    bool all = index->loaded;
    for (size_t i = 0; i < index->count; i++) {
        if (strcmp(index->entries[i].app, app) == 0) {
            all = visit(a, &index->entries[i].digest, see, user) && all;
        }
    }
    return all;
}

uint32_t store_uses(struct agent *a, const struct fly_workload *digest)
{
    FLY_CHECK(pthread_mutex_lock(&a->lock) == 0);
    uint32_t count = agent_core_uses(a->core, digest);
    FLY_CHECK(pthread_mutex_unlock(&a->lock) == 0);
    return count;
}
