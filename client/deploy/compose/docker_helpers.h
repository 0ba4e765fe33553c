/* docker_helpers - recognises services that only look after Docker, such as Watchtower. */
#ifndef FLY_CLIENT_DEPLOY_COMPOSE_DOCKER_HELPERS_H
#define FLY_CLIENT_DEPLOY_COMPOSE_DOCKER_HELPERS_H

#include "client/deploy/compose/stack.h"

/* Adds a finding that says how to leave each of them out. Call it after mount_list_all. */
void docker_helpers_advise(const struct stack *stack);

#endif
