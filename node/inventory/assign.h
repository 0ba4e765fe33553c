/*
 * assign - selects the rows that concern one slice, from all sources.
 *
 * A slice needs the rows that it should add, and the rows of the machines that it already has,
 * because a busy machine stays although its row now belongs to another peer. Where sources list one
 * machine (row_identity.h), the first of these counts:
 *
 *   1. a row that this peer's own options give it
 *   2. a row that another peer's own options give that peer
 *   3. a row of the cluster's file, which belongs to the peer that its name selects
 *   4. a row of this peer's file that belongs to no peer
 *
 * Peers may disagree for a while, which the bids of node/slice/bids.h make safe. This module
 * uses the heap, but does no I/O.
 */
#ifndef FLY_NODE_INVENTORY_ASSIGN_H
#define FLY_NODE_INVENTORY_ASSIGN_H

#include "node/inventory/inventory.h"
#include "node/inventory/inventory_known.h"
#include "node/ledger/core/ledger.h"
#include "node/slice/core/state/state.h"

enum { ASSIGN_PEERS_MAX = 256 };

/* The slices whose peers have not been removed, whether those peers run or not. */
struct assign_peers {
    uint32_t slices[ASSIGN_PEERS_MAX];
    bool cordoned[ASSIGN_PEERS_MAX];
    uint32_t count;
};

struct assign_sources {
    const struct slice_state *state;
    const struct inventory_known *known;
    const struct inventory *own; /* NULL: this node stands in for the slice's peer */
    const struct inventory_machine *cluster_rows;
    size_t cluster_count;
    const struct ledger *ledger;
    const struct assign_peers *peers;
};

struct assignment {
    struct inventory rows;
    char (*unowned)[64]; /* the names of the rows that no peer takes */
    size_t unowned_count;
};

/* The slice for a row of the cluster's file; 0: all peers are cordoned. This is rendezvous hashing,
 * so a change of the peers moves only the rows of the peer that comes or goes. */
uint32_t assign_slice(const struct assign_peers *peers, const char *name);
/* The place of that slice in `peers`; their count if there is none. */
uint32_t assign_place(const struct assign_peers *peers, const char *name);
/* Whether `now` has further peers, and all those of `before` as they were. */
bool assign_peers_only_joined(const struct assign_peers *before, const struct assign_peers *now);
void assign_rows(const struct assign_sources *sources, struct assignment *out);
void assignment_fini(struct assignment *assignment);
/* Completes what a state directory knows of the slice's addresses, since other nodes may have led
 * the slice. */
void assign_complete_known(struct inventory_known *known, const struct ledger *ledger,
                           const struct slice_state *state);

/* The machine in this slot. The log's address counts first, because a power cut can take the last
 * second of the ledger. */
struct ledger_machine assign_locate(const struct ledger *ledger, const struct slice_state *state,
                                    uint32_t slot);

static inline struct ledger_machine assign_identity(const struct inventory_machine *row)
{
    return (struct ledger_machine){row->name, row->region, row->address};
}

/* The row as an entry of the ledger, without flags. It borrows the row's texts. */
static inline struct ledger_entry assign_entry(enum ledger_kind kind, uint32_t slice,
                                               const struct inventory_machine *row)
{
    return (struct ledger_entry){.kind = kind,
                                 .slice = slice,
                                 .machine = assign_identity(row),
                                 .labels = row->labels,
                                 .cores = row->cores,
                                 .memory_bytes = row->memory_bytes};
}

#endif
