/*
 * operation - one decision of the coordinator about one app: gather, decide, commit and push.
 *
 * Operations on one name run one after the other.
 */
#ifndef FLY_NODE_APPS_COORDINATOR_OPERATION_H
#define FLY_NODE_APPS_COORDINATOR_OPERATION_H

#include "node/platform/apps/core/timers.h"
#include "node/platform/apps/records/shared_state.h"
#include "node/platform/standby/core/entry.h"

/* Answers the call: with `reply`, or else with `refusal`. */
typedef void operation_answer(struct front *f, struct rpc_call *call,
                              const Fly__V1__ChangeAppReply *reply, const struct refusal *refusal);
/* Makes a change that has passed app_change_check. Copies the request and the user. */
void operation_change(struct reconciler *r, struct rpc_call *call,
                      const Fly__V1__ChangeAppRequest *request, const struct gate_peer *user,
                      operation_answer *answer);

/* `changed`: the record has a new version. */
typedef void operation_planned(struct reconciler *r, void *user, bool changed);
/* Takes the cluster's own next step. `timers` is borrowed until `done` has run, on a later turn. */
void operation_plan(struct reconciler *r, const char *name, const char *owner,
                    struct app_timers *timers, operation_planned *done, void *user);

/* For reconciler_withdraw. No other operation runs on a node that does not coordinate. The app's
 * syncs may be waiting, so it neither gathers nor queues: etcd orders it among the others. */
void operation_withdraw(struct reconciler *r, const Fly__V1__App *app, uint64_t id,
                        enum withdrawal withdrawal);

/* Whether an operation on this name has gathered, and may still change the record. */
bool operation_is_deciding(const struct reconciler *r, const char *name);
/* Ends every operation. The gathers end by their own timers. */
void operation_close(struct reconciler *r);

#endif
