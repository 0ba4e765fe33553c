/* status - the statuses that the coordinator keeps for its metrics. The loop's thread only. */
#ifndef FLY_NODE_APPS_STATUS_STATUS_H
#define FLY_NODE_APPS_STATUS_STATUS_H

#include "fly/v1/apps.pb-c.h"

struct front;

/* The latest status of each app, without replicas. Only on a coordinator that serves metrics. */
void apps_status_each(const struct front *f,
                      void (*each)(void *user, const Fly__V1__AppStatus *status), void *user);

#endif
