/*
 * deploy_start - starts the replicas of a release, and waits until they are healthy.
 */
#ifndef FLY_CLIENT_DEPLOY_START_H
#define FLY_CLIENT_DEPLOY_START_H

#include "client/deploy/deploy_rollout.h"

enum { DEPLOY_START_MS = 60000 }; /* until a replica must be healthy, without --timeout */

/* The packed workload of `r->input` as this release, valid until anything else is packed. Sets the
 * labels too. Calls command_usage if it is invalid. */
struct fly_bytes deploy_pack(struct deploy_rollout *r, struct release *release);
/* Shows a refused launch with a hint that suits this command. The exit code. */
int deploy_fail(const struct command *command, struct failure *failure);
/* Starts `count` replicas. If one fails, or on an interrupt, all are removed again. The exit code.
 */
int deploy_start(struct deploy_rollout *r, struct release *release, size_t count);
/* Starts one replica, which stays even if it is slow to become healthy. */
void deploy_start_again(struct deploy_rollout *r, struct release *release);

#endif
