/*
 * volume_bind - shows one entry of "volumes" (volume_mounts.h) with a VM's user IDs. Shell.
 *
 * Running VMs may change the paths in a volume, and the project's and the image's files are the
 * user's. So the kernel resolves every path, and never beyond the directory that it belongs to.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_VOLUME_BIND_H
#define FLY_NODE_RUNTIME_KEEPER_FS_VOLUME_BIND_H

#include <sys/stat.h>

#include "node/platform/runtime/keeper/base/vm.h"

/* Both return -1 with errno. */
int volume_open_beneath(const char *directory, const char *path, int flags);
int volume_open_in_image(int image_root, const char *path, int flags);

bool volume_lacks_subpath(const json_t *entry, const char *root);
/* Each new directory gets its parent's owner. Waits while the volume is frozen. */
void volume_make_subpath(const char *root, const char *subpath);
/* Mounts the entry's subpath of the directory `root` at `target`, which it creates. */
enum fly_status volume_bind(const struct vm *vm, const json_t *entry, const char *root,
                            const char *target, int ids, struct fly_error *error);
/* An empty volume at `target` needs the owner and the mode of the image's directory that it covers:
 * a program that is not root could not write to it otherwise. */
bool volume_needs_owner(const struct vm *vm, const json_t *entry, int image_root,
                        const char *target, struct stat *wanted);
/* The same for a new volume at a path that the image lacks: it belongs to the image's user, as on
 * fly.io. For a Compose service it stays root's, as under Docker. */
bool volume_needs_user(const struct vm *vm, const json_t *entry, int image_root, const char *target,
                       struct stat *wanted);
/* An unknown user is root here; flyinit then refuses to start the program. */
void volume_find_user(const struct vm *vm, int image_root, uid_t *uid, gid_t *gid);

#endif
