/* name_files - the files by which a VM's programs resolve names. Shell. */
#ifndef FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_NAME_FILES_H
#define FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_NAME_FILES_H

#include "node/platform/runtime/keeper/base/vm.h"

/* Writes hosts and resolv.conf into the bundle, unless they are up to date. False: errno. */
bool name_files_write(const struct vm *vm);

#endif
