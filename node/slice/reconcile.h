/*
 * reconcile - makes the slice's machines what the inventory says, by log entries (DESIGN 4.10).
 *
 * The inventory founds the slice once; later differences are entries: add, resize, remove, cordon,
 * uncordon. A remove or a shrink that its VMs do not allow is refused by the owner and reported,
 * not forced. An inventory that nobody told changes nothing. Which machine of the slice is meant
 * inventory_match.h tells: not always the one of that name. Shell.
 */
#ifndef FLY_NODE_SLICE_RECONCILE_H
#define FLY_NODE_SLICE_RECONCILE_H

#include <stdbool.h>
#include <stddef.h>

#include "node/inventory/inventory.h"
#include "node/inventory/inventory_match.h"
#include "node/slice/core/base/limits.h"
#include "node/slice/host.h"

struct reconcile {
    const struct inventory *inventory;
    struct host *host;
    struct inventory_known known;
    struct inventory_match *match;        /* while a round is under way */
    char host_name[FLY_NAME_SIZE];        /* that the node's own machine has here; "": none */
    uint32_t slots;                       /* of the slice, when it began */
    uint32_t next_slot;                   /* of these, for what goes */
    size_t next_machine;                  /* of the inventory */
    uint8_t open[SLICE_MACHINES_MAX / 8]; /* slots that the inventory has, not cordoned */
    uint32_t waiting;                     /* calls not answered yet */
    uint32_t added;
    uint32_t resized;
    uint32_t removed;
    uint32_t cordoned;
    uint32_t uncordoned;
    uint32_t refused;
    bool active;
    /* Leave machines cordoned that the inventory has open: the slice may have an elder with the
     * same machine, which node/cluster/core/catalog/duplicate.h decides later. Set it after
     * reconcile_begin. */
    bool keep_cordons;
};

/* Starts over; the host must be ready. What DIR/machines keeps is written first: it waits for the
 * disk, and only when an inventory has changed. */
void reconcile_begin(struct reconcile *r, const struct inventory *inventory, struct host *host);
/* Makes as many calls as may wait at once. True: all differences were made and answered. */
bool reconcile_step(struct reconcile *r, struct owner_now now);
/* The inventory has this machine of the slice, not cordoned; or it was told of none. */
bool reconcile_has_open(const struct reconcile *r, const char *name);
/* Cordons or uncordons one machine of the slice, in no round; the answer goes to reconcile_answer
 * like the others. False: there is no such machine, or no owner now. */
bool reconcile_set_cordon(struct reconcile *r, const char *name, bool cordon, struct owner_now now);
/* To tickets of the kinds LISTED and MACHINE. */
void reconcile_answer(struct reconcile *r, const struct owner_answer *answer);

#endif
