/*
 * packages - installs an app's packages and builds the app, once for all replicas.
 *
 * A temporary VM runs the app's steps on a host like those of the app. The release is the directory
 * that they leave, or a static site's output directory.
 */
#ifndef FLY_CLIENT_DEPLOY_PROGRAM_PACKAGES_H
#define FLY_CLIENT_DEPLOY_PROGRAM_PACKAGES_H

#include "client/deploy/plan/deploy_plan.h"

/* Whether this can be done: the app has steps, and the token has the scope exec. Calls
 * command_usage for a site that cannot be built. */
bool deploy_packages_may(const struct deploy_plan *plan, const struct command *command);
/* Makes the plan's program one that has them. EXIT_DONE, or a failure was shown. *installs: they
 * are too many to go along, and each copy installs them itself. */
int deploy_packages(struct deploy_plan *plan, struct command *command, bool *installs);

#endif
