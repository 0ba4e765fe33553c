/*
 * hosts - which host can take a group of volumes, as its standby or its new primary. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_STANDBY_HOSTS_H
#define FLY_NODE_APPS_CORE_STANDBY_HOSTS_H

#include "node/platform/apps/core/view.h"

struct host_search {
    const Fly__V1__App *app;
    const struct app_view *v;
    const Fly__V1__AppStandby *entry;
    const char *region;  /* the only one that may be used; empty: any of the app's */
    bool needs_capacity; /* the group's processes must fit now */
};

/* Completes "host H …"; NULL: the host could run the group's processes. */
const char *hosts_obstacle(const struct host_search *s, const struct app_host *host);
/* The same for the entry's standby, if it had to start the live release now. */
const char *hosts_takeover_obstacle(const Fly__V1__App *app, const struct app_view *v,
                                    const Fly__V1__AppStandby *entry);
/* Whether the entry's standby could start at least one of the group's processes now. */
bool hosts_can_run_part(const Fly__V1__App *app, const struct app_view *v,
                        const Fly__V1__AppStandby *entry);
/* The present standby's host if it is suitable. Otherwise one that has the app's other volumes or
 * their standby, or else the most free memory. NULL: no host is suitable. */
const struct app_host *hosts_best(const struct host_search *s);
/* The best host with capacity, or else without. */
const struct app_host *hosts_for_standby(const Fly__V1__App *app, const struct app_view *v,
                                         const Fly__V1__AppStandby *entry, const char *region);

#endif
