/*
 * preset - the variables, secrets and links that an app gets before its first good release.
 *
 * Hosts store them like a release that never runs, and App.preset names it. deploy_target reads it
 * as `previous`, so the next deploy keeps them by the usual rules.
 */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_PRESET_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_PRESET_H

#include "client/deploy/deploy_target.h"

/* Makes the target's only process the app's preset. Returns like deploy_rollout_run. */
int preset_store(struct deploy_target *t);
/* Prints the result of a change that made no release. */
void preset_report(const struct deploy_target *t);
/* If the command has failed before a new app's first rollout, notes that in the app's record. */
void preset_record_failure(struct deploy_target *t, int code);

#endif
