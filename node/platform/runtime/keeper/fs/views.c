#include "node/platform/runtime/keeper/fs/views.h"

#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/app_share.h"
#include "node/platform/runtime/keeper/fs/detour.h"
#include "node/platform/runtime/keeper/fs/idmap.h"
#include "node/platform/runtime/keeper/fs/upper.h"

#define MOUNTS "bundle/mounts"
#define UPPER "data/upper"

enum { OPTIONS_SIZE = 4096, PATH_SIZE = 64 };

static size_t count_layers(const struct vm *vm)
{
    return vm->layers != NULL ? json_array_size(vm->layers) : 1;
}

static bool mount_layers(const struct vm *vm)
{
    const int ids = idmap_open(vm->ids);
    char target[PATH_SIZE];
    bool ok = ids >= 0;

    for (size_t i = 0; ok && i < count_layers(vm); i++) {
        const char *layer = json_string_value(json_array_get(vm->layers, i));
        (void)snprintf(target, sizeof target, UPPER_LAYER, i);
        ok = idmap_mount(layer != NULL ? layer : vm->folder, target, ids, MOUNT_ATTR_RDONLY) &&
             (layer == NULL || detour_make(vm, i));
    }
    if (ids >= 0) {
        (void)close(ids);
    }
    return ok;
}

/* Follows redirects where the VM's own mount does. */
static bool mount_view(const struct vm *vm, const char *top, const char *target)
{
    char options[OPTIONS_SIZE];
    const size_t used = (size_t)snprintf(options, sizeof options,
                                         "index=off,metacopy=off,redirect_dir=%s,lowerdir=%s:",
                                         vm->layers != NULL ? "nofollow" : "follow", top);

    return detour_name_layers(count_layers(vm), options + used, sizeof options - used) &&
           mkdir(target, 0755) == 0 &&
           mount("overlay", target, "overlay", MS_RDONLY | MS_NOSUID | MS_NODEV, options) == 0;
}

bool views_mount(const struct vm *vm)
{
    if ((vm->layers == NULL && !app_share_is_chosen(vm)) || access(UPPER, F_OK) != 0) {
        return false;
    }
    (void)mkdir("bundle", 0700);
    (void)mkdir(MOUNTS, 0755);
    /* overlayfs needs two layers, so the release gets an empty one. */
    return mount("mounts", MOUNTS, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, "mode=755") == 0 &&
           mount_layers(vm) && mount_view(vm, UPPER, VIEWS_MERGED) &&
           mkdir(MOUNTS "/empty", 0755) == 0 && mount_view(vm, MOUNTS "/empty", VIEWS_RELEASED);
}
