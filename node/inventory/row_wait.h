/*
 * row_wait - whether a row has its machine, and if not, what it waits for.
 *
 * The ledger says which machines the slices have or want, and the catalog says which of them exist.
 * Any node can therefore answer, although only peers have the cluster's file. Pure.
 */
#ifndef FLY_NODE_INVENTORY_ROW_WAIT_H
#define FLY_NODE_INVENTORY_ROW_WAIT_H

#include "node/cluster/core/catalog/catalog.h"
#include "node/inventory/assign.h"
#include "node/inventory/inventory.h"
#include "node/ledger/core/ledger.h"

/* The values equal those of fly.v1.RowWait. */
enum row_wait_kind {
    ROW_SETTLED,
    ROW_WAITS_RENAMED,     /* its machine keeps a former name until it is empty */
    ROW_WAITS_FOR_NAME,    /* the machine of another row keeps this name until it is empty */
    ROW_WAITS_FOR_ADDRESS, /* a peer lists the same address under another name */
    ROW_WAITS_FOR_PEER,    /* nothing is in its way, but no slice has added it yet */
};

/* The texts are borrowed until the ledger or the file changes. */
struct row_wait {
    enum row_wait_kind kind;
    struct ledger_entry row;
    const char *machine; /* that is in the way, or "" */
    uint32_t slice;      /* of that machine */
    bool is_host;        /* that machine is a host, which keeps its name for ever */
};

struct row_sources {
    const struct ledger *ledger;
    const struct catalog *catalog;
    const struct inventory_machine *file; /* the cluster's, if this node has it */
    size_t file_count;
    struct assign_peers peers; /* that divide the file */
};

typedef bool row_wait_filter(void *user, const struct ledger_entry *row);
/* False ends the search. */
typedef bool row_wait_visit(void *user, const struct row_wait *wait);

/* Visits the rows that `wanted` accepts and that have not settled. A row that several sources
 * know is visited for each. `wanted` may be NULL. O(rows). */
void row_wait_search(const struct row_sources *from, row_wait_filter *wanted, row_wait_visit *visit,
                     void *user);
/* The name of the machine that answers to `name`, which may be that of its renamed row. Returns
 * `name` if no other machine does. O(1) for the name of a machine. */
const char *row_wait_machine_name(const struct row_sources *from, const char *name);
/* Whether a slice other than `row->slice` has this machine, under any name. */
bool row_wait_has_rival(const struct row_sources *from, const struct ledger_entry *row);

#endif
