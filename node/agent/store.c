#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/agent/agent_parts.h"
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

enum fly_status store_write(struct agent *a, const struct fly_workload *digest,
                            struct fly_bytes bytes, struct fly_error *error)
{
    char name[NAME_SIZE];

    fly_hex_encode(digest->bytes, sizeof digest->bytes, name);
    if (utimensat(a->workloads.fd, name, NULL, 0) == 0) {
        return FLY_OK; /* it is here, and young again */
    }
    return folder_write(&a->workloads, name, (const char *)bytes.data, bytes.size, error);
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

bool store_each(struct agent *a, store_see *see, void *user)
{
    uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    DIR *dir = store_list(a->workloads.fd, ".");
    const struct dirent *entry = NULL;
    bool all = dir != NULL;

    while (dir != NULL && (errno = 0, entry = readdir(dir)) != NULL) {
        const Fly__V1__Workload *w = NULL;
        struct fly_workload digest;
        struct fly_error error;
        struct stat info;
        if (!fly_hex_decode(entry->d_name, strlen(entry->d_name), digest.bytes,
                            sizeof digest.bytes)) {
            continue;
        }
        enum fly_status status = store_read(a, &digest, &arena, &w, &error);
        if (status == FLY_OK && fstatat(a->workloads.fd, entry->d_name, &info, 0) == 0) {
            see(user, &digest, w, &info);
        }
        all = all && (status == FLY_OK || status == FLY_DATA_LOSS);
    }
    all = all && errno == 0;
    if (dir != NULL) {
        (void)closedir(dir);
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
