/* app_image - builds the Dockerfile of an app that is not a Compose project. */
#ifndef FLY_CLIENT_DEPLOY_PLAN_APP_IMAGE_H
#define FLY_CLIENT_DEPLOY_PLAN_APP_IMAGE_H

#include "client/deploy/plan/deploy_plan.h"

/* Returns the image's file, which exists until the process ends. Calls command_usage if the build
 * fails. */
const char *app_image_build(const struct deploy_plan *plan, struct command *command);
/* Sets plan->source.builder, if the app has a Dockerfile. */
void app_image_plan(struct deploy_plan *plan, struct command *command);

#endif
