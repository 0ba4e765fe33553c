/*
 * row_identity - which machine a row is.
 *
 * A name is one machine in the whole cluster, but names get corrected and exchanged. An address in
 * a region is one machine too, and counts first, because two machines at one address would hand
 * out the same cores. There are two exceptions, both between different slices:
 *
 *   - A loopback address in a peer's own file says nothing about other peers' machines.
 *   - Releases up to 0.17.0 let two peers list one address under different names. Such machines
 *     stay distinct while each has that address in its own peer's file (LEDGER_ESTABLISHED).
 *
 * The reconciliation, the bids, the cordons, lookups by name and `doctor` all decide by
 * row_identify. Pure.
 */
#ifndef FLY_NODE_LEDGER_CORE_ROW_IDENTITY_H
#define FLY_NODE_LEDGER_CORE_ROW_IDENTITY_H

#include "node/ledger/core/ledger.h"

/* A higher value is stronger evidence of being the row's machine. */
enum row_relation {
    ROW_UNRELATED,
    ROW_NAMESAKE, /* the machine has the row's name, but another region or address */
    ROW_RENAMED,  /* it has the row's region and address, but another name */
    ROW_SAME,
};

/* Reads `slice`, `machine` and `flags` of both, and is symmetric. */
enum row_relation row_identify(const struct ledger_entry *row, const struct ledger_entry *machine);

/* The same for a row and a machine of one slice. */
enum row_relation row_identify_within(struct ledger_machine row, struct ledger_machine machine);
/* A row of a peer's own file, without an address that means nothing to other peers. */
struct ledger_machine row_for_other_peers(struct ledger_machine row);
/* The slice's machine with the flags that the ledger has for it. Without an entry, no exception
 * applies to it. */
struct ledger_entry row_entry(const struct ledger *l, uint32_t slice,
                              struct ledger_machine machine);

typedef void row_visit(void *user, const struct ledger_entry *machine, enum row_relation relation);
/* Visits once each related machine that a slice has, or waits to add. */
void row_search(const struct ledger *l, const struct ledger_entry *row, row_visit *visit,
                void *user);

#endif
