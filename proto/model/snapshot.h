/*
 * snapshot - which entries of a host's trash belong to a fly.v1.AppSnapshot. Pure.
 */
#ifndef FLY_PROTO_MODEL_SNAPSHOT_H
#define FLY_PROTO_MODEL_SNAPSHOT_H

#include "proto/base/id.h"

enum {
    SNAPSHOT_VOLUMES_MAX = 32,
    /* Added to a snapshot's id, it gives the id of the data that an undo replaces. */
    SNAPSHOT_UNDO_OFFSET = SNAPSHOT_VOLUMES_MAX,
    SNAPSHOT_ID_STEP = 2 * SNAPSHOT_VOLUMES_MAX, /* between the snapshots of one rollout */
    SNAPSHOT_ENTRY_SIZE = 13,
};

/* The id of the entry that has the snapshot's volume `index`. */
static inline void snapshot_entry(uint64_t id, size_t index, char out[static SNAPSHOT_ENTRY_SIZE])
{
    /* Fibonacci hashing, so that a mistyped id does not name the neighbouring entry */
    const uint64_t spread = (id + index) * UINT64_C(0x9e3779b97f4a7c15);

    fly_crockford_encode(spread >> 4, SNAPSHOT_ENTRY_SIZE - 1, out);
    out[SNAPSHOT_ENTRY_SIZE - 1] = '\0';
}

#endif
