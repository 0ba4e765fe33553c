/*
 * witness - tells a volume that has vanished from one that never existed, so that a VM does not
 * start on an empty replacement. A volume vanishes when its disk is not mounted, for example.
 */
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/agent/volume/volume.h"
#include "node/platform/runtime/keeper/fs/volume.h"

enum { PATH_SIZE = PATH_MAX + VOLUME_PATH_SIZE };

static const char *path_of(const struct agent *a, const char *owner, const char *name,
                           char out[static PATH_SIZE])
{
    (void)snprintf(out, PATH_SIZE, "%s/" VOLUME_WITNESS, a->dir, owner, name);
    return out;
}

void volume_witness_add(const struct agent *a, const char *owner, const char *name)
{
    char path[PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/" VOLUME_WITNESSES, a->dir);
    (void)mkdir(path, 0700);
    (void)mknod(path_of(a, owner, name, path), S_IFREG | 0600, 0);
}

void volume_witness_drop(const struct agent *a, const char *owner, const char *name)
{
    char path[PATH_SIZE];

    (void)unlink(path_of(a, owner, name, path));
}

enum fly_status volumes_check_present(const struct agent *a, const Fly__V1__Workload *w,
                                      struct fly_error *error)
{
    char path[PATH_SIZE];

    for (size_t i = 0; i < w->n_volumes; i++) {
        const char *name = w->volumes[i]->name;
        if (access(path_of(a, w->owner, name, path), F_OK) != 0) {
            continue;
        }
        (void)snprintf(path, sizeof path, "%s/%s", w->owner, name);
        if (!folder_has(&a->volumes.dir, path)) {
            return fly_error_set(error, FLY_FAILED_PRECONDITION,
                                 "volume '%s' has vanished from the host: mount its disk, restore "
                                 "a backup, or replace it with `flyrpc volume import`",
                                 name);
        }
    }
    return FLY_OK;
}
