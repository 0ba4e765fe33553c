/*
 * volume_links - replaces files among a release's code by symbolic links into a volume, for the
 * member "linked_files" of a volume in vm.json. Shell.
 *
 * Unlike a mounted file, a link also leads SQLite to put its journal into the volume.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_VOLUME_LINKS_H
#define FLY_NODE_RUNTIME_KEEPER_FS_VOLUME_LINKS_H

#include "node/runtime/keeper/base/vm.h"

/* `overlay` is the mount of the image, or of the app's directory; NULL: the VM has neither. What
 * the program has put at such a path stays. */
enum fly_status volume_links_make(const struct vm *vm, const char *overlay,
                                  struct fly_error *error);

#endif
