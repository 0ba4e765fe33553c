#include "node/platform/runtime/agent/failed_syncs.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/sync_note.h"
#include "proto/base/clock.h"

/* A successful sync removes its note before it releases the lock. */
static bool has_failed(int directory, const char *name, int64_t *time_ms)
{
    struct stat info;
    const int fd = openat(directory, name, O_RDONLY | O_CLOEXEC);

    if (fd < 0) {
        return false;
    }
    const bool ended = flock(fd, LOCK_SH | LOCK_NB) == 0;
    const bool exists = fstat(fd, &info) == 0 && info.st_nlink > 0;
    (void)close(fd);
    if (!exists) {
        return false;
    }
    *time_ms = (int64_t)info.st_mtim.tv_sec * 1000 + info.st_mtim.tv_nsec / 1000000;
    return ended || fly_clock_wall_ms() - *time_ms > SYNC_LIMIT_MS;
}

static bool is_reported(const Fly__V1__StandbyOrder *order, const Fly__V1__FailedSync *sync)
{
    for (size_t i = 0; i < order->n_reported_syncs; i++) {
        const Fly__V1__FailedSync *other = order->reported_syncs[i];
        if (other->time_ms == sync->time_ms && strcmp(other->owner, sync->owner) == 0 &&
            strcmp(other->volume, sync->volume) == 0) {
            return true;
        }
    }
    return false;
}

void failed_syncs_list(const char *state_dir, const Fly__V1__StandbyOrder *order,
                       struct failed_syncs *storage, Fly__V1__StandbyAnswer *answer)
{
    char path[PATH_MAX + sizeof SYNC_NOTES];
    size_t count = 0;

    (void)snprintf(path, sizeof path, "%s/" SYNC_NOTES, state_dir);
    DIR *notes = opendir(path);
    if (notes == NULL) {
        (void)mkdir(path, 0700); /* the disk may be full when a keeper needs the directory */
        return;
    }
    for (const struct dirent *e = readdir(notes); e != NULL && count < FAILED_SYNCS_MAX;
         e = readdir(notes)) {
        Fly__V1__FailedSync *sync = &storage->list[count];
        char *rest = storage->names[count];
        (void)snprintf(rest, sizeof storage->names[count], "%s", e->d_name);
        fly__v1__failed_sync__init(sync);
        sync->owner = strsep(&rest, " ");
        sync->volume = strsep(&rest, " ");
        if (rest == NULL || !has_failed(dirfd(notes), e->d_name, &sync->time_ms)) {
            continue;
        }
        if (is_reported(order, sync)) {
            (void)unlinkat(dirfd(notes), e->d_name, 0);
        } else {
            storage->pointers[count++] = sync;
        }
    }
    (void)closedir(notes);
    answer->failed_syncs = storage->pointers;
    answer->n_failed_syncs = count;
}
