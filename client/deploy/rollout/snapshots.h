/*
 * snapshots - decides which volumes get a snapshot before their image changes.
 *
 * The decision depends on the size of the data while the old replicas still run, so a plan can show
 * it. The cluster finds out which images change (node/platform/apps/core/snapshots.h).
 */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_SNAPSHOTS_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_SNAPSHOTS_H

#include "client/deploy/deploy_target.h"

/* Writes the decision into the rollout, and warns of an upgrade that gets no snapshot. */
void deploy_snapshots_decide(const struct deploy_target *t, Fly__V1__AppRollout *rollout);
/* For a plan: an array with the decision for each live process that writes to volumes. Each object
 * has "process", "volumes", "bytes", "snapshot" and "text". The caller owns the array. */
json_t *deploy_snapshots_describe(const struct deploy_target *t);

#endif
