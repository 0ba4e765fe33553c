/*
 * status - an app's desired state against what was observed, with the cause. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_DECIDE_STATUS_H
#define FLY_NODE_APPS_CORE_DECIDE_STATUS_H

#include "node/platform/apps/core/health/health.h"
#include "node/platform/apps/core/view.h"

enum { APP_UNREACHABLE_MAX = 32 };

/* `pb` borrows from this struct, the record and the view. */
struct app_status {
    Fly__V1__AppStatus pb;
    Fly__V1__AppProcessStatus processes[APP_PROCESSES_MAX];
    Fly__V1__AppProcessStatus *pointers[APP_PROCESSES_MAX];
    char causes[APP_PROCESSES_MAX + 1][2 * APP_TEXT_SIZE];
    char *unreachable[APP_UNREACHABLE_MAX];
    struct app_health health;
};

/* Also sets `process` in the view's replicas. Leaves `survival` to survival.h. */
void app_status_fill(struct app_status *out, const Fly__V1__App *app, const struct app_view *v);

#endif
