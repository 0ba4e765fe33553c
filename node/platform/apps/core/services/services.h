/*
 * services - starts the services of an app in the order of their dependencies, and keeps the
 * replicas of those that a release does not change. Pure.
 *
 * Hosts see only their own replicas, so the order is in the record: no replica of a `waiting`
 * service starts, and the coordinator ends the wait. A kept service is in both releases of a
 * rollout, with the same replicas. The current release has its state until the rollout ends.
 */
#ifndef FLY_NODE_APPS_CORE_SERVICES_SERVICES_H
#define FLY_NODE_APPS_CORE_SERVICES_SERVICES_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/timers.h"
#include "node/platform/apps/core/view.h"

/* Decides which services of the draft's new rollout keep their replicas. `selected` marks those
 * that must run afterwards, and `recreate` replaces these in any case. */
void services_keep(struct app_draft *d, const struct app_view *v, const bool *selected,
                   bool recreate);
/* After services_keep: whatever is stopped now gets the new release, but no replica. */
void services_leave_stopped(struct app_draft *d);
/* Makes the rollout's new services wait for their dependencies. */
void services_hold_rollout(struct app_draft *d, const struct app_view *v);
/* The rollout is about to become the current release. Also decides whether the app stays stopped.
 */
void services_hand_over(struct app_draft *d);
/* Makes a service of the current release wait for its dependencies, if it has any. */
void services_hold(struct app_draft *d, Fly__V1__AppProcess *p);
/* Starts a service of the current release. `all`: even its healthy replicas restart. */
void services_start(struct app_draft *d, const struct app_view *v, Fly__V1__AppProcess *p,
                    bool all);

/* Records completions, restarts the replicas that a host's restart has ended, and ends waits. */
void services_step(struct app_draft *d, const struct app_view *v, struct app_timers *timers);
/* Whether a service of the current release waits, or a replica awaits its restart or stop. */
bool services_wait(const Fly__V1__App *app);

#endif
