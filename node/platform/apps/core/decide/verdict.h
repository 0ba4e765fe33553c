/*
 * verdict - whether the new replicas of a rollout are good, bad, or not known yet. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_DECIDE_VERDICT_H
#define FLY_NODE_APPS_CORE_DECIDE_VERDICT_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/timers.h"
#include "node/platform/apps/core/view.h"
#include "proto/model/cause.h"

enum { VERDICT_NO_RESPONSE = 1 }; /* as in AppReplica.http_status */
/* For a first release to answer GET / well. A server may listen before it has loaded the app. */
enum { VERDICT_FIRST_ANSWER_MS = 10000 };

struct verdict {
    bool deployed;       /* all replicas that were due are good */
    bool waits;          /* a service still waits for its dependencies */
    bool lacks_replicas; /* some have not been launched */
    bool observes_long;  /* a long minimum uptime is passing, which must not use up the timeout */
    Fly__V1__AppFailure failure;
    Fly__V1__Cause cause_kind;
    const char *vm;
    char cause[2 * APP_TEXT_SIZE];
};

/* What the last exit of a failed replica or command suggests. */
Fly__V1__Cause verdict_exit_cause(const Fly__V1__Vm *vm);
/* The previous release's status for GET /; 0: a replica has yet to answer. */
uint32_t verdict_baseline(const Fly__V1__App *app, const struct app_view *v);
/* `overdue_ms` is the time waited if that exceeds the limit, or else 0. May change the rollout's
 * `compares` and the draft's warning. */
void verdict_judge(struct app_draft *d, const struct app_view *v, int64_t overdue_ms,
                   struct app_timers *timers, struct verdict *out);

#endif
