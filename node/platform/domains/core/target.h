/*
 * target - the service and port to which a route leads in an app's releases. Pure.
 */
#ifndef FLY_NODE_DOMAINS_CORE_TARGET_H
#define FLY_NODE_DOMAINS_CORE_TARGET_H

#include "node/platform/domains/core/refusal.h"

/* Completes route->service and route->port, of which the user has given any or none. The result
 * borrows from the app, which exists. */
bool target_choose(const Fly__V1__App *app, Fly__V1__StoredRoute *route,
                   struct domain_refusal *refusal);
/* The same for the port that gets a domain's TLS connections. The result names both. */
bool target_choose_tls(const Fly__V1__App *app, Fly__V1__StoredRoute *route,
                       struct domain_refusal *refusal);

/* In these functions, `app` may be NULL or destroyed. */
/* Whether the route leads to the replicas and the port that the app's name leads to, also during a
 * rollout. */
bool target_is_address(const Fly__V1__App *app, const Fly__V1__StoredRoute *route);
/* The port of the app's process to which a route with this service and port leads; 0: none. */
uint16_t target_port(const Fly__V1__App *app, const Fly__V1__AppProcess *process,
                     const char *service, uint32_t port);
/* For a route that passes TLS through: the app's web port, if the same service has it in place of
 * port 80; otherwise 0. */
uint16_t target_http_port(const Fly__V1__App *app, const Fly__V1__StoredRoute *route);
/* The route's process in the release that serves; NULL: there is none. */
const Fly__V1__AppProcess *target_process(const Fly__V1__App *app,
                                          const Fly__V1__StoredRoute *route);
/* Whether the route leads nowhere in the release that serves. `out` then says why. */
bool target_is_missing(const Fly__V1__App *app, const Fly__V1__StoredRoute *route,
                       char out[static DOMAIN_TEXT_SIZE]);

/* What an app's passwords close, so that no visitor gets around them. Each includes the previous.
 */
enum target_guard {
    GUARD_NONE, /* it has no password, or its owner has made it public */
    GUARD_HOST_PORTS,
    GUARD_ADDRESS, /* its names and its stable port, which lead to a port with a password */
};
/* For one of the app's claims. */
enum target_guard target_guard_of(const Fly__V1__App *app, const Fly__V1__DomainRecord *r);

#endif
