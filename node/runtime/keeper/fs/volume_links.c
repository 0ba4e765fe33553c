#include "node/runtime/keeper/fs/volume_links.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/runtime/keeper/fs/volume_bind.h"
#include "proto/base/start_script.h"

/* Opens the directory of `path`, and creates what a later release lacks of it. -1: errno. */
static int open_parent(int top, const char *path, uint32_t ids)
{
    char directory[PATH_MAX];
    int parent = volume_open_in_image(top, "/", O_DIRECTORY);

    for (const char *slash = strchr(path + 1, '/'); slash != NULL && parent >= 0;
         slash = strchr(slash + 1, '/')) {
        (void)snprintf(directory, sizeof directory, "%.*s", (int)(slash - path), path);
        const char *name = strrchr(directory, '/') + 1;
        if (mkdirat(parent, name, 0755) == 0) {
            (void)fchownat(parent, name, ids, ids, AT_SYMLINK_NOFOLLOW);
        }
        (void)close(parent);
        parent = volume_open_in_image(top, directory, O_DIRECTORY);
    }
    return parent;
}

/* `path` begins at the overlay's root. False: errno. */
static bool make_link(int top, const char *path, const char *volume, uint32_t ids)
{
    const char *name = strrchr(path, '/') + 1;
    char text[PATH_MAX];
    struct stat info;

    (void)snprintf(text, sizeof text, "data/upper%s", path);
    if (lstat(text, &info) == 0) {
        return true;
    }
    const int parent = open_parent(top, path, ids);
    if (parent < 0) {
        return false;
    }
    (void)snprintf(text, sizeof text, "%s/%s", volume, name);
    (void)unlinkat(parent, ".flylight-link", 0);
    const bool made = symlinkat(text, parent, ".flylight-link") == 0 &&
                      fchownat(parent, ".flylight-link", ids, ids, AT_SYMLINK_NOFOLLOW) == 0 &&
                      renameat(parent, ".flylight-link", parent, name) == 0;
    const int cause = errno;
    (void)close(parent);
    errno = cause;
    return made;
}

static enum fly_status link_file(const struct vm *vm, const char *overlay, const char *file,
                                 const char *volume, struct fly_error *error)
{
    const bool is_image = vm->layers != NULL;

    if (overlay == NULL || file == NULL || file[0] != '/' ||
        !(is_image || start_script_path_below(file, "/app"))) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "cannot link a file into the volume at %s: that needs an image, or a "
                             "file in /app and Linux 5.19",
                             volume);
    }
    const int top = open(overlay, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    enum fly_status status = FLY_OK;
    if (top < 0 || !make_link(top, is_image ? file : file + strlen("/app"), volume, vm->ids)) {
        status = fly_error_set(error, FLY_FAILED_PRECONDITION,
                               "cannot link %s into the volume at %s: %s", file, volume,
                               strerror(errno));
    }
    if (top >= 0) {
        (void)close(top);
    }
    return status;
}

enum fly_status volume_links_make(const struct vm *vm, const char *overlay, struct fly_error *error)
{
    enum fly_status status = FLY_OK;

    for (size_t i = 0; i < json_array_size(vm->volumes); i++) {
        const json_t *volume = json_array_get(vm->volumes, i);
        const json_t *files = json_object_get(volume, "linked_files");
        for (size_t k = 0; k < json_array_size(files) && status == FLY_OK; k++) {
            status = link_file(vm, overlay, json_string_value(json_array_get(files, k)),
                               json_string_value(json_object_get(volume, "path")), error);
        }
    }
    return status;
}
