/*
 * volume_lookup - what became of a volume that no host has listed. The loop's thread only.
 */
#ifndef FLY_NODE_STORAGE_VOLUME_LOOKUP_H
#define FLY_NODE_STORAGE_VOLUME_LOOKUP_H

#include "fly/v1/edge.pb-c.h"
#include "node/platform/storage/core/volume_table.h"
#include "node/server/front.h"
#include "node/server/pool.h"

/* The table points into the struct, so that must not move. */
struct volume_lookup {
    struct volume_table table;
    const struct front *front;
    const Fly__V1__VolumesReply *told;
};

/* `told` is the answer of the hosts. NULL: they were not asked, and gossip says who is absent. */
void volume_lookup_begin(struct volume_lookup *l, const struct front *f,
                         const Fly__V1__VolumesReply *told);
/* Whether the slice's host is gone for good. */
bool volume_lookup_is_removed(const struct front *f, uint32_t slice);
/* The name of the host in a record. Returns `out`. */
const char *volume_lookup_host(const struct front *f, const struct ledger_entry *record,
                               char out[static FLY_NAME_SIZE]);

/* Whether an absent host may have a volume with that name, which no host has listed. If so, this
 * refuses the call. */
bool volume_lookup_refuses_absence(const struct volume_lookup *l, struct rpc_call *call,
                                   const struct volume_key *key);

/* Fills `missing` and `all_recorded` for the question, whose `subject` or `name` may be empty. */
void volume_lookup_complete(const struct front *f, const Fly__V1__ChangeVolumeRequest *question,
                            Fly__V1__VolumesReply *reply, struct pool *pool);

#endif
