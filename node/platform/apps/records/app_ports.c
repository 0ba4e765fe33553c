#include "node/platform/apps/records/app_ports.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "node/admin/front_settings.h"
#include "node/platform/apps/core/addresses.h"
#include "node/platform/apps/core/volume_guard.h"
#include "node/platform/apps/records/app_guard.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/apps/records/shared_state.h"
#include "node/platform/domains/core/target.h"
#include "node/platform/net/ports/ports.h"
#include "node/platform/net/proxy/domain_proxy.h"
#include "node/platform/platform_base/handler.h"
#include "node/platform/runtime/keeper/net/lan_clients.h"
#include "proto/base/check.h"
#include "proto/model/ports/audience.h"

enum { WARNINGS_MAX = 8, NAMES_MAX = 256 };
enum { BLOCKED_MAX = 256 }; /* the finding names one, and counts the others */

struct ports_view app_ports_view(const struct front *f, size_t more, struct pool *pool)
{
    const size_t count = apps_count(f);
    const Fly__V1__App **apps =
        (const Fly__V1__App **)pool_take(pool, count + more, sizeof(void *));

    for (size_t i = 0; i < count; i++) {
        apps[i] = apps_at(f, i);
    }
    return (struct ports_view){.cluster =
                                   f->config.identity != NULL ? f->config.identity->record.id : "",
                               .apps = apps,
                               .app_count = count};
}

static void *take_from_pool(void *pool, size_t size)
{
    return pool_take(pool, 1, size);
}

static void leave_in_pool(void *pool, void *pointer)
{
    (void)pool;
    (void)pointer;
}

void app_ports_add_record(struct ports_view *v, const uint8_t *packed, size_t size,
                          struct pool *pool)
{
    ProtobufCAllocator allocator = {take_from_pool, leave_in_pool, pool};
    const Fly__V1__App *app = fly__v1__app__unpack(&allocator, size, packed);

    FLY_CHECK(app != NULL);
    v->apps[v->app_count++] = app;
}

void app_ports_add_conflicts(struct ports_view *v, const Fly__V1__AppExchangeReply *reply,
                             struct pool *pool)
{
    if (reply == NULL || reply->n_conflicts == 0) {
        return;
    }
    const size_t count = v->conflict_count + reply->n_conflicts;
    Fly__V1__PortConflict **all = (Fly__V1__PortConflict **)pool_take(pool, count, sizeof(void *));
    for (size_t i = 0; i < count; i++) {
        all[i] = i < v->conflict_count ? v->conflicts[i] : reply->conflicts[i - v->conflict_count];
    }
    v->conflicts = all;
    v->conflict_count = count;
}

Fly__V1__PublishedPort **app_ports_to_probe(const struct front *f, const Fly__V1__App *app,
                                            const Fly__V1__AppRelease *release, size_t *count,
                                            struct pool *pool)
{
    const struct ports_view view = app_ports_view(f, 0, pool);
    Fly__V1__PublishedPort *ports = pool_take(pool, APP_PROBES_MAX, sizeof *ports);
    Fly__V1__PublishedPort **list =
        (Fly__V1__PublishedPort **)pool_take(pool, APP_PROBES_MAX, sizeof(void *));

    *count = ports_to_probe(&view, app, release, ports);
    for (size_t i = 0; i < *count; i++) {
        list[i] = &ports[i];
    }
    return list;
}

void app_ports_probe(const struct front *f, const Fly__V1__AppExchangeRequest *request,
                     Fly__V1__AppExchangeReply *reply, struct pool *pool)
{
    const size_t count = request->n_ports < APP_PROBES_MAX ? request->n_ports : APP_PROBES_MAX;
    char cause[PORTS_CAUSE_SIZE];

    reply->conflicts = (Fly__V1__PortConflict **)pool_take(pool, count, sizeof(void *));
    for (size_t i = 0; i < count; i++) {
        const Fly__V1__PublishedPort *port = request->ports[i];
        if (!ports_probe(f->config.platform->ports, (uint16_t)port->port, port->udp, cause)) {
            Fly__V1__PortConflict *conflict =
                pool_message(pool, &fly__v1__port_conflict__descriptor);
            conflict->port = port->port;
            conflict->udp = port->udp;
            conflict->cause = pool_text(pool, cause);
            reply->conflicts[reply->n_conflicts++] = conflict;
        }
    }
}

static void warn(Fly__V1__AppAddress *address, const char *text, struct pool *pool)
{
    if (text[0] != '\0' && address->n_warnings < WARNINGS_MAX) {
        address->warnings[address->n_warnings++] = pool_text(pool, text);
    }
}

static void add_urls(const struct front *f, const Fly__V1__App *app, Fly__V1__AppAddress *address,
                     struct pool *pool)
{
    struct ingress_urls urls;

    if (address->guarded) {
        urls = (struct ingress_urls){.url = ""};
        (void)domain_proxy_url(ingress_domains(f->config.platform->ingress), app->name, app->owner,
                               urls.url, sizeof urls.url);
    } else {
        ingress_urls(f->config.platform->ingress, app->name, app->owner, &urls);
    }
    address->url = pool_text(pool, urls.url);
    address->lan_url = pool_text(pool, urls.lan_url);
    address->lan_waits = urls.lan_waits;
    warn(address, urls.warning, pool);
}

Fly__V1__AppAddress *app_ports_address(const struct front *f, const Fly__V1__App *app,
                                       struct pool *pool)
{
    const Fly__V1__AppRelease *release = app->current != NULL ? app->current : app_target(app);
    Fly__V1__AppAddress *address = pool_message(pool, &fly__v1__app_address__descriptor);
    struct app_claim claims[APP_CLAIMS_MAX];
    const size_t count = app_claims(app, claims);
    char cause[PORTS_CAUSE_SIZE];
    char text[PORTS_CAUSE_SIZE + 64];

    address->warnings = (char **)pool_take(pool, WARNINGS_MAX, sizeof(char *));
    address->host = pool_text(pool, ports_host(f->config.platform->ports));
    address->guarded = app_guard_closes_address(f, app);
    if (app_release_is_public(release) && !release->processes[0]->tcp) {
        add_urls(f, app, address, pool);
    }
    for (size_t i = 0; i < count; i++) {
        const bool served = ports_serves(f->config.platform->ports, app, claims[i], cause);
        if (served && claims[i].stable && app_release_is_public(release)) {
            address->port = address->guarded ? 0 : claims[i].port;
        } else if (cause[0] != '\0') {
            (void)snprintf(text, sizeof text, "port %u/%s does not lead to the app: %s",
                           claims[i].port, published_protocol(claims[i].udp), cause);
            warn(address, text, pool);
        }
    }
    return address;
}

/* --- audiences --- */

struct name_list {
    Fly__V1__AppAddress *address;
    struct pool *pool;
};

static void add_name(void *user, const char *name)
{
    const struct name_list *list = user;

    if (list->address->n_names < NAMES_MAX) {
        list->address->names[list->address->n_names++] = pool_text(list->pool, name);
    }
}

Fly__V1__AppRoute *app_ports_route(const Fly__V1__DomainRecord *r,
                                   const Fly__V1__StoredRoute *route, struct pool *pool)
{
    Fly__V1__AppRoute *out = pool_message(pool, &fly__v1__app_route__descriptor);

    out->domain = pool_text(pool, r->name);
    out->path = pool_text(pool, route->path);
    out->service = pool_text(pool, route->service);
    out->port = route->port;
    out->redirect = pool_text(pool, route->redirect);
    out->user = pool_text(pool, route->user);
    return out;
}

/* Returns a warning if a route leads nowhere, and otherwise "". Users who may not see the app's
 * domains read the warning too, so it names none. */
static const char *add_routes(const struct front *f, const Fly__V1__App *app,
                              Fly__V1__AppAddress *address, struct pool *pool)
{
    const struct domain_set *set = reconciler_of(f)->domains;
    const char *warning = "";
    char problem[DOMAIN_TEXT_SIZE];
    char text[DOMAIN_TEXT_SIZE + 64];

    for (size_t i = 0; set != NULL && i < set->count; i++) {
        const Fly__V1__DomainRecord *r = set->entries[i].record;
        const bool is_own = r->n_routes > 0 && domain_in_effect(&set->entries[i]) &&
                            strcmp(r->app, app->name) == 0 && strcmp(r->owner, app->owner) == 0;
        if (is_own && address->routes == NULL) {
            address->routes =
                (Fly__V1__AppRoute **)pool_take(pool, ROUTES_OF_OWNER_MAX, sizeof(void *));
        }
        for (size_t k = 0; is_own && k < r->n_routes; k++) {
            const Fly__V1__StoredRoute *route = r->routes[k];
            const bool is_name = strcmp(route->path, "/") == 0 && target_is_address(app, route);
            if (target_is_missing(app, route, problem)) {
                (void)snprintf(text, sizeof text,
                               "a domain leads nowhere, because %s: see `flyrpc domains list`",
                               problem);
                warning = pool_text(pool, text);
            } else if ((!is_name || route_has_password(route)) && route->redirect[0] == '\0' &&
                       address->n_routes < ROUTES_OF_OWNER_MAX) {
                address->routes[address->n_routes++] = app_ports_route(r, route, pool);
            }
        }
    }
    return warning;
}

/* `host` is as it stands in a URL. */
static void note_if_public(Fly__V1__AppAddress *address, const char *host, struct pool *pool)
{
    const bool six = host[0] == '[';
    union ip_address at = {.v6.sin6_family = six ? AF_INET6 : AF_INET};
    char text[INET6_ADDRSTRLEN];

    (void)snprintf(text, sizeof text, "%.*s", (int)strcspn(host + six, "]"), host + six);
    if (address->public_address[0] == '\0' &&
        inet_pton(at.any.sa_family, text, six ? (void *)&at.v6.sin6_addr : &at.v4.sin_addr) == 1 &&
        !lan_networks_contain(LAN_RANGES, &at)) {
        address->public_address = pool_text(pool, text);
    }
}

void app_ports_add_audience(const struct front *f, Fly__V1__AppStatus *status, struct pool *pool)
{
    const struct directory *d = f->config.directory;
    const Fly__V1__App *app = status->app;
    Fly__V1__AppAddress *address = status->address;
    struct name_list names = {address, pool};
    char host[64];

    address->lan_only = front_lan_only(f);
    address->names = (char **)pool_take(pool, NAMES_MAX, sizeof(char *));
    if (address->guarded) {
        domain_proxy_each(ingress_domains(f->config.platform->ingress), app->name, app->owner,
                          add_name, &names);
    } else {
        ingress_names(f->config.platform->ingress, app->name, app->owner, add_name, &names);
    }
    warn(address, add_routes(f, app, address, pool), pool);
    if (!app_is_public(app)) {
        return;
    }
    address->public_address = pool_text(pool, ports_public_address(f->config.platform->ports));
    for (uint32_t i = 0; i < d->member_count && address->public_address[0] == '\0'; i++) {
        if (!d->members[i].self && (d->members[i].meta.roles & NODE_ROLE_EDGE) != 0) {
            directory_host_text(&d->members[i], host, sizeof host);
            note_if_public(address, host, pool);
        }
    }
    for (size_t i = 0; i < status->n_replicas; i++) {
        if (status->replicas[i]->vm->port != 0) {
            note_if_public(address, status->replicas[i]->vm->address, pool);
        }
    }
}

/* --- ports that do not work --- */

static Fly__V1__AppBlockedPort *add_blocked(const struct front *f, struct app_claim claim,
                                            const char *cause, struct pool *pool,
                                            Fly__V1__AppReport *report)
{
    Fly__V1__AppBlockedPort *one = pool_message(pool, &fly__v1__app_blocked_port__descriptor);

    if (report->n_blocked_ports == 0) {
        report->blocked_ports =
            (Fly__V1__AppBlockedPort **)pool_take(pool, BLOCKED_MAX, sizeof(void *));
    }
    if (report->n_blocked_ports < BLOCKED_MAX) {
        report->blocked_ports[report->n_blocked_ports++] = one;
    }
    one->node = pool_text(pool, f->config.node_name);
    one->port = claim.port;
    one->udp = claim.udp;
    one->cause = pool_text(pool, cause);
    return one;
}

static void report_proxy(const struct front *f, const Fly__V1__App *app, struct pool *pool,
                         Fly__V1__AppReport *report)
{
    const struct ingress_fault fault = ingress_fault(f->config.platform->ingress);
    char fix[APP_TEXT_SIZE];

    if (fault.port != 0 && app_release_is_public(app->current) &&
        !app->current->processes[0]->tcp) {
        Fly__V1__AppBlockedPort *one =
            add_blocked(f, (struct app_claim){.port = fault.port}, fault.cause, pool, report);
        (void)snprintf(fix, sizeof fix, "%s %.63s", fault.fix, f->config.node_name);
        one->fix = pool_text(pool, fix);
        one->proxy = true;
        one->slice = fault.names ? 0 : f->config.tag;
    }
}

void app_ports_report(const struct front *f, const Fly__V1__App *app, struct pool *pool,
                      Fly__V1__AppReport *report)
{
    const struct paths *paths = ports_paths(f->config.platform->ports);
    struct app_claim claims[APP_CLAIMS_MAX];
    const size_t count = app_claims(app, claims);
    char cause[PORTS_CAUSE_SIZE];

    report_proxy(f, app, pool, report);
    for (size_t i = 0; i < count; i++) {
        const bool served = ports_serves(f->config.platform->ports, app, claims[i], cause);
        if (cause[0] != '\0') {
            add_blocked(f, claims[i], cause, pool, report)->fix = pool_text(
                pool, claims[i].stable ? "free the port on that edge"
                                       : "free the port on that edge, or publish another");
        }
        for (size_t k = 0; served && k < paths->count; k++) {
            const struct path_fault *fault = paths_fault(paths, k);
            if (fault != NULL && app_slots(app, NULL, fault->slice, SLOTS_RUNNING) > 0) {
                Fly__V1__AppBlockedPort *one =
                    add_blocked(f, claims[i], fault->cause, pool, report);
                one->fix = pool_text(pool, fault->fix);
                one->slice = fault->slice;
            }
        }
    }
}

void app_ports_assign_addresses(const struct ports_view *view, struct app_draft *d,
                                struct pool *pool)
{
    struct address_holders *holders = pool_take(pool, 1, sizeof *holders);

    for (size_t i = 0; i < view->app_count; i++) {
        if (strcmp(view->apps[i]->name, d->app.name) != 0 ||
            strcmp(view->apps[i]->owner, d->app.owner) != 0) {
            addresses_add_holder(holders, view->apps[i]);
        }
    }
    addresses_assign(holders, d);
}
