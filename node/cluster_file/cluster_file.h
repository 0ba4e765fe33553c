/*
 * cluster_file - the machines file that the cluster stores, as this peer knows it.
 *
 * Every peer keeps a copy, and a version counts once a majority of the peers has it on disk. This
 * header shows only such versions, so a peer never acts on rows that may be taken back. Everything
 * here runs on the loop's thread.
 */
#ifndef FLY_NODE_CLUSTER_FILE_CLUSTER_FILE_H
#define FLY_NODE_CLUSTER_FILE_CLUSTER_FILE_H

#include "node/inventory/inventory.h"
#include "node/inventory/row_authors.h"

struct front;

struct cluster_file {
    uint64_t version;                     /* 0: this peer has no copy */
    const struct inventory_machine *rows; /* sorted by name, and borrowed for this tick */
    size_t count;
    struct row_authors authors; /* likewise */
    /* Enough peers have confirmed that no later version exists. Version 0 then means that nobody
     * has applied a file. Without this flag, the absence of a row proves nothing. */
    bool current;
    uint64_t changes; /* grows whenever a member above changes */
};

/* This is cheap enough for every tick. */
struct cluster_file cluster_file_get(const struct front *f);
/* Clears `current` until the peers have confirmed the copy again, which takes one round trip. */
void cluster_file_confirm(struct front *f);

#endif
