/*
 * occupancy - the VMs and bookings of each machine, from which the line learns who has it until
 * when.
 *
 * The catalog knows only free capacity. The acting node therefore asks the owners about the
 * machines that matter to the line, and about each of those again once it has changed. Machines are
 * known by their places in the catalog.
 */
#ifndef FLY_NODE_LINE_OCCUPANCY_H
#define FLY_NODE_LINE_OCCUPANCY_H

#include "node/line/core/view.h"
#include "node/server/handler.h"

enum { OCCUPANCY_BUCKETS = 256 };

struct occupancy {
    struct front *front;
    struct machine_occupancy *machines;
    size_t count;
    uint64_t *current; /* the set of machines whose lists are */
    uint64_t changes;  /* of the catalog, that were read */
    struct fly_list by_user[OCCUPANCY_BUCKETS];
    struct slice_listing *slices;
    size_t slice_count;
    uint64_t last_listing;
    int64_t due_ms; /* when a list has arrived, or may be asked for */
};

/* `o` must last as long as the node's links. */
void occupancy_init(struct occupancy *o, struct front *f);
void occupancy_clear(struct occupancy *o);

/* Reads the catalog's changes. Returns whether a machine of the set has changed. */
bool occupancy_follow(struct occupancy *o, const uint64_t *set, size_t set_count);
/* Asks for the lists that are not current, of all machines if `set` is NULL. This node's own slices
 * answer at once. */
void occupancy_fetch(struct occupancy *o, const uint64_t *set, int64_t now_ms);
/* Whether a slice has yet to answer for a machine that was never listed. */
bool occupancy_is_loading(const struct occupancy *o);

/* Lends the machine its holdings, until the next tick of the loop or occupancy_fetch. */
void occupancy_describe(const struct occupancy *o, size_t place, struct line_machine *m);
/* As line_source.next_held. */
const struct line_holding *occupancy_next_held(const struct occupancy *o, uint64_t user,
                                               const struct line_holding *after);

#endif
