/* view - the acting node's copy of the catalog's machines, by which the line decides. */
#ifndef FLY_NODE_LINE_VIEW_H
#define FLY_NODE_LINE_VIEW_H

#include "node/line/core/line.h"
#include "node/line/occupancy.h"
#include "node/server/handler.h"

/* All zero: empty. */
struct view {
    struct line_view core;
    struct line_machine *machines;
    size_t machines_max;
    struct view_host *hosts; /* one for each slice */
    size_t hosts_max;
    uint64_t stamp; /* of the catalog that was copied */
    int64_t copied_ms;
    int64_t pause_ms; /* keeps the copying of a large catalog from filling the loop */
};

/* When the next copy is due, on the boot clock. */
int64_t view_deadline(const struct view *v, const struct front *f, const struct occupancy *o);
/* Copies the catalog unless the copy is current. Its labels and holdings stay valid until their
 * source changes. Returns whether it has copied. */
bool view_update(struct view *v, const struct front *f, const struct occupancy *o, int64_t now_ms);
void view_clear(struct view *v);
/* Whether the catalog has every machine that the demand could get. An absent peer may return with
 * more, and a row may be waiting to be added. */
bool view_is_complete(const struct front *f, const struct line_demand *d);

/* A round of questions to the owners about their latest events. All zero: there has been none. */
struct view_refresh {
    int64_t began_ms;
};

/* Whether the catalog has what the owners had committed at `since_ms`. If not, this asks them. */
bool view_catch_up(struct view_refresh *r, const struct front *f, int64_t since_ms, int64_t now_ms);

#endif
