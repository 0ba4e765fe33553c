/*
 * registry - passes the user's package registry settings to a build.
 *
 * The settings become environment variables of the temporary VM only, so no release contains them.
 */
#ifndef FLY_CLIENT_DEPLOY_BUILDER_REGISTRY_H
#define FLY_CLIENT_DEPLOY_BUILDER_REGISTRY_H

#include "client/source/detect/app.h"
#include "client/workload/variables.h"

/* Shell commands that write the configuration files in the VM's home directory. */
#define REGISTRY_SCRIPT                                                                            \
    "printf %s \"$FLYLIGHT_NPMRC\" >/data/.npmrc; mkdir -p /data/.config/pip; "                    \
    "printf %s \"$FLYLIGHT_PIP_CONF\" >/data/.config/pip/pip.conf; "                               \
    "unset FLYLIGHT_NPMRC FLYLIGHT_PIP_CONF; "

/* Adds the settings of the tools that the app uses. The app's own variables take precedence. */
void registry_add(struct variables *variables, const struct app *app);

#endif
