#include "node/platform/domains/core/target.h"

#include <stdio.h>
#include <string.h>

#include "proto/model/ports/web_port.h"

#define NAME_HINT "name the service and its port, as in APP/SERVICE:PORT"

enum { HTTP_PORT = 80, HTTPS_PORT = 443 };

static const Fly__V1__AppRelease *next_release(const Fly__V1__App *app)
{
    return app == NULL ? NULL : app->rollout != NULL ? app->rollout->release : app->current;
}

static const Fly__V1__AppRelease *serving_release(const Fly__V1__App *app)
{
    return app != NULL && app->current != NULL ? app->current : next_release(app);
}

/* A Compose service is also `unpublished` if it merely lists no ports. */
static bool is_private(const Fly__V1__AppRelease *release)
{
    return release != NULL && release->n_processes > 0 && release->processes[0]->unpublished &&
           release->processes[0]->service == NULL;
}

static bool has_web_port(const Fly__V1__AppProcess *p)
{
    return p->web && !p->unpublished;
}

/* An empty name means the process behind the app's address. */
static const Fly__V1__AppProcess *find_process(const Fly__V1__AppRelease *release, const char *name)
{
    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        if (name[0] != '\0' ? strcmp(p->name, name) == 0 : i == 0 && has_web_port(p)) {
            return p;
        }
    }
    return NULL;
}

/* --- choosing --- */

struct candidate {
    const Fly__V1__AppProcess *process;
    uint32_t port;
};

struct choice {
    struct candidate best;
    struct candidate tied; /* as likely as `best` */
    enum web_port rank;
};

static void consider(struct choice *c, struct candidate one, enum web_port rank)
{
    if (rank > c->rank) {
        *c = (struct choice){.best = one, .rank = rank};
    } else if (rank == c->rank && c->best.process != NULL &&
               (one.process != c->best.process || one.port != c->best.port)) {
        c->tied = one;
    }
}

static void consider_process(struct choice *c, const Fly__V1__AppProcess *p,
                             const Fly__V1__StoredRoute *wanted)
{
    if (wanted->port != 0 && p->web && p->port == wanted->port) {
        consider(c, (struct candidate){p, p->port}, WEB_PORT_USUAL);
    }
    for (size_t i = 0; i < p->n_publish; i++) {
        const Fly__V1__PublishedPort *port = p->publish[i];
        const struct candidate one = {p, port->target};
        if (!port->udp && wanted->port == port->target) {
            consider(c, one, WEB_PORT_USUAL);
        } else if (!port->udp && wanted->port == 0 &&
                   (port->loopback || wanted->service[0] != '\0')) {
            consider(c, one, web_port_of(port->target));
        }
    }
}

static bool refuse_tie(const Fly__V1__App *app, const struct choice *c, struct domain_refusal *r)
{
    return domain_refuse(r, FLY_FAILED_PRECONDITION, NAME_HINT,
                         "the domain could lead to %s/%s:%u or to %s/%s:%u", app->name,
                         c->best.process->name, c->best.port, app->name, c->tied.process->name,
                         c->tied.port);
}

static bool choose_listed_port(const Fly__V1__App *app, Fly__V1__StoredRoute *route,
                               struct domain_refusal *r)
{
    const Fly__V1__AppRelease *release = next_release(app);
    struct choice c = {.rank = WEB_PORT_OTHER_PROTOCOL};

    for (size_t i = 0; i < release->n_processes; i++) {
        if (route->service[0] == '\0' || strcmp(route->service, release->processes[i]->name) == 0) {
            consider_process(&c, release->processes[i], route);
        }
    }
    if (c.tied.process != NULL) {
        return refuse_tie(app, &c, r);
    }
    if (c.best.process == NULL && route->port != 0) {
        return domain_refuse(r, FLY_FAILED_PRECONDITION, NAME_HINT,
                             "no service of %s lists the port %u", app->name, route->port);
    }
    if (c.best.process == NULL) {
        return domain_refuse(r, FLY_FAILED_PRECONDITION, NAME_HINT, "%s%s%s has no web port",
                             app->name, route->service[0] != '\0' ? "/" : "", route->service);
    }
    route->service = c.best.process->name;
    route->port = c.best.port;
    return true;
}

static bool refuse_service(const Fly__V1__App *app, const char *service, struct domain_refusal *r)
{
    const Fly__V1__AppRelease *release = next_release(app);

    (void)domain_refuse(r, FLY_NOT_FOUND, NULL, "the app %s has no service %s: it has", app->name,
                        service);
    for (size_t i = 0; i < release->n_processes; i++) {
        const size_t used = strlen(r->text);
        (void)snprintf(r->text + used, sizeof r->text - used, "%s %s", i > 0 ? "," : "",
                       release->processes[i]->name);
    }
    return false;
}

/* The number that a user knows from a Compose file's `ports` is often the one on the edges. */
static bool check_inner_port(const Fly__V1__AppProcess *p, uint32_t port, struct domain_refusal *r)
{
    uint32_t meant = 0;
    bool is_inner = p->port == port;

    for (size_t i = 0; i < p->n_publish; i++) {
        is_inner = is_inner || p->publish[i]->target == port;
        meant = p->publish[i]->port == port && !p->publish[i]->udp ? p->publish[i]->target : meant;
    }
    return is_inner || meant == 0 ||
           domain_refuse(r, FLY_INVALID_ARGUMENT, "give the port on which the program listens",
                         "%u is a port of the edges, which leads to port %u of %s", port, meant,
                         p->name);
}

bool target_choose(const Fly__V1__App *app, Fly__V1__StoredRoute *route, struct domain_refusal *r)
{
    const Fly__V1__AppRelease *release = next_release(app);
    const Fly__V1__AppProcess *p = find_process(release, route->service);

    if (is_private(release)) {
        return domain_refuse(r, FLY_FAILED_PRECONDITION, "deploy it with --unset private first",
                             "the app %s is private, so no domain can serve it", app->name);
    }
    if (route->service[0] != '\0' && p == NULL) {
        return refuse_service(app, route->service, r);
    }
    if (route->port == 0 && p != NULL && has_web_port(p)) {
        /* A deploy may give the address to another Compose service, which then has the web port. */
        route->port = route->service[0] != '\0' && p->service != NULL ? p->port : 0;
        return true;
    }
    if (route->port != 0 && route->service[0] == '\0' && release->n_processes == 1) {
        route->service = release->processes[0]->name;
    }
    return route->port != 0 && route->service[0] != '\0'
               ? check_inner_port(find_process(release, route->service), route->port, r)
               : choose_listed_port(app, route, r);
}

static void consider_tls(struct choice *c, const Fly__V1__AppProcess *p, uint32_t port)
{
    if (port == HTTPS_PORT) {
        consider(c, (struct candidate){p, port}, WEB_PORT_USUAL);
    } else if (port == 8443 || port == 9443) {
        consider(c, (struct candidate){p, port}, WEB_PORT_UNKNOWN);
    }
}

bool target_choose_tls(const Fly__V1__App *app, Fly__V1__StoredRoute *route,
                       struct domain_refusal *r)
{
    const Fly__V1__AppRelease *release = next_release(app);
    const bool is_named = route->service[0] != '\0';
    struct choice c = {.rank = WEB_PORT_OTHER_PROTOCOL};

    if (route->port != 0 || is_private(release) ||
        (is_named && find_process(release, route->service) == NULL)) {
        return target_choose(app, route, r);
    }
    for (size_t i = 0; i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        if (is_named && strcmp(route->service, p->name) != 0) {
            continue;
        }
        consider_tls(&c, p, p->port);
        for (size_t k = 0; k < p->n_publish; k++) {
            consider_tls(&c, p, p->publish[k]->udp ? 0 : p->publish[k]->target);
        }
    }
    if (c.tied.process != NULL) {
        return refuse_tie(app, &c, r);
    }
    if (c.best.process == NULL) {
        return domain_refuse(r, FLY_FAILED_PRECONDITION, NAME_HINT,
                             "%s%s%s lists none of the HTTPS ports 443, 8443 and 9443", app->name,
                             is_named ? "/" : "", route->service);
    }
    route->service = c.best.process->name;
    route->port = c.best.port;
    return true;
}

/* --- following the releases --- */

static bool is_address_in(const Fly__V1__AppRelease *release, const Fly__V1__StoredRoute *route)
{
    const Fly__V1__AppProcess *p = find_process(release, "");

    return p != NULL && strcmp(p->name, route->service) == 0 &&
           (route->port == 0 || route->port == p->port);
}

bool target_is_address(const Fly__V1__App *app, const Fly__V1__StoredRoute *route)
{
    return route_is_default(route) ||
           (is_address_in(serving_release(app), route) && is_address_in(next_release(app), route));
}

enum target_guard target_guard_of(const Fly__V1__App *app, const Fly__V1__DomainRecord *r)
{
    enum target_guard guard = GUARD_NONE;

    for (size_t i = 0; !app->public_ports && i < r->n_routes; i++) {
        const Fly__V1__StoredRoute *route = r->routes[i];
        if (!route_has_password(route) || route->redirect[0] != '\0') {
            continue;
        }
        /* During a rollout, either release may answer at the address. */
        if (route_is_default(route) || is_address_in(serving_release(app), route) ||
            is_address_in(next_release(app), route)) {
            return GUARD_ADDRESS;
        }
        guard = GUARD_HOST_PORTS;
    }
    return guard;
}

uint16_t target_port(const Fly__V1__App *app, const Fly__V1__AppProcess *process,
                     const char *service, uint32_t port)
{
    if (process == NULL || is_private(serving_release(app)) ||
        (process->web && process->unpublished && process->service == NULL) ||
        (service[0] != '\0' && strcmp(process->name, service) != 0)) {
        return 0;
    }
    return (uint16_t)(port != 0 ? port : has_web_port(process) ? process->port : 0);
}

const Fly__V1__AppProcess *target_process(const Fly__V1__App *app,
                                          const Fly__V1__StoredRoute *route)
{
    return route->redirect[0] == '\0' ? find_process(serving_release(app), route->service) : NULL;
}

/* A deploy does not list the port that a Compose file publishes as port 80. */
static bool replaces_port_80(const Fly__V1__AppProcess *p)
{
    bool is_listed = false;

    for (size_t i = 0; i < p->n_publish; i++) {
        is_listed = is_listed || (!p->publish[i]->udp && p->publish[i]->target == p->port);
    }
    return p->port == HTTP_PORT || (p->service != NULL && !is_listed);
}

uint16_t target_http_port(const Fly__V1__App *app, const Fly__V1__StoredRoute *route)
{
    const Fly__V1__AppProcess *p = target_process(app, route);
    Fly__V1__StoredRoute plain = *route;

    if (p == NULL || p->port == route->port || !replaces_port_80(p)) {
        return 0;
    }
    plain.port = p->port;
    return target_is_address(app, &plain) ? (uint16_t)p->port : 0;
}

bool target_is_missing(const Fly__V1__App *app, const Fly__V1__StoredRoute *route,
                       char out[static DOMAIN_TEXT_SIZE])
{
    const Fly__V1__AppProcess *p = target_process(app, route);
    const bool is_named = route->service[0] != '\0';

    out[0] = '\0';
    if (route->redirect[0] != '\0') {
        return false;
    }
    if (is_private(serving_release(app))) {
        (void)snprintf(out, DOMAIN_TEXT_SIZE, "the app is private");
    } else if (p == NULL && is_named) {
        (void)snprintf(out, DOMAIN_TEXT_SIZE, "the app has no service %s", route->service);
    } else if (p == NULL || (route->port == 0 && !has_web_port(p))) {
        (void)snprintf(out, DOMAIN_TEXT_SIZE, "%s has no web port",
                       is_named ? route->service : "the app");
    }
    return out[0] != '\0';
}
