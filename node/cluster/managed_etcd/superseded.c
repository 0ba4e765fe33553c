#include "node/cluster/managed_etcd/superseded.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "node/slice/host.h"

static bool has_file(int parent, const char *dir, const char *file)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/%s", dir, file);
    return faccessat(parent, path, F_OK, 0) == 0;
}

bool superseded_is(const struct folder *etcd, const char *data)
{
    return has_file(etcd->fd, data, SUPERSEDED_FILE);
}

enum fly_status superseded_set(const struct folder *etcd, const char *data, bool is_superseded,
                               struct fly_error *error)
{
    struct folder folder = {.fd = openat(etcd->fd, data, O_RDONLY | O_DIRECTORY | O_CLOEXEC),
                            .lock_fd = -1};

    (void)snprintf(folder.dir, sizeof folder.dir, "%.200s/%.40s", etcd->dir, data);
    const enum fly_status status = is_superseded
                                       ? folder_write(&folder, SUPERSEDED_FILE, "", 0, error)
                                       : folder_remove(&folder, SUPERSEDED_FILE, error);
    folder_close(&folder);
    return status;
}

static bool any_has_file(const char *state, const char *parent, const char *file)
{
    char path[PATH_MAX];
    bool found = false;

    (void)snprintf(path, sizeof path, "%s/%s", state, parent);
    DIR *all = opendir(path);
    if (all == NULL) {
        return false;
    }
    for (const struct dirent *e = NULL; !found && (e = readdir(all)) != NULL;) {
        found = e->d_name[0] != '.' && has_file(dirfd(all), e->d_name, file);
    }
    (void)closedir(all);
    return found;
}

bool superseded_exists(const char *state)
{
    return any_has_file(state, "etcd", SUPERSEDED_FILE) ||
           any_has_file(state, "slices", HOST_VMS_FILE);
}
