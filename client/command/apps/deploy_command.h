/* deploy_command - `flyrpc deploy`, from a command line or from a node's order. */
#ifndef FLY_CLIENT_COMMAND_APPS_DEPLOY_COMMAND_H
#define FLY_CLIENT_COMMAND_APPS_DEPLOY_COMMAND_H

#include "fly/v1/deploys.pb-c.h"

/* Carries out a DEPLOY or a PLAN, and prints the result as JSON. Returns the exit code. */
int deploy_order_main(const Fly__V1__StartDeployRequest *order);

#endif
