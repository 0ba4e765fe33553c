/*
 * rounds - keeps the machines of one slice in line with their rows, on the node that leads it.
 *
 * A round of reconcile.h runs whenever the slice's rows may have changed. Passes of bids.h follow
 * for as long as another slice could give a machine up, and each begins with publish.h. A node that
 * stands in for the slice's peer offers the cluster's machines once it has applied the current rows
 * and cordons.
 *
 * The caller supplies what the node knows of its cluster. Pure, but uses the heap and logs.
 */
#ifndef FLY_NODE_SLICE_ROUNDS_H
#define FLY_NODE_SLICE_ROUNDS_H

#include "gossip/gossip.h"
#include "node/inventory/assign.h"
#include "node/inventory/row_authors.h"
#include "node/ledger/core/ledger_exchange.h"
#include "node/slice/bids.h"

/* This node's copy of the cluster's file, as node/cluster_file/cluster_file.h describes it. */
struct rounds_file {
    uint64_t version;
    const struct inventory_machine *rows;
    size_t count;
    bool current;
    struct row_authors authors;
};

struct other_slices {
    uint32_t count;
    bool complete;    /* this node knows every slice */
    uint32_t unheard; /* a slice that has not been heard lately */
    uint32_t unread;  /* a slice that has not answered since the last bid */
};

enum slice_tenure {
    SLICE_OF_PEER,
    SLICE_RETIRED,   /* its peer was removed, and its allocations stay */
    SLICE_ABANDONED, /* its peer was removed otherwise, or keeps no ledger */
};

struct rounds_hooks {
    struct rounds_file (*file)(void *user);
    /* Whether this node's disk shows that it has been a host. */
    bool (*has_host_data)(void *user);
    void (*peers)(void *user, struct assign_peers *out);
    enum slice_tenure (*tenure)(void *user, uint32_t slice);
    struct other_slices (*survey)(void *user, uint32_t own, int64_t now_ms);
    /* Whether a living node could still answer for this slice. */
    bool (*may_answer)(void *user, uint32_t slice);
    /* What this node has of the file, and of the slices' events, is outdated until it has asked. */
    void (*confirm_file)(void *user);
    void (*refresh_events)(void *user);
    /* What the state directory knows of this node's own slice. */
    void (*read_known)(void *user, struct inventory_known *out);
};

/* What all slices of one node share. */
struct rounds_node {
    const struct rounds_hooks *hooks;
    void *user;
    uint32_t slice; /* its own */
    const struct inventory *inventory;
    struct ledger_exchange *exchange;
    const struct catalog *catalog;
    bool in_cluster; /* unlike `flynode dev` */
};

/* If one of these changes, a slice may have other rows. */
struct row_versions {
    uint64_t file;
    uint64_t peer_rows;
    uint64_t peers; /* a digest */
    uint64_t current;
};

/* The caller maintains the first six members, and zeroes the others at first. */
struct rounds {
    const struct rounds_node *node;
    uint32_t tag;
    struct slice_access slice;
    struct reconcile *reconcile;
    bool runs;          /* the slice has an owner, which may decide */
    bool lists_devices; /* for reconcile_terms */

    struct assignment assignment;
    struct row_versions sources; /* of `assignment` */
    struct assign_peers peers;   /* likewise */
    struct joins joins;
    bool awaits_joins;   /* they had not paused when the pass began */
    bool misses_peers;   /* they have joined since, and the next round waits for further ones */
    bool has_read_peers; /* since this node began to lead */
    bool repeats;        /* the files have not changed since the last round */
    uint64_t published;  /* the ledger's version when the pass began; 0: it follows a round */
    int64_t look_ms;     /* when `sources` are compared again */
    uint64_t looked;     /* the ledger's version when they were compared last */
    uint8_t closures[SLICE_MACHINES_MAX]; /* for reconcile_terms */

    enum { ROUNDS_DUE, ROUNDS_ROUND, ROUNDS_PAUSE, ROUNDS_PASS } state;
    int64_t due_ms;    /* of the next round or pass */
    int64_t report_ms; /* the round's result is logged by then; 0: it has been */
    struct bids_pass pass;
    uint64_t version; /* of the catalog when the pass began */
    uint64_t layout;  /* likewise catalog_layout_version */
    bool is_settled;  /* the last whole pass has left nothing to do */
    uint32_t changes; /* reconcile's count at that time */
    uint32_t silent;  /* a slice that had not answered by then */

    bool has_applied;               /* the result of a round has been logged */
    bool bidding;                   /* for catalog_slice_state */
    char waiting[GOSSIP_NOTE_SIZE]; /* why machines wait; "": none does */
};

void rounds_tick(struct rounds *a, struct owner_now now);
int64_t rounds_deadline(const struct rounds *a);
/* The node has read its own files again. */
void rounds_reload(struct rounds *a);
/* Another node may have led the slice, so its rows and cordons count only once peers confirm them.
 */
void rounds_confirm(struct rounds *a);
/* The slice has a new owner on this node, which knows nothing of the calls that were under way.
 * `is_shared`: another node may have led it meanwhile. */
void rounds_new_owner(struct rounds *a, bool is_shared);
void rounds_fini(struct rounds *a);

#endif
