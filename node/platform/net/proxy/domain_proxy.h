/*
 * domain_proxy - what HAProxy needs for the domains of apps: their routes and certificates, the
 * HTTPS listener, answers to HTTP-01 challenges, and the rules for a trusted proxy in front. It
 * also keeps the map of sticky sessions (sticky.h) up to date.
 *
 * The loop hands over the routes, and HAProxy's thread applies them (domain_proxy_hooks.h). Routes
 * and certificates change through the runtime socket. HAProxy reloads only when it must open or
 * close the HTTPS port, for the first and the last domain or TLS passthrough, and for the first
 * sticky app. Shell.
 */
#ifndef FLY_NODE_NET_PROXY_DOMAIN_PROXY_H
#define FLY_NODE_NET_PROXY_DOMAIN_PROXY_H

#include "node/config/config.h"
#include "node/platform/domains/core/name.h"
#include "node/platform/domains/core/record.h"
#include "node/platform/net/proxy/targets.h"
#include "proto/model/placement.h"

/* In the proxy's directory. The node listens there for the connections of TLS passthrough. */
#define DOMAIN_PASSTHROUGH_SOCKET "passthrough.sock"

struct domain_proxy;

struct domain_path {
    char path[ROUTE_PATH_MAX + 1];
    char backend[FLY_NAME_SIZE]; /* the app's name, or a proxy_target's; "": it redirects */
    char redirect[ROUTE_REDIRECT_MAX + 1];
    size_t prefix_size; /* the program gets no such bytes of the path */
    /* Not "": the entry stands for this path below the route, which needs no password. */
    char exempt[ROUTE_PATH_MAX + 1];
    bool has_password;
    uint8_t salt[ROUTE_SALT_SIZE];
    uint8_t password_hash[ROUTE_HASH_SIZE];
};

/* One app's claim. The claims to one name agree on its certificate. */
struct domain_route {
    char name[DOMAIN_NAME_SIZE];
    char app[FLY_NAME_SIZE];
    char owner[FLY_SUBJECT_SIZE];
    char thumbprint[DOMAIN_THUMBPRINT_SIZE]; /* "": challenges go to the app */
    bool wants_https;
    int64_t claimed_ms;   /* an app's oldest domain is its address */
    uint64_t id;          /* for domain_proxy_serves */
    uint64_t certificate; /* identifies `pem`; 0: there is none */
    char *pem;
    bool dashboard;
    bool guards_name;          /* a password closes the app's own names */
    struct domain_path *paths; /* none: "/" leads to the app's name */
    size_t path_count;
    /* With TLS passthrough, which has no paths: */
    char tls_target[FLY_NAME_SIZE]; /* one of domain_proxy_tls_targets; otherwise "" */
    bool passes_http;               /* plain HTTP leads to the app's name, and is not redirected */
};

/* All of it is from malloc. */
struct domain_routes {
    uint64_t version;            /* grows */
    struct domain_route *routes; /* ordered by name */
    size_t count;
    char (*nodes)[FLY_NAME_SIZE]; /* first labels that no wildcard matches */
    size_t node_count;
};

/* Takes `routes` over. */
void domain_proxy_want(struct domain_proxy *d, struct domain_routes *routes);
/* The targets that the routes name. NULL if `d` is NULL. */
struct proxy_targets *domain_proxy_targets(struct domain_proxy *d);
/* The targets of TLS passthrough, which have no backend. NULL if `d` is NULL. */
struct proxy_targets *domain_proxy_tls_targets(struct domain_proxy *d);
/* Whether HAProxy has this version of the routes, or is in a state in which it will not soon. */
bool domain_proxy_has_settled(struct domain_proxy *d, uint64_t version);
/* Whether HAProxy serves the route, with its certificate if it has one. */
bool domain_proxy_serves(struct domain_proxy *d, uint64_t id);
/* The domains in which this edge serves all apps. */
const struct config_names *domain_proxy_names(const struct domain_proxy *d);

struct domain_proxy_status {
    bool shared;         /* the HAProxy of another node on this machine has the ports */
    uint16_t http_port;  /* 0: HAProxy does not run */
    uint16_t https_port; /* 0: none */
    char problem[256];
};
struct domain_proxy_status domain_proxy_status(struct domain_proxy *d);
/* The address of a domain at an edge with this status. */
void domain_proxy_format_url(const struct domain_proxy_status *status, const char *name, bool https,
                             char *out, size_t max);
/* The address of the app's preferred domain. False: it has none that is ready. `d` may be NULL. */
bool domain_proxy_url(struct domain_proxy *d, const char *app, const char *owner, char *out,
                      size_t max);
/* Calls `each` with the served domains whose "/" leads to the app's address. `d` may be NULL. */
void domain_proxy_each(struct domain_proxy *d, const char *app, const char *owner,
                       void (*each)(void *user, const char *domain), void *user);

#endif
