/*
 * health - the one judgement of whether an app is well, for the CLI, the HTTP API, the dashboard,
 * metrics and alerts (decision 0067). Pure.
 */
#ifndef FLY_NODE_APPS_CORE_HEALTH_HEALTH_H
#define FLY_NODE_APPS_CORE_HEALTH_HEALTH_H

#include "node/platform/apps/core/view.h"

enum {
    /* For a process that others call and that has no healthy replica. With the pause between two
     * checks, an alert follows within a minute. */
    APP_OUTAGE_LIMIT_MS = 40000,
    APP_FAILING_LIMIT_MS = 10000, /* after failed health checks, which took up to 30 s themselves */
    APP_START_LIMIT_MS = 60000,   /* for any other start, plus its start period */
    APP_RUN_LIMIT_S = 7200,       /* for a scheduled run, once the next one is due too */
    APP_PROBLEMS_MAX = FLY__V1__APP_PROBLEM_KIND__APP_PROBLEM_DATABASE,
    APP_PROBLEM_SIZE = 3 * APP_TEXT_SIZE,
};

struct app_problem {
    Fly__V1__AppProblem pb;
    uint32_t count; /* of the cases of this kind */
    bool degrades;  /* it is more than a warning */
    char text[APP_PROBLEM_SIZE];
    char fix[APP_TEXT_SIZE];
};

struct app_health {
    Fly__V1__AppHealth pb;
    struct app_problem problems[APP_PROBLEMS_MAX]; /* by kind, less one */
    Fly__V1__AppProblem *pointers[APP_PROBLEMS_MAX];
};

/* Sets `status->health`, and corrects a state or a cause that would hide a problem. `states` has
 * the state of each process's most telling replica. The status then borrows from `out`. */
void app_health_judge(struct app_health *out, Fly__V1__AppStatus *status,
                      const enum app_replica_state *states, const struct app_view *v);

#endif
