/* failure - explains why a rollout fails, and what it leaves behind. */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_FAILURE_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_FAILURE_H

#include "client/deploy/deploy_target.h"

void deploy_failure_put_log(struct command *command, const char *vm);
/* Shows the cause with the end of a replica's log, and returns the exit code. */
int deploy_failure_report(struct deploy_target *t, const Fly__V1__AppEvent *failed,
                          bool command_output_shown);
/* `command_unfinished`: the release command was seen to start, but not to end. */
void deploy_failure_warn(const struct deploy_target *t, const Fly__V1__AppEvent *failed,
                         bool command_unfinished);
/* Tells the cluster that the failure has been shown, so that it sends no alert. */
void deploy_failure_confirm(const struct deploy_target *t, const Fly__V1__AppEvent *failed);
/* Call it during a rollout. A service that keeps crashing may fail the rollout only at its timeout,
 * so this shows the service's log early, once. */
void deploy_failure_say_crashes(const struct deploy_target *t, const Fly__V1__AppStatus *now);
/* Names the volumes of a failed first release that exist. */
void deploy_failure_say_volumes(const struct deploy_target *t);

#endif
