/* driver - runs the stages of a deploy (prepare/deploy.h) for every kind of app. */
#ifndef FLY_CLIENT_DEPLOY_DRIVER_DRIVER_H
#define FLY_CLIENT_DEPLOY_DRIVER_DRIVER_H

#include "client/cli/command.h"
#include "client/deploy/request/request.h"

/* Deploys, or prints the plan. Call it once in a process. Returns an exit code, and has shown any
 * failure. Calls command_usage for a fault in the request or in the source. */
int deploy_run(struct command *command, const struct deploy_request *request);

#endif
