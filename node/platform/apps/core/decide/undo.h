/*
 * undo - the coordinator's part in the snapshots of a rollout. Pure.
 *
 * After a failure, the coordinator stops the new replicas, asks the hosts to restore the snapshots,
 * and keeps the previous release off those volumes until the hosts have answered. Only a host knows
 * whether a restore would lose acknowledged writes, so the host has the last word. Ending the
 * rollout early is safe too: a host starts no VM on a volume that it has restored in part.
 */
#ifndef FLY_NODE_APPS_CORE_DECIDE_UNDO_H
#define FLY_NODE_APPS_CORE_DECIDE_UNDO_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/timers.h"
#include "node/platform/apps/core/view.h"

enum { UNDO_LIMIT_MS = 3600000 };

/* Writes the hosts' results into the rollout. Returns whether a replica waits for a copy. */
bool undo_take_reports(struct app_draft *d, const struct app_view *v);
/* Whether a host has yet to report on a snapshot. */
bool undo_is_unfinished(const Fly__V1__App *app);
/* Whether the rollout must fail because a host cannot restore the data that it asks for. */
bool undo_explain_refusal(const Fly__V1__App *app, const struct app_view *v, char *cause,
                          size_t size);
/* Whether a snapshot that the rollout requires was skipped, which fails the rollout. */
bool undo_explain_missing(const Fly__V1__App *app, char *cause, size_t size);
/* Decides what becomes of each snapshot of a rollout that has failed. True: the rollout has
 * recorded the failure, and waits for hosts. */
bool undo_defer_failure(struct app_draft *d, const struct app_view *v, Fly__V1__AppFailure failure,
                        const char *vm, const char *cause);
/* After that: whether the rollout must still wait. */
bool undo_is_awaited(const Fly__V1__App *app, const struct app_view *v,
                     const struct app_timers *timers);

#endif
