/* view - lets the line read the catalog's machines where they are. */
#ifndef FLY_NODE_LINE_VIEW_H
#define FLY_NODE_LINE_VIEW_H

#include "node/line/core/line.h"
#include "node/line/demand_wire.h"
#include "node/line/occupancy.h"
#include "node/server/handler.h"

/* All zero: empty. */
struct view {
    struct line_view core;
    void *memory;
    const struct front *front;
    const struct occupancy *occupancy; /* NULL: no holdings are known */
    struct view_host *hosts;           /* that have reported */
    size_t host_count;
    uint64_t stamp; /* of the layout, and of what closes whole slices and regions */
};

/* Must precede the use of `core` after a change of the catalog. Returns whether more than single
 * machines have changed. O(slices + regions). */
bool view_update(struct view *v, const struct front *f, const struct occupancy *o);
void view_clear(struct view *v);
/* Whether a listed machine could take a VM of the demand. */
bool view_has_listed(const struct front *f, const struct read_demand *read);
/* Whether the catalog has every machine that the demand could get. An absent peer may return with
 * more, and a row may be waiting to be added. */
bool view_is_complete(const struct front *f, const struct line_demand *d);

/* A round of questions to the owners about their latest events. All zero: there has been none. */
struct view_refresh {
    int64_t began_ms;
    uint64_t number;
};

/* Whether the catalog has what the owners had committed at `since_ms`. If not, this asks them. */
bool view_catch_up(struct view_refresh *r, const struct front *f, int64_t since_ms, int64_t now_ms);

#endif
