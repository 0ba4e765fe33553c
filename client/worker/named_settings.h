/* named_settings - which settings a request to an edge may give in StartDeployRequest.options. */
#ifndef FLY_CLIENT_WORKER_NAMED_SETTINGS_H
#define FLY_CLIENT_WORKER_NAMED_SETTINGS_H

#include "client/lib/app_settings.h"
#include "fly/v1/deploys.pb-c.h"

/* The option's row. Calls command_usage if the request cannot have the option. */
const struct app_setting *worker_named_setting(const Fly__V1__StartDeployRequest *request,
                                               const Fly__V1__DeployOption *option);

#endif
