/* subdirectory - moves a deploy into the directory of the source that holds the app. */
#ifndef FLY_CLIENT_DEPLOY_DRIVER_SUBDIRECTORY_H
#define FLY_CLIENT_DEPLOY_DRIVER_SUBDIRECTORY_H

#include "client/deploy/prepare/deploy.h"

/* Once the source is open: follows --subdirectory, the value that the app keeps, or flylight.toml,
 * and reads d->choices there. May call command_usage. */
void subdirectory_enter(struct deploy *d);
/* Once the app is read: calls command_usage if another directory would replace it by accident. */
void subdirectory_check(const struct deploy *d);

#endif
