/*
 * domain_wait - follows a changed domain until it has its certificate and all edges serve it.
 */
#ifndef FLY_CLIENT_DOMAINS_DOMAIN_WAIT_H
#define FLY_CLIENT_DOMAINS_DOMAIN_WAIT_H

#include "client/cli/command.h"
#include "fly/v1/domains.pb-c.h"

/* Shows the progress, and then the domain or the failure. Unless `path` is NULL, it tests that
 * route (domain_visit.h). Returns the exit code. */
int domain_wait(struct command *command, const Fly__V1__Domain *changed, const char *path);

#endif
