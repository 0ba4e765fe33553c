/*
 * deploy_keep - stores a release on two hosts, so that the app and its secrets survive the loss of
 * one.
 */
#ifndef FLY_CLIENT_DEPLOY_KEEP_H
#define FLY_CLIENT_DEPLOY_KEEP_H

#include "client/deploy/deploy_check.h"

/* Before the release starts. `host` counts as one of the two if its slice is not 0. Refuses if the
 * cluster has a second host that does not store the release. The exit code. */
int deploy_keep_first(struct deploy_rollout *r, struct release *release,
                      const struct deploy_host *host);
/* After it has started. Only warns. */
void deploy_keep(struct deploy_rollout *r, struct release *release);

#endif
