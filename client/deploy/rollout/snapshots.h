/*
 * snapshots - tells a plan which volumes get a snapshot before their image changes. The cluster
 * finds out which images change (node/platform/apps/core/snapshots.h).
 */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_SNAPSHOTS_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_SNAPSHOTS_H

#include "client/deploy/deploy_target.h"

/* An array with an object for each live process that writes to volumes. Each has "process",
 * "volumes", "bytes", "snapshot" and "text". The caller owns the array. */
json_t *deploy_snapshots_describe(const struct deploy_target *t);

#endif
