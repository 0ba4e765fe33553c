/*
 * actions - carries out a host's actions, through the slice's owner and the agent.
 */
#ifndef FLY_NODE_APPS_HOST_ACTIONS_H
#define FLY_NODE_APPS_HOST_ACTIONS_H

#include "node/platform/apps/core/decide/host.h"
#include "node/platform/apps/records/shared_state.h"

/* `host` may be NULL if the action is not a launch. False: too much is in flight. */
bool actions_run(struct reconciler *r, struct app_entry *entry, const struct app_action *action,
                 const Fly__V1__AppHostReport *host, struct owner_now now);
/* Drops the stored releases that the record has made obsolete, and then clears `sweeps`. */
void actions_sweep(struct reconciler *r, struct app_entry *entry, uint32_t slice);
/* `answer` NULL: the call was lost. */
void actions_answer(struct reconciler *r, uint64_t cookie, const struct owner_answer *answer);
/* Keeps `starts` of the app's progress up to date during a rollout. Returns when to call again. */
int64_t actions_watch_starts(struct reconciler *r, struct app_entry *entry,
                             const struct app_share *share, int64_t now_ms);
/* Gives the agent the orders, and keeps its answers in the app's progress. Returns when to call
 * again. */
int64_t actions_order(struct reconciler *r, struct app_entry *entry,
                      const struct app_actions *actions, int64_t now_ms);
void actions_close(struct reconciler *r);

#endif
