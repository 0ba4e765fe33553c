/*
 * domain_visit - requests a new route once through the edge's proxy, as a visitor would.
 */
#ifndef FLY_CLIENT_DOMAINS_DOMAIN_VISIT_H
#define FLY_CLIENT_DOMAINS_DOMAIN_VISIT_H

#include "client/cli/command.h"
#include "fly/v1/domains.pb-c.h"

/* Warns if the route at `path` redirects to itself, or does not find its first page. The request
 * goes to the session's edge, whatever the name resolves to, and carries no password. */
void domain_visit(const struct command *command, const Fly__V1__Domain *d, const char *path);

#endif
