/* deploy_conflict - detects that another command changed the app during this rollout. */
#ifndef FLY_CLIENT_DEPLOY_CONFLICT_H
#define FLY_CLIENT_DEPLOY_CONFLICT_H

#include "client/deploy/deploy_rollout.h"

/* Both return EXIT_DONE, or show the conflict, set `r->superseded` and return EXIT_TRY_AGAIN. */

/* Looks for a newer release other than `release`. A build may take minutes, and continuing would
 * undo a change made meanwhile, such as a secret. Also fails if the replicas cannot be listed. */
int conflict_check_release(struct deploy_rollout *r, const struct release *release);
/* For an app with a volume: looks for a replica that another command started, for up to `wait_ms`.
 * `own` is the id of this command's replica, or "". */
int conflict_check_replica(struct deploy_rollout *r, const char *own, int64_t wait_ms);

#endif
