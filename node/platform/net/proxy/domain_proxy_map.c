/*
 * domain_proxy_map - the map that leads from a host name and a path to a backend.
 *
 * A domain's line is `KEY BACKEND:SCHEME:THUMBPRINT`. The key is a host name, `ZONE/ANY` for a
 * wildcard, `LABEL/NODE` for a first label that no wildcard matches, or `APP/GUARD` for an app
 * whose own names a password closes.
 *
 * A domain with routes has the backend `nobody`, and two more fields: its name, and "paths" if it
 * has a route below "/". Each route then has this value under two keys:
 *
 *   PATH:BACKEND:DEPTH:TLS:SALT:HASH:EXEMPT:PREFIX:PREFIX-DEPTH:REDIRECT
 *
 * For example.org/a/B, the strict key is `B/a/Sexample.org`, and the loose key is
 * `b/a/Lexample.org`. An exempt path has keys of its own, with its route's value but no password.
 *
 * A domain with TLS passthrough leaves those two fields empty, and has its target in a sixth.
 *
 * txn.host is in lower case, so a visitor cannot send any of the keys with a capital letter.
 */
#include <ctype.h>
#include <sodium.h>
#include <string.h>

#include "node/platform/net/proxy/domain_proxy_parts.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

/* The backend that has the app's replicas and no others; -1: none. Another user may have the name
 * while the app has no replica. */
static int64_t find_backend(const struct plan *plan, const char *name, const char *owner)
{
    uint32_t count = 0;
    const struct plan_entry *entries = plan_entries(plan, &count);
    uint32_t low = 0;
    int64_t backend = -1;

    for (uint32_t high = count; low < high;) {
        const uint32_t middle = (low + high) / 2;
        if (strcmp(entries[middle].copy.name, name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    for (uint32_t i = low; i < count && strcmp(entries[i].copy.name, name) == 0; i++) {
        const struct plan_entry *e = &entries[i];
        const bool own = strcmp(e->copy.subject, owner) == 0;
        if (!own && (e->wanted || e->told == PLAN_SERVES)) {
            return -1;
        }
        backend = own && e->wanted && plan->backends[e->backend].mapped ? e->backend : backend;
    }
    return backend;
}

static void put_backend(FILE *out, const struct plan *plan, const char *name, const char *owner)
{
    const int64_t backend = name[0] != '\0' ? find_backend(plan, name, owner) : -1;

    if (backend >= 0) {
        (void)fprintf(out, "b%u", (unsigned)backend);
    } else {
        (void)fputs("nobody", out);
    }
}

static void put_key(FILE *out, const char *name, const char *path, bool loose)
{
    for (size_t end = strlen(path); end > 1;) {
        const size_t slash = (size_t)((const char *)memrchr(path, '/', end) - path);
        for (size_t i = slash + 1; i < end; i++) {
            (void)fputc(loose ? tolower((unsigned char)path[i]) : path[i], out);
        }
        (void)fputc('/', out);
        end = slash;
    }
    (void)fprintf(out, "%c%s ", loose ? 'L' : 'S', name);
}

static void put_path(FILE *out, const struct plan *plan, const struct domain_route *route,
                     const struct domain_path *path)
{
    char salt[sodium_base64_ENCODED_LEN(ROUTE_SALT_SIZE, sodium_base64_VARIANT_ORIGINAL)] = "";
    char hash[2 * ROUTE_HASH_SIZE + 1] = "";
    const bool needs_tls = route->wants_https && (path->has_password || route->dashboard);
    const bool is_exempt = path->exempt[0] != '\0';
    const char *key = is_exempt ? path->exempt : path->path;
    char prefix[ROUTE_PATH_MAX + 1];

    (void)snprintf(prefix, sizeof prefix, "%.*s", (int)path->prefix_size, key);
    if (path->has_password && !is_exempt) {
        (void)sodium_bin2base64(salt, sizeof salt, path->salt, sizeof path->salt,
                                sodium_base64_VARIANT_ORIGINAL);
        (void)sodium_bin2hex(hash, sizeof hash, path->password_hash, sizeof path->password_hash);
    }
    for (int loose = 0; loose <= (route_path_depth(key) > 0); loose++) {
        put_key(out, route->name, key, loose != 0);
        (void)fprintf(out, "%s:", path->path);
        put_backend(out, plan, path->backend, route->owner);
        (void)fprintf(out, ":%u:%s:%s:%s:%s:%s:%u:%s\n", route_path_depth(path->path),
                      needs_tls ? "tls" : "", salt, hash, is_exempt ? "exempt" : "", prefix,
                      route_path_depth(prefix), path->redirect);
    }
}

static void put_paths(FILE *out, const struct plan *plan, const struct domain_route *route)
{
    for (size_t i = 0; i < route->path_count; i++) {
        put_path(out, plan, route, &route->paths[i]);
    }
    if (route->path_count == 0) {
        struct domain_path root = {.path = "/"};
        (void)fly_copy_string(root.backend, sizeof root.backend, route->app);
        put_path(out, plan, route, &root);
    }
}

/* `claims` are those to one name. */
static void put_domain(FILE *out, const struct domain_proxy *d, const struct plan *plan,
                       const struct domain_route *claims, size_t count)
{
    const struct loaded_certificate *loaded = domain_proxy_loaded(d, claims->name);
    const bool https = claims->certificate != 0 && loaded != NULL && loaded->id != 0;
    const bool is_plain = count == 1 && claims->path_count == 0;

    (void)fprintf(out, "%s%s ", domain_base(claims->name),
                  domain_is_wildcard(claims->name) ? "/ANY" : "");
    if (claims->tls_target[0] != '\0') {
        put_backend(out, plan, claims->passes_http ? claims->app : "", claims->owner);
        (void)fprintf(out, ":%s::::%s\n", claims->passes_http ? "http" : "https",
                      claims->tls_target);
        return;
    }
    put_backend(out, plan, is_plain ? claims->app : "", claims->owner);
    (void)fprintf(out, ":%s:%s", https ? "https" : "http", claims->thumbprint);
    if (is_plain) {
        (void)fputc('\n', out);
        return;
    }
    const bool only_root =
        count == 1 && claims->path_count == 1 && strcmp(claims->paths[0].path, "/") == 0;
    (void)fprintf(out, ":%s:%s\n", claims->name, only_root ? "root" : "paths");
    for (size_t i = 0; i < count; i++) {
        put_paths(out, plan, &claims[i]);
    }
}

bool domain_proxy_is_first(const struct domain_routes *routes, size_t index)
{
    return index == 0 || strcmp(routes->routes[index - 1].name, routes->routes[index].name) != 0;
}

char *domain_proxy_map(const struct domain_proxy *d, const struct plan *plan)
{
    const struct domain_routes *r = d->routes;
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    FLY_CHECK(out != NULL);
    for (size_t first = 0, end = 1; end <= r->count; end++) {
        if (end == r->count || domain_proxy_is_first(r, end)) {
            put_domain(out, d, plan, &r->routes[first], end - first);
            first = end;
        }
    }
    for (size_t i = 0; i < r->count; i++) {
        if (r->routes[i].guards_name) {
            (void)fprintf(out, "%s/GUARD -\n", r->routes[i].app);
        }
    }
    for (size_t i = 0; i < r->node_count; i++) {
        (void)fprintf(out, "%s/NODE -\n", r->nodes[i]);
    }
    FLY_CHECK(fclose(out) == 0);
    return text;
}
