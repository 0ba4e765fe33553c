/* compose_translator - translates a Compose project into the processes of an app. */
#ifndef FLY_CLIENT_DEPLOY_COMPOSE_COMPOSE_TRANSLATOR_H
#define FLY_CLIENT_DEPLOY_COMPOSE_COMPOSE_TRANSLATOR_H

#include "client/deploy/prepare/deploy.h"

/* Names the app after the project, unless it has a name, and looks the app up. Call it before the
 * translator. Calls command_usage if the source is an image. */
void compose_name_app(struct deploy *d);
/* After that: whether the app is a program whose kept command the Compose file does not replace. */
bool compose_yields_to_command(const struct deploy *d);
/* Likewise: the project's configuration. NULL: `error` says why it cannot be read. */
const json_t *compose_named_project(struct fly_error *error);

extern const struct deploy_translator compose_translator;

#endif
