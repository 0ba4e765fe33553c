/*
 * moves - when the machines of the cluster's file leave a slice for other peers.
 *
 * Peers often join one after another, and each join would take machines from every slice. The
 * machines therefore stay until the joins pause. A machine that has left is in no slice until its
 * new peer bids for it, so only a part of a slice leaves at a time. Each part goes to as few peers
 * as possible, because a peer reads all slices after a bid. Pure.
 */
#ifndef FLY_NODE_SLICE_MOVES_H
#define FLY_NODE_SLICE_MOVES_H

#include "node/cluster/core/catalog/catalog.h"
#include "node/inventory/assign.h"
#include "node/slice/reconcile.h"

/* Start with `= {0}`. */
struct joins {
    uint32_t peer_count;
    int64_t first_ms; /* of the joins that have followed each other without a pause */
    int64_t until_ms; /* the machines stay until then */
};

void joins_note(struct joins *joins, uint32_t peer_count, size_t row_count, int64_t now_ms);

/* The machines that may leave during one pass of bids.h. */
struct moves {
    const struct assign_peers *peers;
    uint32_t receivers; /* they go to the first so many of `peers` */
    uint32_t count;
};

/* `peers` are those of the round, and are borrowed. */
struct moves moves_plan(const struct reconcile *r, const struct assign_peers *peers,
                        const struct catalog *catalog);
bool moves_allow(const struct moves *moves, const struct inventory_machine *row);

/* Whether this is a row of the cluster's file whose machine is in another slice. The slice that the
 * row belongs to has nothing to decide until the machine leaves there. */
bool moves_is_awaited(const struct reconcile *r, const struct catalog *catalog,
                      const struct inventory_machine *row);

#endif
