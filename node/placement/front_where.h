/*
 * front_where - launches with conditions on the labels of their machine.
 *
 * The edge only picks the slices that have matching machines, so their number has no limit. Each
 * owner then chooses among its own machines, by the labels in its log.
 */
#ifndef FLY_NODE_PLACEMENT_FRONT_WHERE_H
#define FLY_NODE_PLACEMENT_FRONT_WHERE_H

#include "node/placement/core/launch.h"
#include "node/server/handler.h"

struct catalog_wish front_where_wish(const struct front *f, const struct launch_spec *spec);
/* Chooses the slices to try in each region of an allocation. */
void front_where_choose(struct front *f, struct launch_spec *spec);
/* Explains why no matching machine took the VM. False: a matching host lacks something else. */
bool front_where_explain(const struct front *f, const struct launch *l, struct refusal *r);

#endif
