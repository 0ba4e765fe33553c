/*
 * fences - keeps a machine closed while a holder from a lost log may still use it.
 *
 * A holder stops by itself within one lease of its last renewal. Every node knows from events which
 * machines are held, and how long their leases are. After a slice was forgotten, or has lost the
 * end of its log, a peer asks all nodes for those machines, and raises a fence for each in the
 * ledger. A fence counts as a cordon (cordons.h), and ends once a node has known of it for that
 * long.
 *
 * The caller asks the other nodes. Pure, but uses the heap.
 */
#ifndef FLY_NODE_INVENTORY_FENCES_H
#define FLY_NODE_INVENTORY_FENCES_H

#include "node/cluster/core/catalog/catalog.h"
#include "node/ledger/core/ledger.h"
#include "node/slice/core/leader/owner.h"

/* One node's own knowledge. Start with {0}. */
struct fences {
    /* `number` is a time on the boot clock: the end of a lease that no event has ended in
     * LEDGER_MACHINE, and the end of a fence in LEDGER_FENCE. NULL until there is one. */
    struct ledger *ends;
    uint64_t examined; /* the version of the shared ledger whose fences `ends` has */
    int64_t due_ms;    /* the first end of a fence; 0: there is none */
};

/* Equals fly.v1.SeenLease. */
struct seen_lease {
    uint32_t slice;
    struct ledger_machine machine;
    uint32_t left_ms;
};

void fences_fini(struct fences *f);

/* --- every node --- */

/* For the catalog's `lease_unknown`. */
void fences_remember(struct fences *f, uint32_t slice, const struct catalog_machine *m,
                     int64_t now_ms);
typedef void fences_visit(void *user, const struct seen_lease *lease);
/* Visits up to `max` machines that this node last saw held. `after` starts at 0. Returns the next
 * `after`, or 0 at the end. */
uint64_t fences_list(const struct fences *f, const struct catalog *catalog, uint64_t after,
                     size_t max, int64_t now_ms, fences_visit *visit, void *user);
/* Ends the fences whose time is up. */
void fences_turn(struct fences *f, struct ledger *l, int64_t now_ms);
int64_t fences_deadline(const struct fences *f);

/* --- a peer that asks --- */

void fences_raise(struct fences *f, struct ledger *l, const struct seen_lease *lease,
                  struct owner_now now);
/* Whether this owner waits for the nodes to be asked. */
bool fences_are_due(const struct ledger *l, struct owner *owner);
/* Whether the lost part of this owner's log may have known the lease. It may also have given the
 * machine to another slice. */
bool fences_concern(struct owner *owner, const struct seen_lease *lease);
/* All nodes were asked, and their fences are raised, so no later leader asks again. */
void fences_complete(struct ledger *l, struct owner *owner, int64_t wall_ms);
/* Lets the owner place VMs again once it has cordoned every fenced machine. The owner keeps `l`,
 * and starts no booking behind a fence. */
void fences_review(const struct ledger *l, struct owner *owner);

#endif
