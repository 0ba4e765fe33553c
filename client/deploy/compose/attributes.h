/*
 * attributes - gives a service the owners and modes that its files had under Docker.
 *
 * A copy of a project, such as a clone, has no owners or modes that mean anything.
 */
#ifndef FLY_CLIENT_DEPLOY_COMPOSE_ATTRIBUTES_H
#define FLY_CLIENT_DEPLOY_COMPOSE_ATTRIBUTES_H

#include "client/deploy/compose/stack.h"

/* Adds the file of proto/model/seed_attributes.h to the part of a source that seeds a
 * volume. False: there is nothing to add. */
bool attributes_add(const struct stack *stack, struct stack_source *source);
/* Keeps a read-only file private if it is so at `path`. SSH and databases refuse other keys. */
void attributes_keep_private(const struct stack_service *service, const char *path,
                             Fly__V1__FileMount *file);

#endif
