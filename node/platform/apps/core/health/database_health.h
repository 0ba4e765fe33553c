/* database_health - what the state of its databases means for an app's health. Pure. */
#ifndef FLY_NODE_APPS_CORE_HEALTH_DATABASE_HEALTH_H
#define FLY_NODE_APPS_CORE_HEALTH_DATABASE_HEALTH_H

#include "node/platform/apps/core/health/health.h"

/* After app_health_judge, once for each database that the app links to. */
void database_health_add(struct app_health *out, Fly__V1__AppStatus *status,
                         const Fly__V1__AppStatus *database);

#endif
