#include "node/platform/domains/view.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/platform/apps/core/ports.h"
#include "node/platform/apps/records/app_guard.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/domains/core/target.h"
#include "node/platform/domains/domains.h"
#include "proto/base/check.h"

enum { ROUTES_MS = 10000 }; /* nodes may have joined */

static const Fly__V1__App *find_app(const void *front, const char *owner, const char *name)
{
    return apps_find(front, owner, name);
}

static uint64_t certificate_id(const Fly__V1__DomainRecord *r)
{
    const char *const texts[] = {r->pem};

    return r->certificate != NULL ? domain_hash(texts, 1, NULL, 0) : 0;
}

uint64_t domains_route_id(const struct domain_entry *entry)
{
    const Fly__V1__DomainRecord *r = entry->record;
    const Fly__V1__DomainCertificate *c = domain_lead_of(entry)->certificate;
    const char *const texts[] = {r->name, r->owner, r->app, c != NULL ? c->fingerprint : ""};
    const uint64_t numbers[] = {r->revision};

    return domain_hash(texts, FLY_ARRAY_COUNT(texts), numbers, FLY_ARRAY_COUNT(numbers));
}

const char *domains_reserved_zone(const struct domains *d, const char *name, const char *app)
{
    const struct config_names *names = d->proxy != NULL ? domain_proxy_names(d->proxy) : NULL;

    for (uint32_t i = 0; names != NULL && i < names->domain_count; i++) {
        if (domain_intrudes(name, app, names->domains[i])) {
            return names->domains[i];
        }
    }
    return NULL;
}

/* The names of nodes and machines that could be a first label, from malloc. */
static void list_nodes(const struct front *f, struct domain_routes *out)
{
    const struct directory *directory = f->config.directory;
    uint32_t host_count = 0;
    const struct host_facts *hosts = hosts_all(f->config.hosts, &host_count);
    const size_t count = (size_t)directory->member_count + host_count;

    out->nodes = calloc(count + 1, sizeof out->nodes[0]);
    FLY_CHECK(out->nodes != NULL);
    for (size_t i = 0; i < count; i++) {
        const char *name =
            i < host_count ? hosts[i].machine : directory->members[i - host_count].credential.name;
        const size_t size = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-");
        if (size > 0 && size < FLY_NAME_SIZE && (name[size] == '\0' || name[size] == '.')) {
            memcpy(out->nodes[out->node_count++], name, size);
        }
    }
}

bool domains_names_a_node(const struct domains *d, const char *name)
{
    const size_t size = strcspn(name, ".");
    struct domain_routes all = {.node_count = 0};
    bool found = false;

    list_nodes(d->f, &all);
    for (size_t i = 0; i < all.node_count && !found; i++) {
        found = strncmp(all.nodes[i], name, size) == 0 && all.nodes[i][size] == '\0';
    }
    free(all.nodes);
    return found;
}

/* Each edge guards its own domains, because other edges may have other settings. */
static bool is_routed(const struct domains *d, const struct domain_entry *entry)
{
    const Fly__V1__DomainRecord *r = entry->record;

    return domain_in_effect(entry) &&
           (r->by_admin || domains_reserved_zone(d, r->name, r->app) == NULL);
}

static void describe_target(const Fly__V1__DomainRecord *r, const Fly__V1__StoredRoute *route,
                            struct proxy_target *out)
{
    const char *const texts[] = {r->owner, r->app, route->service};
    const uint64_t numbers[] = {route->port};

    *out =
        (struct proxy_target){.port = (uint16_t)route->port, .dashboard = domain_is_dashboard(r)};
    (void)snprintf(out->backend, sizeof out->backend, PROXY_TARGET_PREFIX "%016" PRIx64,
                   domain_hash(texts, FLY_ARRAY_COUNT(texts), numbers, FLY_ARRAY_COUNT(numbers)));
    (void)fly_copy_string(out->app, sizeof out->app, r->app);
    (void)fly_copy_string(out->owner, sizeof out->owner, r->owner);
    (void)fly_copy_string(out->service, sizeof out->service, route->service);
}

/* False: the route redirects, or uses the backend of the app's name. */
static bool find_target(const struct domains *d, const Fly__V1__DomainRecord *r,
                        const Fly__V1__StoredRoute *route, struct proxy_target *out)
{
    if (route->redirect[0] != '\0' ||
        (!domain_is_dashboard(r) && target_is_address(apps_find(d->f, r->owner, r->app), route))) {
        return false;
    }
    describe_target(r, route, out);
    return true;
}

static bool passes_http(const struct domains *d, const Fly__V1__DomainRecord *r)
{
    return domain_passes_tls(r) &&
           target_http_port(apps_find(d->f, r->owner, r->app), r->routes[0]) != 0;
}

/* Changes with everything that fill_route reads. */
static uint64_t hash_route(const struct domains *d, const struct domain_entry *entry)
{
    const Fly__V1__DomainRecord *r = entry->record;
    uint64_t numbers[] = {entry->hash, entry->follows != NULL, 0, passes_http(d, r),
                          app_guard_of_claim(d->f, entry)};
    struct proxy_target target;

    for (size_t i = 0; i < r->n_routes; i++) {
        numbers[2] = numbers[2] << 1 | find_target(d, r, r->routes[i], &target);
    }
    return r->n_routes == 0 && entry->follows == NULL
               ? entry->hash
               : domain_hash(NULL, 0, numbers, FLY_ARRAY_COUNT(numbers));
}

static void fill_path(const Fly__V1__StoredRoute *route, const char *backend,
                      struct domain_path *out)
{
    (void)fly_copy_string(out->path, sizeof out->path, route->path);
    (void)fly_copy_string(out->backend, sizeof out->backend,
                          route->redirect[0] != '\0' ? "" : backend);
    (void)fly_copy_string(out->redirect, sizeof out->redirect, route->redirect);
    out->prefix_size = strlen(route->stripped_prefix);
    out->has_password = route_has_password(route);
    if (out->has_password) {
        memcpy(out->salt, route->salt.data, sizeof out->salt);
        memcpy(out->password_hash, route->password_hash.data, sizeof out->password_hash);
    }
}

/* A longer route, even of another app, takes an exempt path away from its route. */
static void fill_paths(const struct domains *d, const Fly__V1__DomainRecord *r,
                       struct domain_route *out)
{
    size_t count = r->n_routes;
    struct proxy_target target;

    for (size_t i = 0; i < r->n_routes; i++) {
        count += r->routes[i]->n_exempt_paths;
    }
    out->paths = calloc(count, sizeof out->paths[0]);
    FLY_CHECK(out->paths != NULL);
    for (size_t i = 0; i < r->n_routes; i++) {
        const Fly__V1__StoredRoute *route = r->routes[i];
        const bool has_target = find_target(d, r, route, &target);
        struct domain_path *path = &out->paths[out->path_count++];
        fill_path(route, has_target ? target.backend : r->app, path);
        if (has_target) {
            proxy_targets_add(domain_proxy_targets(d->proxy), &target);
        }
        for (size_t k = 0; k < route->n_exempt_paths; k++) {
            if (domain_route_for(&d->table.set, r->name, route->exempt_paths[k]) == route) {
                struct domain_path *below = &out->paths[out->path_count++];
                *below = *path;
                (void)fly_copy_string(below->exempt, sizeof below->exempt, route->exempt_paths[k]);
            }
        }
    }
}

static void fill_passthrough(const struct domains *d, const Fly__V1__DomainRecord *r,
                             struct domain_route *out)
{
    struct proxy_target target;

    describe_target(r, r->routes[0], &target);
    proxy_targets_add(domain_proxy_tls_targets(d->proxy), &target);
    (void)fly_copy_string(out->tls_target, sizeof out->tls_target, target.backend);
    out->passes_http = passes_http(d, r);
}

static void fill_route(const struct domains *d, const struct domain_entry *entry,
                       struct domain_route *out)
{
    const Fly__V1__DomainRecord *r = entry->record;
    const Fly__V1__DomainRecord *lead = domain_lead_of(entry);

    (void)fly_copy_string(out->name, sizeof out->name, r->name);
    (void)fly_copy_string(out->app, sizeof out->app, r->app);
    (void)fly_copy_string(out->owner, sizeof out->owner, r->owner);
    (void)fly_copy_string(out->thumbprint, sizeof out->thumbprint, lead->thumbprint);
    out->wants_https = lead->method != FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_NONE;
    out->dashboard = domain_is_dashboard(r);
    out->guards_name = app_guard_of_claim(d->f, entry) == GUARD_ADDRESS;
    out->claimed_ms = r->claimed_ms;
    out->id = domains_route_id(entry);
    out->certificate = certificate_id(lead);
    if (out->certificate != 0) {
        out->pem = strdup(lead->pem);
        FLY_CHECK(out->pem != NULL);
    }
    if (domain_passes_tls(r)) {
        fill_passthrough(d, r, out);
    } else if (r->n_routes > 0) {
        fill_paths(d, r, out);
    }
}

static void update_routes(struct domains *d)
{
    const struct domain_set *set = &d->table.set;
    struct domain_routes nodes = {.node_count = 0};
    uint64_t hash = 0;
    bool has_wildcard = false;

    for (size_t i = 0; i < set->count; i++) {
        if (is_routed(d, &set->entries[i])) {
            hash ^= hash_route(d, &set->entries[i]);
            has_wildcard = has_wildcard || domain_is_wildcard(set->entries[i].record->name);
        }
    }
    if (has_wildcard) {
        list_nodes(d->f, &nodes);
    }
    for (size_t i = 0; i < nodes.node_count; i++) {
        const char *const texts[] = {nodes.nodes[i]};
        hash += domain_hash(texts, 1, NULL, 0);
    }
    if (hash == d->routes_hash) {
        free(nodes.nodes);
        return;
    }
    struct domain_routes *routes = malloc(sizeof *routes);
    FLY_CHECK(routes != NULL);
    *routes = nodes;
    routes->version = ++d->routes_version;
    routes->routes = calloc(set->count + 1, sizeof routes->routes[0]);
    FLY_CHECK(routes->routes != NULL);
    proxy_targets_clear(domain_proxy_targets(d->proxy));
    proxy_targets_clear(domain_proxy_tls_targets(d->proxy));
    for (size_t i = 0; i < set->count; i++) {
        if (is_routed(d, &set->entries[i])) {
            fill_route(d, &set->entries[i], &routes->routes[routes->count++]);
        }
    }
    d->routes_hash = hash;
    domain_proxy_want(d->proxy, routes);
}

const struct domain_set *domains_view(struct domains *d)
{
    const uint64_t apps = apps_version(d->f);

    if (d->resolved_table != d->table.version || d->resolved_apps != apps) {
        d->resolved_table = d->table.version;
        d->resolved_apps = apps;
        domain_resolve(&d->table.set, find_app, d->f);
        d->table.set.version++;
        if (d->proxy != NULL) {
            update_routes(d);
        }
    }
    return &d->table.set;
}

void domains_view_turn(struct domains *d, int64_t now_ms)
{
    (void)domains_view(d);
    if (now_ms >= d->routes_ms && d->proxy != NULL) {
        d->routes_ms = now_ms + ROUTES_MS;
        update_routes(d);
    }
}

uint64_t domains_version(const struct front *f)
{
    return domains_of(f)->table.version;
}

void domains_each_port(struct front *f, const Fly__V1__App *app, uint32_t key,
                       void (*each)(void *user, uint16_t port), void *user)
{
    const struct domain_set *set = domains_view(domains_of(f));
    const Fly__V1__AppProcess *process = app_process_by_key(app, key);

    for (size_t i = 0; process != NULL && i < set->count; i++) {
        const Fly__V1__DomainRecord *r = set->entries[i].record;
        const bool is_own = r->n_routes > 0 && domain_in_effect(&set->entries[i]) &&
                            strcmp(r->app, app->name) == 0 && strcmp(r->owner, app->owner) == 0;
        for (size_t k = 0; is_own && k < r->n_routes; k++) {
            const Fly__V1__StoredRoute *route = r->routes[k];
            const uint16_t port = target_port(app, process, route->service, route->port);
            if (route->service[0] != '\0' && port != 0) {
                each(user, port);
            }
        }
    }
}

struct port_search {
    uint32_t port;
    bool found;
};

static void compare_port(void *user, uint16_t port)
{
    struct port_search *search = user;

    search->found = search->found || port == search->port;
}

bool domains_lead_to(struct front *f, const Fly__V1__App *app, uint32_t key, uint32_t port)
{
    struct port_search search = {.port = port};

    domains_each_port(f, app, key, compare_port, &search);
    return search.found;
}
