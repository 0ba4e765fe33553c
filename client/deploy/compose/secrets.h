/* secrets - gives the services of a project their secrets, and fills ${NAME} with them. */
#ifndef FLY_CLIENT_DEPLOY_COMPOSE_SECRETS_H
#define FLY_CLIENT_DEPLOY_COMPOSE_SECRETS_H

#include "client/deploy/compose/stack.h"
#include "client/deploy/prepare/deploy.h"

/* Reads the secrets of d->target, and sets stack->secret_names. Returns an exit code, and has shown
 * any failure. */
int secrets_read(struct stack *stack, struct deploy *d);
/* After each translation: chooses each service's secrets, fills the content of its mounted secrets
 * and configs, and adds findings. */
void secrets_choose(struct stack *stack, const struct deploy *d);
/* Gives the services their variables, and fills their settings. */
void secrets_give(const struct stack *stack, struct deploy *d);
/* For a plan: makes the project show a placeholder wherever a secret applies. */
void secrets_mask(struct stack *stack);

#endif
