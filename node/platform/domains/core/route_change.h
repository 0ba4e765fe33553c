/*
 * route_change - what a user's request does to the routes of a domain. Pure.
 */
#ifndef FLY_NODE_DOMAINS_CORE_ROUTE_CHANGE_H
#define FLY_NODE_DOMAINS_CORE_ROUTE_CHANGE_H

#include "node/platform/domains/core/refusal.h"

/* The memory of a record's next routes. */
struct route_draft {
    /* With a password in the request, the caller sets these three. */
    char *user;
    uint8_t salt[ROUTE_SALT_SIZE];
    uint8_t password_hash[ROUTE_HASH_SIZE];

    Fly__V1__StoredRoute route;
    Fly__V1__StoredRoute *routes[ROUTES_MAX + 1];
    char path[ROUTE_PATH_MAX + 1];
    char redirect[ROUTE_REDIRECT_MAX + 1];
    char exempt_texts[ROUTE_EXEMPT_MAX][ROUTE_PATH_MAX + 1];
    char *exempt_paths[ROUTE_EXEMPT_MAX];
};

struct route_request {
    const struct domain_set *set;          /* resolved */
    const Fly__V1__ChangeDomainRequest *q; /* has passed route_change_check */
    const Fly__V1__App *app;
    const Fly__V1__DomainRecord *present; /* the app's claim that is in effect; NULL: none */
    struct route_draft *draft;
};

/* Checks the fields from `path` on. */
bool route_change_check(const Fly__V1__ChangeDomainRequest *q, struct domain_refusal *refusal);
/* Both set out->routes; `out` has its key already. */
/* Adds or replaces the request's path. */
bool route_change_add(const struct route_request *request, Fly__V1__DomainRecord *out,
                      bool *changed, struct domain_refusal *refusal);
/* Removes the request's path. `was_last`: no path remains, and `out` is unchanged. */
bool route_change_remove(const struct route_request *request, Fly__V1__DomainRecord *out,
                         bool *was_last, struct domain_refusal *refusal);

#endif
