/*
 * route_options - what a user's request does to TLS passthrough, a stripped prefix and exempt
 * paths. Pure.
 */
#ifndef FLY_NODE_DOMAINS_CORE_ROUTE_OPTIONS_H
#define FLY_NODE_DOMAINS_CORE_ROUTE_OPTIONS_H

#include "node/platform/domains/core/route_change.h"

/* Checks what needs no record. `path` is the request's, in canonical form. */
bool route_options_check(const Fly__V1__ChangeDomainRequest *q, const char *path,
                         struct domain_refusal *refusal);
/* Whether the domain passes TLS through after the request. */
bool route_options_pass_tls(const struct route_request *request, const char *name);
/* Refuses a route that cannot exist beside TLS passthrough. The draft has its path. */
bool route_options_check_tls(const struct route_request *request, const char *name,
                             struct domain_refusal *refusal);
/* Completes the draft's route, which has its target and its password. */
bool route_options_take(const struct route_request *request, const char *name, bool is_new,
                        struct domain_refusal *refusal);
bool route_options_equal(const Fly__V1__StoredRoute *a, const Fly__V1__StoredRoute *b);

#endif
