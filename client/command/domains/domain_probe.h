/*
 * domain_probe - tests the port of a new route, which no health check covers.
 */
#ifndef FLY_CLIENT_DOMAINS_DOMAIN_PROBE_H
#define FLY_CLIENT_DOMAINS_DOMAIN_PROBE_H

#include "client/cli/command.h"
#include "fly/v1/domains.pb-c.h"

/* Warns if a running replica refuses a connection to the port of the route at `path`. It connects
 * as `flyrpc proxy` does, so it learns nothing with a token that lacks the scope exec. */
void domain_probe_route(struct command *command, const Fly__V1__Domain *d, const char *path);

#endif
