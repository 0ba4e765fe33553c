#include "node/platform/domains/core/route.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/fnv.h"

#define ALPHANUMERIC "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

static bool consists_of(const char *text, const char *allowed)
{
    return text[strspn(text, allowed)] == '\0';
}

const char *route_path_parse(const char *text, char out[static ROUTE_PATH_MAX + 1])
{
    size_t size = strlen(text);

    memcpy(out, "/", 2);
    if (size == 0 || strcmp(text, "/") == 0) {
        return NULL;
    }
    size -= text[size - 1] == '/';
    if (size > ROUTE_PATH_MAX) {
        return "a path is limited to 127 characters";
    }
    if (text[0] != '/' || !consists_of(text, ALPHANUMERIC "-._~/")) {
        return "a path begins with a slash, and consists of letters, digits and -._~/";
    }
    for (const char *at = text; at < text + size; at += 1 + strcspn(at + 1, "/")) {
        const size_t length = strcspn(at + 1, "/");
        if (length <= 2 && strspn(at + 1, ".") == length) {
            return "a segment of a path must not be empty, . or ..";
        }
    }
    memcpy(out, text, size);
    out[size] = '\0';
    return route_path_depth(out) > ROUTE_DEPTH_MAX ? "a path is limited to 4 segments" : NULL;
}

const char *route_redirect_parse(const char *text, char out[static ROUTE_REDIRECT_MAX + 1])
{
    const char *scheme_end = strstr(text, "://");
    const char *host = scheme_end != NULL ? scheme_end + 3 : text;
    const size_t host_size = strspn(host, ALPHANUMERIC "-.");
    const char *rest = host + host_size;

    if (snprintf(out, ROUTE_REDIRECT_MAX + 1, "%s%s", scheme_end != NULL ? "" : "https://", text) >
        ROUTE_REDIRECT_MAX) {
        return "a URL is limited to 511 characters";
    }
    if (rest[0] == ':' && strspn(rest + 1, "0123456789") > 0) {
        rest += 1 + strspn(rest + 1, "0123456789");
    }
    if ((strncmp(out, "https://", 8) != 0 && strncmp(out, "http://", 7) != 0) || host_size == 0 ||
        (rest[0] != '\0' && rest[0] != '/')) {
        return "give a host name or a URL, such as https://example.org/new";
    }
    return consists_of(rest, ALPHANUMERIC "-._~/%@+")
               ? NULL
               : "the URL's path consists of letters, digits and -._~/%@+, without a query";
}

bool route_name_valid(const char *text)
{
    return strlen(text) <= ROUTE_NAME_MAX && consists_of(text, ALPHANUMERIC "-._@");
}

static bool is_canonical(const char *path)
{
    char parsed[ROUTE_PATH_MAX + 1];

    return route_path_parse(path, parsed) == NULL && strcmp(parsed, path) == 0;
}

static bool options_valid(const Fly__V1__StoredRoute *route)
{
    const char *prefix = route->stripped_prefix;

    if (prefix[0] != '\0' && (!is_canonical(prefix) || route_path_depth(prefix) == 0 ||
                              !route_path_covers(prefix, route->path))) {
        return false;
    }
    for (size_t i = 0; i < route->n_exempt_paths; i++) {
        if (!is_canonical(route->exempt_paths[i]) ||
            !route_path_is_above(route->path, route->exempt_paths[i])) {
            return false;
        }
    }
    return route->n_exempt_paths <= (route_has_password(route) ? ROUTE_EXEMPT_MAX : 0);
}

static bool route_valid(const Fly__V1__StoredRoute *route)
{
    char text[ROUTE_REDIRECT_MAX + 1];
    const bool protected = route_has_password(route);

    if (!is_canonical(route->path) || !options_valid(route)) {
        return false;
    }
    if (route->redirect[0] != '\0' && (route_redirect_parse(route->redirect, text) != NULL ||
                                       strcmp(text, route->redirect) != 0)) {
        return false;
    }
    return route_name_valid(route->service) && route_name_valid(route->user) &&
           route->port <= UINT16_MAX && route->salt.len == (protected ? ROUTE_SALT_SIZE : 0) &&
           route->password_hash.len == (protected ? ROUTE_HASH_SIZE : 0);
}

bool routes_valid(const Fly__V1__DomainRecord *r)
{
    bool valid = r->n_routes <= ROUTES_MAX;

    for (size_t i = 0; valid && i < r->n_routes; i++) {
        valid = route_valid(r->routes[i]) &&
                (i == 0 || route_path_compare(r->routes[i - 1]->path, r->routes[i]->path) < 0);
    }
    return valid;
}

static int lower(char c)
{
    return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c;
}

static size_t common_size(const char *a, const char *b)
{
    size_t size = 0;

    while (a[size] != '\0' && lower(a[size]) == lower(b[size])) {
        size++;
    }
    return size;
}

int route_path_compare(const char *a, const char *b)
{
    const size_t size = common_size(a, b);

    return lower(a[size]) - lower(b[size]);
}

bool route_path_covers(const char *prefix, const char *path)
{
    const size_t size = common_size(prefix, path);

    return strcmp(prefix, "/") == 0 ||
           (prefix[size] == '\0' && (path[size] == '\0' || path[size] == '/'));
}

bool route_path_is_above(const char *prefix, const char *path)
{
    return route_path_covers(prefix, path) && route_path_compare(prefix, path) != 0;
}

unsigned route_path_depth(const char *path)
{
    unsigned depth = 0;

    for (const char *at = path; *at != '\0'; at++) {
        depth += at[0] == '/' && at[1] != '\0';
    }
    return depth;
}

size_t route_count(const Fly__V1__DomainRecord *r)
{
    return r->removed_ms != 0 ? 0 : r->n_routes > 0 ? r->n_routes : 1;
}

const Fly__V1__StoredRoute *route_at(const Fly__V1__DomainRecord *r, size_t index)
{
    static const Fly__V1__StoredRoute root = {
        .base = PROTOBUF_C_MESSAGE_INIT(&fly__v1__stored_route__descriptor),
        .path = "/",
        .service = "",
        .redirect = "",
        .user = "",
        .stripped_prefix = ""};

    return r->n_routes > 0 ? r->routes[index] : &root;
}

const Fly__V1__StoredRoute *route_match(const Fly__V1__DomainRecord *r, const char *path)
{
    for (size_t i = route_count(r); i > 0; i--) { /* a path sorts after those that cover it */
        if (route_path_covers(route_at(r, i - 1)->path, path)) {
            return route_at(r, i - 1);
        }
    }
    return NULL;
}

const Fly__V1__StoredRoute *route_find(const Fly__V1__DomainRecord *r, const char *path)
{
    const Fly__V1__StoredRoute *route = route_match(r, path);

    return route != NULL && route_path_compare(route->path, path) == 0 ? route : NULL;
}

bool route_is_default(const Fly__V1__StoredRoute *route)
{
    return route->service[0] == '\0' && route->redirect[0] == '\0';
}

bool route_has_password(const Fly__V1__StoredRoute *route)
{
    return route->user[0] != '\0';
}

bool route_protects(const Fly__V1__StoredRoute *route, const char *path)
{
    for (size_t i = 0; i < route->n_exempt_paths; i++) {
        if (route_path_covers(route->exempt_paths[i], path)) {
            return false;
        }
    }
    return route_has_password(route);
}

const char *route_inner_path(const Fly__V1__StoredRoute *route, const char *path)
{
    const char *rest = path + strlen(route->stripped_prefix);

    return rest[0] != '\0' ? rest : "/";
}

static uint64_t digest_bytes(uint64_t digest, const uint8_t *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        digest = fly_fnv64_byte(digest, bytes[i]) | 1;
    }
    return digest;
}

/* Each password has its own random salt, which also reveals nothing about the password. */
uint64_t routes_password_digest(const Fly__V1__DomainRecord *r)
{
    uint64_t digest = 0;

    for (size_t i = 0; i < r->n_routes; i++) {
        const Fly__V1__StoredRoute *route = r->routes[i];
        digest = digest_bytes(digest, route->salt.data, route->salt.len);
        for (size_t k = 0; k < route->n_exempt_paths; k++) {
            const char *path = route->exempt_paths[k];
            digest = digest_bytes(digest, (const uint8_t *)path, strlen(path) + 1);
        }
    }
    return r->removed_ms != 0 ? r->last_passwords : digest;
}
