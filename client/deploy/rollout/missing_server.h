/* missing_server - finds a new app that answers, but expects a database on its own machine. */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_MISSING_SERVER_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_MISSING_SERVER_H

#include "client/deploy/deploy_target.h"

/* After an app's first release, warns if a replica's log shows a refused connection to the port of
 * a database on localhost. */
void missing_server_warn(const struct deploy_target *t, const Fly__V1__AppStatus *now);

#endif
