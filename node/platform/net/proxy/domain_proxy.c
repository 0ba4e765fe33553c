#include "node/platform/net/proxy/domain_proxy.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/net/proxy/domain_proxy_parts.h"
#include "proto/base/check.h"

static void free_routes(struct domain_routes *r)
{
    for (size_t i = 0; r != NULL && i < r->count; i++) {
        if (r->routes[i].pem != NULL) {
            explicit_bzero(r->routes[i].pem, strlen(r->routes[i].pem));
        }
        free(r->routes[i].pem);
        free(r->routes[i].paths);
    }
    if (r != NULL) {
        free(r->routes);
        free(r->nodes);
    }
    free(r);
}

struct domain_proxy *domain_proxy_create(const struct haproxy_config *config, int wake)
{
    struct domain_proxy *d = calloc(1, sizeof *d);

    FLY_CHECK(d != NULL && pthread_mutex_init(&d->mutex, NULL) == 0);
    d->config = config;
    d->targets.config = config;
    d->tls_targets.config = config;
    d->wake = wake;
    d->routes = calloc(1, sizeof *d->routes);
    FLY_CHECK(d->routes != NULL);
    return d;
}

void domain_proxy_destroy(struct domain_proxy *d)
{
    free_routes(d->next);
    free_routes(d->routes);
    proxy_targets_clear(&d->targets);
    proxy_targets_clear(&d->tls_targets);
    free(d->sticky_map);
    free(d->served);
    free(d->loaded);
    free(d->map);
    (void)pthread_mutex_destroy(&d->mutex);
    free(d);
}

void domain_proxy_wake(const struct domain_proxy *d)
{
    const uint64_t one = 1;

    (void)!write(d->wake, &one, sizeof one);
}

/* --- HAProxy's thread --- */

void domain_proxy_enter(struct domain_proxy *d, enum haproxy_state state)
{
    (void)pthread_mutex_lock(&d->mutex);
    d->state = state;
    (void)pthread_mutex_unlock(&d->mutex);
}

void domain_proxy_take(struct domain_proxy *d)
{
    (void)pthread_mutex_lock(&d->mutex);
    struct domain_routes *next = d->next;
    d->next = NULL;
    (void)pthread_mutex_unlock(&d->mutex);
    if (next != NULL) {
        free_routes(d->routes);
        d->routes = next;
    }
}

static int compare_loaded(const void *name, const void *loaded)
{
    return strcmp(name, ((const struct loaded_certificate *)loaded)->name);
}

const struct loaded_certificate *domain_proxy_loaded(const struct domain_proxy *d, const char *name)
{
    return d->loaded_count == 0
               ? NULL
               : bsearch(name, d->loaded, d->loaded_count, sizeof d->loaded[0], compare_loaded);
}

static int compare_served(const void *a, const void *b)
{
    const struct served_route *x = a;
    const struct served_route *y = b;
    int order = strcmp(x->app, y->app);

    order = order != 0 ? order : y->https - x->https;
    return order != 0 ? order : (x->claimed_ms > y->claimed_ms) - (x->claimed_ms < y->claimed_ms);
}

static void describe_ports(const struct domain_proxy *d, struct domain_proxy_status *out)
{
    bool wants_https = false;
    bool has_challenges = false;
    bool has_dashboard = false;

    for (size_t i = 0; i < d->routes->count; i++) {
        wants_https = wants_https || d->routes->routes[i].wants_https;
        has_challenges = has_challenges || d->routes->routes[i].thumbprint[0] != '\0';
        has_dashboard = has_dashboard || d->routes->routes[i].dashboard;
    }
    *out = (struct domain_proxy_status){.http_port = d->http_port, .https_port = d->https.port};
    if (wants_https && d->https_error != 0) {
        (void)snprintf(out->problem, sizeof out->problem, "port 443 is unavailable (%s), so %s",
                       strerror(d->https_error),
                       d->https.port != 0 ? "HTTPS is served on port 7443" : "HTTPS is off");
    } else if (wants_https && d->https.port == 0) {
        (void)snprintf(out->problem, sizeof out->problem, "HTTPS is off: names-tls is set to off");
    } else if (has_challenges && d->http_error != 0) {
        (void)snprintf(out->problem, sizeof out->problem,
                       "port 80 is unavailable (%s), so HTTP-01 works only if port 80 is forwarded "
                       "to port %u",
                       strerror(d->http_error), d->http_port);
    } else if (has_dashboard && d->config->dashboard.port == 0) {
        (void)snprintf(out->problem, sizeof out->problem,
                       "no dashboard runs, so the dashboard's domain must point to another edge");
    }
}

static bool leads_to_name(const struct domain_route *route)
{
    if (route->tls_target[0] != '\0') {
        return route->passes_http;
    }
    return route->path_count == 0 || (strcmp(route->paths[0].path, "/") == 0 &&
                                      strcmp(route->paths[0].backend, route->app) == 0);
}

void domain_proxy_publish(struct domain_proxy *d)
{
    struct served_route *served = calloc(d->routes->count + 1, sizeof *served);
    struct domain_proxy_status status;
    size_t count = 0;

    FLY_CHECK(served != NULL);
    for (size_t i = 0; i < d->routes->count; i++) {
        const struct domain_route *route = &d->routes->routes[i];
        const struct loaded_certificate *loaded = domain_proxy_loaded(d, route->name);
        const bool passes_tls = route->tls_target[0] != '\0';
        const bool https = route->certificate != 0 || passes_tls;
        if ((route->certificate != 0 && (loaded == NULL || loaded->id != route->certificate)) ||
            (passes_tls && !d->passes_tls) ||
            (route->dashboard && d->config->dashboard.port == 0)) {
            continue;
        }
        struct served_route *s = &served[count++];
        s->id = route->id;
        memcpy(s->app, route->app, sizeof s->app);
        memcpy(s->owner, route->owner, sizeof s->owner);
        memcpy(s->name, route->name, sizeof s->name);
        s->https = https;
        s->is_name = leads_to_name(route);
        s->is_address =
            s->is_name && !domain_is_wildcard(route->name) && (https || !route->wants_https);
        s->claimed_ms = route->claimed_ms;
    }
    qsort(served, count, sizeof *served, compare_served);
    describe_ports(d, &status);
    (void)pthread_mutex_lock(&d->mutex);
    struct served_route *previous = d->served;
    d->served = served;
    d->served_count = count;
    d->served_version = d->routes->version;
    d->status = status;
    (void)pthread_mutex_unlock(&d->mutex);
    free(previous);
}

/* --- the loop's thread --- */

void domain_proxy_want(struct domain_proxy *d, struct domain_routes *routes)
{
    (void)pthread_mutex_lock(&d->mutex);
    struct domain_routes *skipped = d->next;
    d->next = routes;
    (void)pthread_mutex_unlock(&d->mutex);
    free_routes(skipped);
    domain_proxy_wake(d);
}

struct proxy_targets *domain_proxy_targets(struct domain_proxy *d)
{
    return d != NULL ? &d->targets : NULL;
}

struct proxy_targets *domain_proxy_tls_targets(struct domain_proxy *d)
{
    return d != NULL ? &d->tls_targets : NULL;
}

bool domain_proxy_has_settled(struct domain_proxy *d, uint64_t version)
{
    (void)pthread_mutex_lock(&d->mutex);
    const bool settled =
        d->served_version >= version || (d->state != HAPROXY_SERVES && d->state != HAPROXY_STARTS);
    (void)pthread_mutex_unlock(&d->mutex);
    return settled;
}

bool domain_proxy_serves(struct domain_proxy *d, uint64_t id)
{
    bool serves = false;

    (void)pthread_mutex_lock(&d->mutex);
    for (size_t i = 0; i < d->served_count && d->state == HAPROXY_SERVES && !serves; i++) {
        serves = d->served[i].id == id;
    }
    (void)pthread_mutex_unlock(&d->mutex);
    return serves;
}

const struct config_names *domain_proxy_names(const struct domain_proxy *d)
{
    return &d->config->names;
}

struct domain_proxy_status domain_proxy_status(struct domain_proxy *d)
{
    static const char *const problems[] = {
        [HAPROXY_STARTS] = "",
        [HAPROXY_SHARED] = "",
        [HAPROXY_MISSING] = "HAProxy is missing: apt install haproxy",
        [HAPROXY_TAKEN] = "another process is using the proxy's address",
        [HAPROXY_FAILED] = "HAProxy is not running: see the node's log",
    };

    (void)pthread_mutex_lock(&d->mutex);
    struct domain_proxy_status status = d->status;
    const enum haproxy_state state = d->state;
    (void)pthread_mutex_unlock(&d->mutex);
    if (state != HAPROXY_SERVES) {
        status = (struct domain_proxy_status){.shared = state == HAPROXY_SHARED};
        (void)snprintf(status.problem, sizeof status.problem, "%s", problems[state]);
    }
    return status;
}

void domain_proxy_format_url(const struct domain_proxy_status *status, const char *name, bool https,
                             char *out, size_t max)
{
    const uint16_t port = https ? status->https_port : status->http_port;
    char suffix[8] = "";

    if (port != 0 && port != (https ? DOMAIN_HTTPS_PORT : DOMAIN_HTTP_PORT)) {
        (void)snprintf(suffix, sizeof suffix, ":%u", port);
    }
    (void)snprintf(out, max, "http%s://%s%s/", https ? "s" : "", name, suffix);
}

static size_t seek_app(const struct domain_proxy *d, const char *app)
{
    size_t low = 0;
    size_t high = d->served_count;

    while (low < high) {
        const size_t middle = (low + high) / 2;
        if (strcmp(d->served[middle].app, app) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

void domain_proxy_each(struct domain_proxy *d, const char *app, const char *owner,
                       void (*each)(void *user, const char *domain), void *user)
{
    if (d == NULL) {
        return;
    }
    (void)pthread_mutex_lock(&d->mutex);
    for (size_t i = seek_app(d, app); i < d->served_count && strcmp(d->served[i].app, app) == 0;
         i++) {
        if (d->served[i].is_name && strcmp(d->served[i].owner, owner) == 0) {
            each(user, d->served[i].name);
        }
    }
    (void)pthread_mutex_unlock(&d->mutex);
}

bool domain_proxy_url(struct domain_proxy *d, const char *app, const char *owner, char *out,
                      size_t max)
{
    const size_t frame = sizeof "https://:65535/";
    bool found = false;

    if (d == NULL) {
        return false;
    }
    (void)pthread_mutex_lock(&d->mutex);
    for (size_t i = seek_app(d, app);
         !found && i < d->served_count && strcmp(d->served[i].app, app) == 0; i++) {
        const struct served_route *s = &d->served[i];
        found = s->is_address && strcmp(s->owner, owner) == 0 && strlen(s->name) + frame <= max;
        if (found) {
            domain_proxy_format_url(&d->status, s->name, s->https, out, max);
        }
    }
    (void)pthread_mutex_unlock(&d->mutex);
    return found;
}
