/*
 * rollout - hands a change of an app to the cluster, and reports how it ends.
 *
 * Functions return an exit code, and have shown any failure.
 */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_ROLLOUT_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_ROLLOUT_H

#include "client/deploy/deploy_target.h"

/* Not an exit code: another command changed the app first, and nothing was changed. */
enum { DEPLOY_CONFLICT = -1 };

/* Makes the wanted release live. If only counts differ from the live release, it scales the app.
 * After DEPLOY_CONFLICT, the caller reads the app again and reapplies its change. */
int deploy_rollout_run(struct deploy_target *t);
/* Reads an existing app, lets `apply` edit the wanted release, and runs the rollout. After a
 * conflict it repeats all three steps. */
int deploy_rollout_change(struct deploy_target *t,
                          int (*apply)(struct deploy_target *t, void *user), void *user);

#endif
