/*
 * reconcile - makes the slice's machines what the inventory says, by log entries (DESIGN 4.10).
 *
 * The inventory founds the slice once; later differences are entries: add, resize, remove, cordon,
 * uncordon. A remove or a shrink that its VMs do not allow is refused by the owner and reported,
 * not forced. An inventory that nobody told changes nothing. Which machine of the slice is meant
 * inventory_match.h tells: not always the one of that name.
 *
 * A round makes the changes that concern only this slice. Whether a row may be added or a machine
 * uncordoned depends on the other slices, so node/slice/claims.h does that after the round. Shell.
 */
#ifndef FLY_NODE_SLICE_RECONCILE_H
#define FLY_NODE_SLICE_RECONCILE_H

#include <stdbool.h>
#include <stddef.h>

#include "node/inventory/inventory.h"
#include "node/inventory/inventory_match.h"
#include "node/slice/core/base/limits.h"
#include "node/slice/host.h"

enum { RECONCILE_WAITING_MAX = 1024 };

/* What the inventory says of a machine of the slice. */
enum reconcile_mark {
    RECONCILE_UNMARKED,
    RECONCILE_OPEN,
    RECONCILE_UNAVAILABLE, /* by its status */
    RECONCILE_DROPPED,     /* it is not listed, and stays only for its VMs */
};

struct reconcile {
    const struct inventory *inventory;
    struct host *host;
    struct inventory_known known;
    struct inventory_match *match;       /* while a round is under way */
    char host_name[FLY_NAME_SIZE];       /* that the node's own machine has here; "": none */
    uint32_t slots;                      /* of the slice, when it began */
    uint32_t next_slot;                  /* of these, for what goes */
    size_t next_machine;                 /* of the inventory */
    uint8_t marks[SLICE_MACHINES_MAX];   /* by slot: enum reconcile_mark */
    bool barred[INVENTORY_MACHINES_MAX]; /* by place: the row must not be added */
    uint32_t waiting;                    /* calls not answered yet */
    uint32_t changes;                    /* that have succeeded */
    uint32_t added;
    uint32_t resized;
    uint32_t removed;
    uint32_t refused;
    char refusal[FLY_NAME_SIZE * 2]; /* "line: reason" of the first row that was refused */
    bool alone;       /* the cluster has no other slice, so the round adds rows itself */
    bool details_due; /* the log could not take the labels or the address of a row yet */
    bool interrupted; /* the slice is not as the round has assumed: begin another one */
};

/* Starts over; the host must be ready, and no call may be waiting. What DIR/machines keeps is
 * written first: it waits for the disk, and only when an inventory has changed. */
void reconcile_begin(struct reconcile *r, const struct inventory *inventory, struct host *host,
                     bool alone);
/* Makes as many calls as may wait at once. True: all differences were made and answered. */
bool reconcile_step(struct reconcile *r, struct owner_now now);
/* Whether another round would now store labels and addresses that the last one left out. */
bool reconcile_details_due(const struct reconcile *r);
/* Frees what a round holds. */
void reconcile_end(struct reconcile *r);
/* These two are for the time after a round, and need an owner. The first adds a row cordoned. */
void reconcile_claim(struct reconcile *r, size_t place, struct owner_now now);
void reconcile_change(struct reconcile *r, uint32_t slot, enum owner_machine_change what,
                      struct owner_now now);
/* To tickets of the kinds LISTED and MACHINE. */
void reconcile_answer(struct reconcile *r, const struct owner_answer *answer);

#endif
