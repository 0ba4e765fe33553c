/*
 * succession - keeps a process with `stop_first` from running beside its predecessor. Pure.
 *
 * The two replicas may be on different hosts, so no host can order them alone. Each new slot of
 * such a process is `held`, and its host leaves it empty. The coordinator releases the slot when
 * the hosts have reported that the predecessors have exited. This one rule covers a rollout, the
 * return of the previous release, and a move.
 */
#ifndef FLY_NODE_APPS_CORE_DECIDE_SUCCESSION_H
#define FLY_NODE_APPS_CORE_DECIDE_SUCCESSION_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/place.h"
#include "node/platform/apps/core/timers.h"

/* Releases the slots that need not wait any longer. The draft must still be unchanged. */
void succession_step(struct app_draft *d, const struct app_view *v, struct app_timers *timers);
/* A replica that must exit before the process's held slots are released; NULL: none is known. */
const Fly__V1__AppReplica *succession_awaited(const Fly__V1__App *app, const struct app_view *v,
                                              const Fly__V1__AppProcess *p);
/* Refuses a new rollout if a replica that must stop first is on an unreachable host. */
bool succession_allows_rollout(const Fly__V1__App *app, const struct app_view *v,
                               struct app_refusal *refusal);

#endif
