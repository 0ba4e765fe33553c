/*
 * schedule_runs - reads from an app's queue whether the last run of each schedule has failed.
 */
#ifndef FLY_NODE_APPS_HOST_SCHEDULE_RUNS_H
#define FLY_NODE_APPS_HOST_SCHEDULE_RUNS_H

#include "fly/v1/app_nodes.pb-c.h"
#include "node/server/pool.h"
#include "node/slice/core/queue/work.h"

/* Adds the plans that this slice stores for the report's app. */
void schedule_runs_report(const struct work *work, uint32_t slice, struct pool *pool,
                          Fly__V1__AppReport *report);
/* Marks the reported schedules if this node cannot read their time zone. The report borrows `node`.
 */
void schedule_runs_check_zone(const Fly__V1__AppRelease *release, const char *node,
                              Fly__V1__AppReport *report);

#endif
