/*
 * route - the paths of a domain's record, and the text that they may contain. Pure.
 *
 * A valid path, redirect or user has no space, quote, comma or control character. It is therefore
 * safe in HAProxy's map and commands.
 */
#ifndef FLY_NODE_DOMAINS_CORE_ROUTE_H
#define FLY_NODE_DOMAINS_CORE_ROUTE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fly/v1/domain_nodes.pb-c.h"

enum {
    ROUTES_MAX = 32, /* in one record */
    ROUTES_OF_OWNER_MAX = 256,
    ROUTE_DEPTH_MAX = 4,
    ROUTE_EXEMPT_MAX = 8,
    ROUTE_PATH_MAX = 127,
    ROUTE_REDIRECT_MAX = 511,
    ROUTE_NAME_MAX = 63, /* of a service or a user */
    ROUTE_PASSWORD_MIN = 8,
    ROUTE_PASSWORD_MAX = 256,
    ROUTE_SALT_SIZE = 16,
    ROUTE_HASH_SIZE = 32,
};

/* These two return NULL, or why the text is invalid. */
/* Drops a trailing slash. An empty text is "/". */
const char *route_path_parse(const char *text, char out[static ROUTE_PATH_MAX + 1]);
/* A text without a scheme gets "https://". */
const char *route_redirect_parse(const char *text, char out[static ROUTE_REDIRECT_MAX + 1]);
/* For a service or a user. An empty text is valid. */
bool route_name_valid(const char *text);
/* Whether the routes of a record from a file or another node are within the limits. */
bool routes_valid(const Fly__V1__DomainRecord *r);

/* Compares paths without regard to case, as many servers do. */
int route_path_compare(const char *a, const char *b);
/* Whether `path` is `prefix`, or lies below it by whole segments. */
bool route_path_covers(const char *prefix, const char *path);
/* The same, but false if the two are equal. */
bool route_path_is_above(const char *prefix, const char *path);
/* The number of segments. */
unsigned route_path_depth(const char *path);

/* A record that stores no route has one: "/" leads to the app's address. A tombstone has none. */
size_t route_count(const Fly__V1__DomainRecord *r);
const Fly__V1__StoredRoute *route_at(const Fly__V1__DomainRecord *r, size_t index);
/* NULL: the record has no route with this path. */
const Fly__V1__StoredRoute *route_find(const Fly__V1__DomainRecord *r, const char *path);
/* The route with the longest path that covers `path`; NULL: there is none. */
const Fly__V1__StoredRoute *route_match(const Fly__V1__DomainRecord *r, const char *path);

/* Whether it leads to the app's address, wherever a deploy puts that. */
bool route_is_default(const Fly__V1__StoredRoute *route);
bool route_has_password(const Fly__V1__StoredRoute *route);
/* Whether the route has a password that `path`, which the route covers, needs. */
bool route_protects(const Fly__V1__StoredRoute *route, const char *path);
/* What the program gets for `path`, which the route covers. It may borrow from `path`. */
const char *route_inner_path(const Fly__V1__StoredRoute *route, const char *path);
/* Identifies the record's passwords, their paths and their exemptions; 0: it has none. For a
 * tombstone, those that it had. */
uint64_t routes_password_digest(const Fly__V1__DomainRecord *r);

#endif
