/* stack_deploy - `flyrpc deploy` for a Compose project. */
#ifndef FLY_CLIENT_DEPLOY_COMPOSE_STACK_DEPLOY_H
#define FLY_CLIENT_DEPLOY_COMPOSE_STACK_DEPLOY_H

#include "client/deploy/deploy_options.h"

/* Deploys d->plan.source, or prints the plan. Returns an exit code, or DEPLOY_OTHER_KIND if no
 * --file was given and the app is deployed with a command of its own. */
int stack_deploy(struct deploy *d);

#endif
