/*
 * reconcile - makes the slice's machines what the inventory says, by log entries (DESIGN 4.10).
 *
 * The inventory founds the slice once; later differences are entries: add, resize, remove, cordon,
 * uncordon. A remove or a shrink that its VMs do not allow is refused by the owner and reported,
 * not forced. A peer without options keeps the machines that no row lists. Which machine of the
 * slice is meant inventory_match.h tells: not always the one of that name.
 *
 * A round makes the changes that concern only this slice. Whether a row may be added or a machine
 * uncordoned depends on the other slices, so node/slice/bids.h does that after the round. Pure,
 * but uses the heap and logs.
 */
#ifndef FLY_NODE_SLICE_RECONCILE_H
#define FLY_NODE_SLICE_RECONCILE_H

#include <stdbool.h>
#include <stddef.h>

#include "node/inventory/inventory.h"
#include "node/inventory/inventory_match.h"
#include "node/ledger/core/ledger.h"
#include "node/slice/core/base/limits.h"
#include "node/slice/core/leader/owner.h"

enum { RECONCILE_WAITING_MAX = 1024 };

/* What the inventory says of a machine of the slice. */
enum reconcile_mark {
    RECONCILE_UNMARKED, /* this leader cannot judge it, and neither opens nor removes it */
    RECONCILE_OPEN,
    RECONCILE_KEPT,        /* it has no row, but the peer has no options that could drop it */
    RECONCILE_DELETED,     /* its file has dropped it, so it stays only for its VMs */
    RECONCILE_UNAVAILABLE, /* by its status */
    RECONCILE_EXCEEDED,    /* its VMs need more than its row offers */
};

/* Whether a machine with this mark must be cordoned. */
static inline bool reconcile_closes(enum reconcile_mark mark)
{
    return mark >= RECONCILE_DELETED;
}

/* A slice on the node that leads it. The first four functions are those of node/slice/host.h. */
struct slice_access {
    void *user;
    struct owner *(*owner)(void *user);
    struct owner *(*ready_owner)(void *user);
    const struct slice_state *(*state)(void *user);
    void (*call)(void *user, const struct owner_call *call, struct owner_now now);
    /* Writes node/inventory/inventory_known.h into `dir`, and waits for the disk. */
    void (*keep_known)(void *user, const char *dir, const struct inventory_known *known);
};

/* What a round may rely on. */
struct reconcile_terms {
    const struct ledger *ledger;
    bool alone;         /* the cluster has no other slice, so the round adds rows itself */
    bool stands_in;     /* for the slice's peer, whose own machines stay as they are */
    bool retired;       /* that peer was removed: busy machines close, and empty ones leave */
    bool has_file;      /* this node has a copy */
    bool current;       /* that copy, or its absence, and the ledger are up to date */
    bool repeats;       /* an earlier round has logged the warnings about these files */
    bool lists_devices; /* the cluster has CHANGE_DEVICE_LISTS */
    /* These three may be NULL. The first answers as row_authors_find does for the cluster's file.
     */
    const char *(*row_author)(void *user, const char *name);
    void *user;
    uint8_t *closures; /* by slot: credit.h's enum closure, which outlasts a round */
};

struct reconcile_counts {
    uint32_t added;
    uint32_t resized;
    uint32_t removed;
};

struct reconcile {
    const struct inventory *inventory;
    struct reconcile_terms terms;
    uint32_t slice;
    struct slice_access access;
    struct inventory_known known;
    struct inventory_match *match;       /* while a round is under way */
    char host_name[FLY_NAME_SIZE];       /* that the node's own machine has here; "": none */
    uint32_t slots;                      /* of the slice, when it began */
    uint32_t next_slot;                  /* of these, for what goes */
    size_t next_machine;                 /* of the inventory */
    uint8_t marks[SLICE_MACHINES_MAX];   /* by slot: enum reconcile_mark */
    uint32_t places[SLICE_MACHINES_MAX]; /* by slot: its row's place + 1; 0: it has none */
    uint8_t reviews[SLICE_MACHINES_MAX]; /* by slot: bids.c's enum review */
    bool barred[INVENTORY_MACHINES_MAX]; /* by place: the row must not be added */
    uint32_t waiting;                    /* calls not answered yet */
    uint32_t changes;                    /* that have succeeded */
    struct reconcile_counts counts;
    uint32_t refused;
    char refusal[FLY_NAME_SIZE * 2]; /* why the first refused row was refused */
    uint32_t refused_line;
    bool has_kept_clean;  /* one warning serves a round */
    bool has_bid;         /* a machine has got a new address, and opens as after a bid */
    bool undecided;       /* a machine waits for the current rows */
    bool details_due;     /* the log could not take the labels or the address of a row yet */
    bool devices_due;     /* likewise its devices */
    bool has_cut_devices; /* a row has gaps, which `terms` do not allow */
    bool interrupted;     /* the slice is not as the round has assumed: begin another one */
};

static inline const struct slice_state *reconcile_state(const struct reconcile *r)
{
    return r->access.state(r->access.user);
}

/* Starts over; the slice must have an owner, and no call may be waiting. The round takes `known`.
 * What DIR/machines keeps is written first: it waits for the disk, and only when an inventory has
 * changed. */
void reconcile_begin(struct reconcile *r, const struct inventory *inventory,
                     struct inventory_known known, struct slice_access access,
                     struct reconcile_terms terms);
/* Makes as many calls as may wait at once. True: all differences were made and answered. */
bool reconcile_step(struct reconcile *r, struct owner_now now);
/* Whether another round would now store labels, addresses or devices that the last one left out. */
bool reconcile_details_due(const struct reconcile *r);
/* Frees what a round holds. */
void reconcile_end(struct reconcile *r);
/* The row that the machine in this slot obeys; NULL: there is none. */
const struct inventory_machine *reconcile_row(const struct reconcile *r, uint32_t slot);
/* Whether that row, which must exist, has all the devices that the machine's VMs hold. */
bool reconcile_devices_fit(const struct reconcile *r, uint32_t slot);
/* Whether the slice should add the row at this place, and has not yet. */
bool reconcile_lacks(const struct reconcile *r, size_t place);
/* These two are for the time after a round, and need an owner. The first adds a row cordoned. */
void reconcile_bid(struct reconcile *r, size_t place, struct owner_now now);
void reconcile_change(struct reconcile *r, uint32_t slot, enum owner_machine_change what,
                      struct owner_now now);
/* To cookies of the kinds LISTED and MACHINE. */
void reconcile_answer(struct reconcile *r, const struct owner_answer *answer);

#endif
