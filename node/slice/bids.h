/*
 * bids - adds, opens and gives up a slice's machines as the other slices allow.
 *
 * A pass asks node/cluster/core/catalog/duplicate.h about every machine of the slice, and then
 * about every row that the slice lacks. Because of that order, a pass never opens its own bids.
 * A partial pass asks only about the machines that cordons have affected since their last review.
 * Passes run between the rounds of reconcile.h, and make their changes through it. Pure, but logs.
 */
#ifndef FLY_NODE_SLICE_BIDS_H
#define FLY_NODE_SLICE_BIDS_H

#include "node/cluster/core/catalog/duplicate.h"
#include "node/slice/moves.h"

/* The machines that take no VMs here because of other slices. A row of the cluster's file whose
 * machine works in another slice does not count, because nobody has asked for that move. */
struct bids_waiting {
    uint32_t count;
    uint32_t unanswered;      /* of these: no rival is known, but a slice has not answered */
    char name[FLY_NAME_SIZE]; /* of the first */
    uint32_t rival;           /* of the first */
};

/* The caller sets the first four members, and zeroes the rest. */
struct bids_pass {
    struct duplicate_view view;
    struct moves moves;
    bool misses_peers; /* some have joined since the round, and may get the rows that it lacks */
    bool is_partial;

    uint32_t next_slot;
    size_t next_row;
    struct bids_waiting waiting;
    bool awaits_file; /* the cluster has a file, and this node may lack its latest version */
    bool has_bid;     /* `view.fresh` does not hold for another pass */
    bool needs_round; /* a machine can now take its row's name or size */
    bool is_outdated; /* a row may belong to another peer by now, so a round precedes its bid */
    bool pending;     /* another pass may act even if no machine comes or goes */
    bool has_fenced;  /* a machine has LEDGER_WAS_OPEN, which its opening changes in the ledger */
};

/* Selects the machines of a partial pass by the ledger's changes after this version. False: the
 * changes need a whole pass. */
bool bids_select(struct reconcile *r, uint64_t version);
bool bids_is_selected(const struct reconcile *r, uint32_t slot);

/* Does a bounded part of the pass. True: the pass is over, and all its changes were answered. The
 * slice must have an owner. */
bool bids_step(struct bids_pass *pass, struct reconcile *r, struct owner_now now);

/* Precedes an admin's cordon of the machine. True: this copy may be a bid, beside which another
 * slice has the machine open. The ledger then says so until all slices have been read, because the
 * cordon hides why the copy is closed. `bidding` is that of rounds.h. */
bool bids_mark(struct ledger *l, uint32_t slice, const struct slice_machine *m, bool bidding);

enum bids_rival {
    BIDS_NO_RIVAL,
    BIDS_RIVAL_CLOSED,      /* its leader may have begun to open it */
    BIDS_RIVAL_MAY_BE_OPEN, /* it is open, or a slice has not been read since the bid */
};

/* What the cordon of such a bid still has to wait for. */
enum bids_rival bids_find_rival(const struct ledger *l, const struct catalog *catalog,
                                uint32_t slice, const char *name);

#endif
