/* owner_memory - where an owner lives: address space for every bound. Shell. */
#ifndef FLY_NODE_SLICE_OWNER_MEMORY_H
#define FLY_NODE_SLICE_OWNER_MEMORY_H

#include "node/slice/core/leader/owner.h"

/* Pages come when they are touched. Where the kernel counts them all the same
 * (vm.overcommit_memory=2), config->slice.memory_max is lowered to what it gives. Free it with
 * munmap. NULL: it gives too little for any slice. */
struct owner *owner_memory_make(struct owner_config *config, size_t *bytes,
                                struct fly_error *error);

#endif
