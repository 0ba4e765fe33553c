/*
 * failback - notices that an app cannot start on the host that has taken its volumes over. Pure.
 *
 * A standby reserves no capacity, and some faults of a host show only when a program starts. The
 * volumes then move back, which loses nothing. That move begins another epoch, so it happens once.
 */
#ifndef FLY_NODE_APPS_CORE_STANDBY_FAILBACK_H
#define FLY_NODE_APPS_CORE_STANDBY_FAILBACK_H

#include "node/platform/apps/core/view.h"

/* A group has the highest value of its processes. */
enum failback_start {
    FAILBACK_STARTED, /* or nothing has to run */
    FAILBACK_STARTING,
    FAILBACK_CANNOT_START,
};

/* Whether the group may still move back. */
bool failback_is_open(const Fly__V1__AppStandby *entry);
/* How far the processes of the app and of its databases have come on the group's primary. */
enum failback_start failback_judge(const Fly__V1__App *app, const struct app_view *v,
                                   const Fly__V1__AppStandby *entry);

#endif
