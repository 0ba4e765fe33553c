/*
 * filled - the places of a Compose service that secrets fill. The service stores their templates
 * (client/lib/input/template.h), so a new secret or a rollback fills them again without the files.
 *
 * The record is a JSON object in the variable ENV_SERVICE_RECORD. Every member is optional:
 *   environment       templates by variable name
 *   command, health   templates by the index of the argument
 *   filled            the variables that contain a secret now, and are therefore secrets
 *   secret_command    true: the command contains a secret
 *   files             the names that the content of mounted secrets and configs refers to
 *   later             other names whose references only a deploy can fill
 *   image             what identifies an image that the project builds
 *   from_image        " PATH LANG ": the variables that only the image sets, for plans
 *   ends              the first release in which the service was seen to run to completion
 */
#ifndef FLY_CLIENT_DEPLOY_KEPT_FILLED_H
#define FLY_CLIENT_DEPLOY_KEPT_FILLED_H

#include <jansson.h>

#include "client/workload/launch_options.h"

#define FILLED_FROM_IMAGE "from_image"

/* JSON values that these functions return last until the process ends. */

/* An empty object if the service has no record. */
json_t *filled_read(const struct variables *v);
void filled_write(struct variables *v, json_t *record);
/* Whether the variable is a secret only because a secret fills it. */
bool filled_has(const json_t *record, const char *name);
/* Maps the names of the secrets that a user has set to their values. */
json_t *filled_secrets(const struct variables *v);
/* As persistent_to_json, without the filled variables. */
json_t *filled_persistent(const struct variables *v);
/* Gives the filled variables their values without secrets. Call it before secrets change. */
void filled_clear(struct program *program);
/* Fills all places. Returns the names that they refer to, as `seen` of template_fill. An argument
 * with a secret becomes a sealed word (env_names.h). */
json_t *filled_apply(struct program *program);

#endif
