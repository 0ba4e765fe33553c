/* missing_server - advice for a new app that expects a database on its own machine. */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_MISSING_SERVER_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_MISSING_SERVER_H

#include "client/deploy/deploy_target.h"
#include "client/deploy/rollout/log_signs.h"

/* After an app's first release, warns if a replica's log shows a refused connection to the port of
 * a database on localhost. */
void missing_server_warn(const struct deploy_target *t, const Fly__V1__AppStatus *now);
/* The same for a first release that has failed. */
void missing_server_explain(const struct deploy_target *t, const struct log_signs *signs);

#endif
