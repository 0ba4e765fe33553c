#include "node/platform/domains/route_status.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "node/admin/front_settings.h"
#include "node/platform/apps/records/app_guard.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/domains/core/target.h"
#include "proto/model/ports/audience.h"

enum { OPEN_MAX = 16, ADDRESS_SIZE = DOMAIN_NAME_SIZE + ROUTE_PATH_MAX };

/* For one route that has a password. */
struct search {
    struct domains *d;
    const Fly__V1__App *app;
    const Fly__V1__StoredRoute *route;
    const Fly__V1__AppProcess *process;
    uint16_t port;
    Fly__V1__DomainRoute *out;
    struct pool *pool;
};

__attribute__((format(printf, 3, 4))) static void note(const struct search *s, struct entrance way,
                                                       const char *format, ...)
{
    char address[ADDRESS_SIZE];
    char text[ADDRESS_SIZE + 16];
    va_list arguments;

    if (s->out->n_open_addresses >= OPEN_MAX) {
        s->out->open_addresses[OPEN_MAX - 1] = "further addresses";
        return;
    }
    va_start(arguments, format);
    (void)vsnprintf(address, sizeof address, format, arguments);
    va_end(arguments);
    (void)snprintf(text, sizeof text, "%s (%s)", address, audience_name(audience_of(way)));
    s->out->open_addresses[s->out->n_open_addresses++] = pool_text(s->pool, text);
}

static void note_address(const struct search *s)
{
    const struct config_names *names = s->d->proxy != NULL ? domain_proxy_names(s->d->proxy) : NULL;
    const struct entrance port = {.kind = ENTRANCE_STABLE_PORT,
                                  .lan_only = front_lan_only(s->d->f),
                                  .is_public = s->app->public_ports};
    char host[FLY_NAME_SIZE + CONFIG_DOMAIN_SIZE];

    note(s, port, "the stable port %u and the host ports", s->app->port);
    for (uint32_t i = 0; names != NULL && i < names->domain_count; i++) {
        (void)snprintf(host, sizeof host, "%s.%s", s->app->name, names->domains[i]);
        if (domain_lead(&s->d->table.set, host) == NULL) { /* a claim replaces the name */
            note(s, (struct entrance){.kind = ENTRANCE_DOMAIN}, "%s", host);
        }
    }
    note(s, (struct entrance){.kind = ENTRANCE_NAME}, "%s.local", s->app->name);
}

static void note_ports(const struct search *s)
{
    for (size_t i = 0; i < s->process->n_publish; i++) {
        const Fly__V1__PublishedPort *port = s->process->publish[i];
        if (!port->udp && port->target == s->port) {
            note(s, (struct entrance){.kind = ENTRANCE_PUBLISHED_PORT, .loopback = port->loopback},
                 "the published port %u", port->port);
        }
    }
    if (s->process->host_network) {
        note(s, (struct entrance){.kind = ENTRANCE_HOST_NETWORK}, "port %u of its host", s->port);
    }
}

/* `open` is a path that `other` serves without a password. Routes may strip different prefixes, so
 * this compares the paths that the program gets. */
static void note_open_path(const struct search *s, const Fly__V1__DomainRecord *r,
                           const Fly__V1__StoredRoute *other, const char *open)
{
    const char *guarded = route_inner_path(s->route, s->route->path);
    const char *reached = route_inner_path(other, open);
    char outer[2 * ROUTE_PATH_MAX + 1];
    bool exposes = false;

    if (route_path_covers(guarded, reached)) {
        (void)snprintf(outer, sizeof outer, "%s%s", s->route->stripped_prefix, reached);
        exposes = route_protects(s->route, outer);
    } else if (route_path_covers(reached, guarded)) {
        (void)snprintf(outer, sizeof outer, "%s%s", other->stripped_prefix, guarded);
        exposes = route_match(r, outer) == other;
    }
    if (exposes) {
        note(s, (struct entrance){.kind = ENTRANCE_DOMAIN}, "%s%s", r->name, open);
    }
}

static bool leads_to_same_port(const struct search *s, const Fly__V1__DomainRecord *r,
                               const Fly__V1__StoredRoute *other)
{
    return target_process(s->app, other) == s->process &&
           (target_port(s->app, s->process, other->service, other->port) == s->port ||
            (domain_passes_tls(r) && target_http_port(s->app, other) == s->port));
}

/* The paths of `r` without a password that serve any part of the protected path. */
static void note_routes(const struct search *s, const Fly__V1__DomainRecord *r)
{
    for (size_t i = 0; i < route_count(r); i++) {
        const Fly__V1__StoredRoute *other = route_at(r, i);
        if (other == s->route || !leads_to_same_port(s, r, other)) {
            continue;
        }
        if (!route_has_password(other)) {
            note_open_path(s, r, other, other->path);
        }
        for (size_t k = 0; k < other->n_exempt_paths; k++) {
            if (route_match(r, other->exempt_paths[k]) == other) {
                note_open_path(s, r, other, other->exempt_paths[k]);
            }
        }
    }
}

static void find_open_addresses(struct search *s)
{
    const struct domain_set *set = &s->d->table.set;

    s->port = target_port(s->app, s->process, s->route->service, s->route->port);
    s->out->open_addresses = (char **)pool_take(s->pool, OPEN_MAX, sizeof(char *));
    if (s->process->web && !s->process->unpublished && s->process->port == s->port &&
        !app_guard_closes_address(s->d->f, s->app)) {
        note_address(s);
    }
    note_ports(s);
    for (size_t i = 0; i < set->count; i++) {
        const Fly__V1__DomainRecord *r = set->entries[i].record;
        if (domain_in_effect(&set->entries[i]) && strcmp(r->app, s->app->name) == 0 &&
            strcmp(r->owner, s->app->owner) == 0) {
            note_routes(s, r);
        }
    }
}

void route_status_add(struct domains *d, const Fly__V1__DomainRecord *r, Fly__V1__Domain *domain,
                      struct pool *pool)
{
    const Fly__V1__App *app = apps_find(d->f, r->owner, r->app);
    char problem[DOMAIN_TEXT_SIZE];

    for (size_t i = 0; app != NULL && i < domain->n_routes; i++) {
        struct search s = {
            .d = d, .app = app, .route = route_at(r, i), .out = domain->routes[i], .pool = pool};
        s.process = target_process(app, s.route);
        s.out->http_port = domain_passes_tls(r) ? target_http_port(app, s.route) : 0;
        if (target_is_missing(app, s.route, problem)) {
            s.out->problem = pool_text(pool, problem);
        } else if (s.process != NULL && route_has_password(s.route)) {
            find_open_addresses(&s);
        }
    }
}
