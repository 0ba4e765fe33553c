/*
 * upgrade_trial - the checks before a major upgrade stops the old server.
 *
 * They only spare the user an outage, because a failed upgrade loses nothing. A check that cannot
 * run therefore warns. Functions return an exit code, and have shown any refusal.
 */
#ifndef FLY_CLIENT_COMMAND_DATABASE_UPGRADE_TRIAL_H
#define FLY_CLIENT_COMMAND_DATABASE_UPGRADE_TRIAL_H

#include "client/command/database/upgrade_volumes.h"

/* Checks the host's free space, and restores the schema in a temporary VM. `next` is the release
 * that will copy the data. */
int upgrade_trial_run(const struct database *d, const struct upgrade_plan *plan,
                      const struct deploy_target *next);

#endif
