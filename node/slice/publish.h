/*
 * publish - states in the ledger what a slice's leader knows of its machines and rows.
 *
 * The leader does this before each pass of bids.h. Whoever sees a bid in the slice's log and
 * then reads the leader's ledger therefore knows the address of that bid.
 */
#ifndef FLY_NODE_SLICE_PUBLISH_H
#define FLY_NODE_SLICE_PUBLISH_H

#include "node/cluster/core/catalog/catalog.h"
#include "node/inventory/assign.h"
#include "node/slice/reconcile.h"

/* The round must be over, and the slice must have an owner. `settled`: all other slices were read
 * after the last bid. `awaits_joins`: the rows of other slices' machines may still change peers.
 */
void publish_machines(struct ledger *l, const struct reconcile *r, const struct catalog *catalog,
                      bool settled, bool awaits_joins, int64_t wall_ms);
/* What remains of that before a partial pass. */
void publish_cordons(struct ledger *l, const struct reconcile *r);
/* States the peer itself, and the rows that its options give it. */
void publish_peer(struct ledger *l, const struct reconcile *r, bool has_host_data, int64_t wall_ms);
/* States the first few unowned rows. The catalog has the machines of peers that keep no ledger. */
void publish_unowned(struct ledger *l, uint32_t slice, const struct assignment *assignment,
                     const struct catalog *catalog, int64_t wall_ms);
/* Whether the slice's peer has never been a host. False also if its past is unknown. */
bool publish_never_hosted(const struct ledger *l, uint32_t slice);

#endif
