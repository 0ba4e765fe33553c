/*
 * deploy_smoke - the smoke test of a release that replaces another one: its replicas must keep
 * running, and must not answer GET / with 5xx where the previous release did not.
 */
#ifndef FLY_CLIENT_DEPLOY_SMOKE_H
#define FLY_CLIENT_DEPLOY_SMOKE_H

#include "client/deploy/deploy_rollout.h"

/* Records how the previous release answers. Needed only if it stops before the new one starts. */
void deploy_smoke_baseline(struct deploy_rollout *r);
/* Tests new replicas that have just become healthy. The exit code; a failure was shown. */
int deploy_smoke_test(struct deploy_rollout *r, const struct rollout_copy *replicas, size_t count);

#endif
