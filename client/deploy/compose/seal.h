/*
 * seal - encrypts the secrets that a service mounts, before they join its uploaded files. The key
 * is one of the service's variables, which hosts store encrypted.
 */
#ifndef FLY_CLIENT_DEPLOY_COMPOSE_SEAL_H
#define FLY_CLIENT_DEPLOY_COMPOSE_SEAL_H

#include "client/deploy/compose/stack.h"

/* Replaces the contents of the service's secret sources, and sets ENV_SEALED_KEY. The same contents
 * give the same result, so an unchanged service does not restart. */
void seal_sources(struct stack_service *service);

#endif
