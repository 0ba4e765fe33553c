/*
 * occupancy - the VMs on each machine, from which the line learns who holds it, and until when.
 *
 * The catalog knows only free capacity. While somebody waits, the acting node therefore lists the
 * VMs of each slice, and again after that slice's events, less often the more VMs it has.
 */
#ifndef FLY_NODE_LINE_OCCUPANCY_H
#define FLY_NODE_LINE_OCCUPANCY_H

#include "node/line/core/demand.h"
#include "node/server/handler.h"

/* All zero: empty. */
struct occupancy {
    struct slice_occupancy *slices;
    size_t count;
    uint64_t version; /* changes whenever lent holdings become invalid */
    uint64_t last_fetch;
};

/* Lists the slices that are due. `o` must last as long as the node's links. */
void occupancy_turn(struct occupancy *o, struct front *f, int64_t now_ms);
int64_t occupancy_deadline(const struct occupancy *o, const struct front *f);
/* Whether a slice has yet to answer for the first time. */
bool occupancy_is_loading(const struct occupancy *o);
/* NULL: nothing is known of the slice. */
const struct slice_occupancy *occupancy_of(const struct occupancy *o, uint32_t slice);
/* Lends the machine its holdings. `s` may be NULL. */
void occupancy_describe(const struct slice_occupancy *s, struct line_machine *m);
void occupancy_clear(struct occupancy *o);

#endif
