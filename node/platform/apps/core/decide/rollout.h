/*
 * rollout - takes a release through its phases, until it is deployed or has failed. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_DECIDE_ROLLOUT_H
#define FLY_NODE_APPS_CORE_DECIDE_ROLLOUT_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/place.h"
#include "node/platform/apps/core/timers.h"
#include "node/platform/apps/core/view.h"

/* Places the new replicas of the draft's rollout, and takes the volumes from the old ones. */
bool rollout_place(struct app_draft *d, const struct app_view *v, struct app_refusal *refusal);
/* Enters the first phase that a new rollout needs. rollout_place must have succeeded once. */
void rollout_begin(struct app_draft *d, const struct app_view *v);
void rollout_step(struct app_draft *d, const struct app_view *v, struct app_timers *timers);
/* Ends the rollout at once, and returns to the previous release. `vm` may be empty. */
void rollout_abort(struct app_draft *d, const struct app_view *v, Fly__V1__AppFailure failure,
                   const char *vm, const char *cause);
/* The same, but the rollout first waits for the starts that write to volumes (writers.h), and then
 * for the hosts that restore snapshots (undo.h). */
void rollout_fail(struct app_draft *d, const struct app_view *v, Fly__V1__AppFailure failure,
                  const char *vm, const char *cause);
/* Makes the rollout's release the current one. */
void rollout_succeed(struct app_draft *d, const struct app_view *v);

#endif
