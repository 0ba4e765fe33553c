/*
 * installed - makes a start script list the files that it has installed (START_SCRIPT_INSTALLED).
 * Pure.
 *
 * The list tells those files from the ones that the program writes later. Their times would not,
 * because the clock may step back.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_INSTALLED_H
#define FLY_NODE_RUNTIME_KEEPER_FS_INSTALLED_H

#include "node/platform/runtime/keeper/base/vm.h"

/* Returns the script with that step, as a new reference. NULL: it is no start script. */
json_t *installed_add_listing(const struct vm *vm, const char *script);

#endif
