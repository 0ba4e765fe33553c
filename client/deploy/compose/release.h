/* release - makes the translated services the wanted release, with what the app keeps. */
#ifndef FLY_CLIENT_DEPLOY_COMPOSE_RELEASE_H
#define FLY_CLIENT_DEPLOY_COMPOSE_RELEASE_H

#include "client/deploy/compose/stack.h"
#include "client/deploy/prepare/deploy.h"

/* Gives each service the count and size that it has now, unless the file states them. `earlier`
 * is the previous release's selection (project.h), or NULL. Returns an exit code. */
int release_keep_sizes(struct stack *stack, const struct deploy_target *t, const json_t *earlier);
/* Fills d->target from the packed services, and records the selection. Returns an exit code, and
 * has shown any failure. */
int release_make(const struct stack *stack, struct deploy *d, const json_t *selection);
/* Gives every service the app's links, as --link and --unlink change them. `kept` may be NULL. */
void release_keep_links(struct stack *stack, struct deploy *d, json_t *kept);

#endif
