/*
 * project - finds and reads the Compose files of a deploy.
 *
 * A selection is an object with the arrays "file", "env-file" and "profile", each of which may be
 * absent. Releases record it. Its paths are relative to the source, or absolute if outside it.
 */
#ifndef FLY_CLIENT_DEPLOY_COMPOSE_PROJECT_H
#define FLY_CLIENT_DEPLOY_COMPOSE_PROJECT_H

#include "client/deploy/compose/stack.h"
#include "client/deploy/prepare/deploy.h"

/* Without a source on the command line, the first --file's directory is the source. */
void project_default_source(struct deploy *d);
/* The selection of the command line, which the caller frees. May call command_usage. */
json_t *project_select(const struct deploy *d);
/* Reads stack->project and sets the inputs that depend on the source. `name` may be NULL. */
enum fly_status project_read(struct stack *stack, const struct deploy *d, const json_t *selection,
                             const char *name, struct fly_error *error);
/* The app's name for the project that was read; "": it has none of its own. */
const char *project_app_name(const struct stack *stack);

#endif
