/* set_service - keeps `apps set --publish` from opening a port of the wrong Compose service. */
#ifndef FLY_CLIENT_COMMAND_APPS_SET_SERVICE_H
#define FLY_CLIENT_COMMAND_APPS_SET_SERVICE_H

#include "client/deploy/deploy_target.h"
#include "proto/model/ports/published.h"

/* The first service that declares the port, or whose image is a database with this usual port.
 * NULL: there is none. Pure. */
const struct deploy_process *set_service_with_port(const struct deploy_process *services,
                                                   size_t count, uint32_t port);
/* For a command line that names no service, after deploy_target_load. Calls command_usage if only
 * another service is known to have a port, and warns if none is. False: the user has declined. */
bool set_service_confirm_main(const struct deploy_target *t, const struct published *ports);

#endif
