/*
 * rival - which of two logs of a slice continues, after its peer has missed a rescue.
 *
 * The slice's own peer has one of them, from the store that was given up. The other is in the store
 * that remains, where a stand-in may have led it. Pure.
 */
#ifndef FLY_NODE_ETCD_CORE_RIVAL_H
#define FLY_NODE_ETCD_CORE_RIVAL_H

#include <stdbool.h>
#include <stddef.h>

/* The counts are of live VMs that the other log does not know. */
struct rival_logs {
    bool served;       /* the peer's log took writes until the stores met */
    size_t own_recent; /* launched since the peer's start */
    size_t stored;
};

bool rival_keeps_own(const struct rival_logs *logs);

#endif
