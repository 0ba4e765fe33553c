/*
 * front_where - launches with conditions on the labels of their machine, or terms that select it.
 *
 * The edge only picks the slices that have matching machines, so their number has no limit. Each
 * owner then chooses among its own machines, by the labels in its log.
 */
#ifndef FLY_NODE_PLACEMENT_FRONT_WHERE_H
#define FLY_NODE_PLACEMENT_FRONT_WHERE_H

#include "node/placement/core/launch.h"
#include "node/server/handler.h"

/* A refusal describes the most promising machine, which has the highest value. */
enum where_prospect {
    PROSPECT_OF_NO_MATCH,
    PROSPECT_OF_TOO_SMALL,
    PROSPECT_OF_CORDONED,
    PROSPECT_OF_FULL,
    PROSPECT_OF_UNREACHABLE
};

/* For the reply to a launch that has succeeded: its unknown keys. Returns `out`. */
char *front_where_ignored_keys(const struct front *f, const struct rpc_call *call,
                               const struct launch_spec *spec, char out[static FLY_WHERE_SIZE]);
/* The name of the slice's host, as a wish's `host_of` with the front; NULL: none has reported. */
const char *front_where_host(const void *front, uint32_t slice);
enum where_prospect front_where_prospect(const struct front *f, const struct launch *l);
struct catalog_wish front_where_wish(const struct front *f, const struct launch_spec *spec);
/* Chooses the slices to try in each region of an allocation. */
void front_where_choose(struct front *f, struct launch_spec *spec);
/* Explains why no matching machine took the VM. False: a matching host lacks something else. */
bool front_where_explain(const struct front *f, const struct launch *l, struct refusal *r);

#endif
