/*
 * ledger_sync - the feature that runs node/ledger/core/ledger_exchange.h over RPC, and stores the
 * ledger.
 */
#ifndef FLY_NODE_LEDGER_LEDGER_SYNC_H
#define FLY_NODE_LEDGER_LEDGER_SYNC_H

#include "node/inventory/assign.h"
#include "node/ledger/core/ledger_exchange.h"
#include "node/server/front.h"

struct ledger *front_ledger(const struct front *f);
struct ledger_exchange *front_ledger_exchange(const struct front *f);
void front_ledger_peers(const struct front *f, struct assign_peers *out);
bool front_ledger_is_peer(const struct front *f, uint32_t slice);
/* Whether another node than the slice's peer leads it, and places VMs on the cluster's machines. */
bool front_ledger_stands_in(const struct front *f, uint32_t slice);

/* This node has begun or ceased to lead another node's slice. */
void front_ledger_set_leads(struct front *f, uint32_t slice, bool leads);

/* Whether all living peers have answered since the last refresh. */
bool front_ledger_has_read_peers(const struct front *f);
/* Whether the slice's leader has answered since the last refresh, and has stated its machines. */
bool front_ledger_has_read_slice(const struct front *f, uint32_t slice);

/* Begins to ask for confirmations of the cordons as they are now, or ceases to. */
void front_ledger_await_copies(struct front *f, bool awaits);
struct ledger_copies front_ledger_copies(const struct front *f);
/* Whether a majority of the peers has this fact about a peer on disk. If not, this node asks them.
 */
bool front_ledger_reaches_majority(struct front *f, const struct ledger_entry *e);

#endif
