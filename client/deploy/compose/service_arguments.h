/* service_arguments - passes a service's variables to the build arguments that have no value. */
#ifndef FLY_CLIENT_DEPLOY_COMPOSE_SERVICE_ARGUMENTS_H
#define FLY_CLIENT_DEPLOY_COMPOSE_SERVICE_ARGUMENTS_H

#include "client/deploy/compose/stack.h"
#include "client/deploy/prepare/deploy.h"

/* Completes the service's build.args with the variables from `flyrpc env set`, adds their names to
 * d->built, and reports the variables that the build lacks. `dockerfile` is the file's text, or
 * NULL. Returns an exit code, and has shown any failure. */
int service_arguments_take(struct stack_service *service, struct deploy *d, const char *dockerfile);
/* Once all services have their arguments: reports those that the live release had in addition. */
void service_arguments_say_dropped(const struct stack *stack, const struct deploy *d);

#endif
