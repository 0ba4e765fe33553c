/* first_deploy - tells an app whose first deploy has failed from a mistyped name. */
#ifndef FLY_CLIENT_APPS_FIRST_DEPLOY_H
#define FLY_CLIENT_APPS_FIRST_DEPLOY_H

#include "client/apps/app_calls.h"

/* `app` has no release. A deploy that was refused has changed nothing in the cluster, so the mark
 * of its directory counts too (app_directory.h). */
bool first_deploy_was_tried(const struct command *command, const Fly__V1__App *app);
/* Says nothing unless the app has a preset. */
void first_deploy_say_awaited(const struct command *command, const Fly__V1__App *app);

#endif
