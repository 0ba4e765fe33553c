#include "node/platform/domains/core/route_change.h"

#include <stdio.h>
#include <string.h>

#include "node/platform/domains/core/route_options.h"
#include "node/platform/domains/core/target.h"

enum { REDIRECTS_MAX = 20 }; /* as in browsers */

#define CHANGE(name) FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_##name
#define INVALID(r, ...) domain_refuse(r, FLY_INVALID_ARGUMENT, NULL, __VA_ARGS__)

static bool names_target(const Fly__V1__ChangeDomainRequest *q)
{
    return q->service[0] != '\0' || q->port != 0 || q->redirect[0] != '\0';
}

static bool check_password(const Fly__V1__ChangeDomainRequest *q, struct domain_refusal *r)
{
    const size_t size = strlen(q->password);

    if (size > 0 && q->no_password) {
        return INVALID(r, "a request cannot both set and remove the password");
    }
    if (size > 0 && (size < ROUTE_PASSWORD_MIN || size > ROUTE_PASSWORD_MAX)) {
        return INVALID(r, "a password must have %d to %d bytes", ROUTE_PASSWORD_MIN,
                       ROUTE_PASSWORD_MAX);
    }
    if (size == 0 && q->user[0] != '\0') {
        return INVALID(r, "a user needs a password");
    }
    return route_name_valid(q->user) ||
           INVALID(r, "a user's name consists of up to %d letters, digits and -._@",
                   ROUTE_NAME_MAX);
}

bool route_change_check(const Fly__V1__ChangeDomainRequest *q, struct domain_refusal *r)
{
    char text[ROUTE_REDIRECT_MAX + 1];
    const char *invalid = route_path_parse(q->path, text);
    const bool has_path = strcmp(text, "/") != 0;
    const bool has_settings = names_target(q) || q->password[0] != '\0' || q->no_password;

    if (invalid != NULL) {
        return INVALID(r, "invalid path: %s", invalid);
    }
    if (!route_options_check(q, text, r)) {
        return false;
    }
    if (q->change != CHANGE(ADD_ROUTE) && q->change != CHANGE(ADD_ROUTE_OPTIONS) &&
        (has_settings || (has_path && q->change != CHANGE(REMOVE_ROUTE)))) {
        return INVALID(r, "this change takes no path, service, port, redirect or password");
    }
    if (q->dashboard && (has_settings || has_path || q->app[0] != '\0')) {
        return INVALID(r, "the dashboard's domain takes no app, path, redirect or password");
    }
    invalid = q->redirect[0] != '\0' ? route_redirect_parse(q->redirect, text) : NULL;
    if (invalid != NULL) {
        return INVALID(r, "invalid redirect: %s", invalid);
    }
    if (q->redirect[0] != '\0' && (q->service[0] != '\0' || q->port != 0)) {
        return INVALID(r, "a redirect takes no service or port");
    }
    if (!route_name_valid(q->service) || q->port > UINT16_MAX) {
        return INVALID(r, "the service or the port is invalid");
    }
    return check_password(q, r);
}

/* Returns the URL's path. `name` is the domain that serves the URL, which may be a wildcard; "":
 * none does. The domain `own` counts even if the set does not have it yet. */
static const char *locate(const struct domain_set *set, const char *own, const char *url,
                          char name[static DOMAIN_NAME_SIZE])
{
    const char *host = strstr(url, "://") + 3;
    const char *path = host + strcspn(host, "/");
    const char *dot = memchr(host, '.', (size_t)(path - host));
    char text[DOMAIN_NAME_SIZE];

    for (int wildcard = 0; wildcard <= (dot != NULL); wildcard++) {
        const char *from = wildcard ? dot : host;
        (void)snprintf(text, sizeof text, "%s%.*s", wildcard ? "*" : "", (int)(path - from), from);
        if (domain_name_parse(text, name) == NULL &&
            (strcmp(name, own) == 0 || domain_lead(set, name) != NULL)) {
            return path;
        }
    }
    name[0] = '\0';
    return path;
}

/* Whether the redirect's URL would be served by the route itself, even after other redirects. */
static bool is_loop(const struct domain_set *set, const char *own,
                    const Fly__V1__StoredRoute *route)
{
    char urls[2][2 * ROUTE_REDIRECT_MAX + 2];
    const char *url = route->redirect;
    char name[DOMAIN_NAME_SIZE];

    for (size_t hop = 0; hop < REDIRECTS_MAX; hop++) {
        const char *path = locate(set, own, url, name);
        const Fly__V1__StoredRoute *next = domain_route_for(set, name, path);
        if (strcmp(name, own) == 0 && route_path_covers(route->path, path) &&
            (next == NULL || strlen(next->path) <= strlen(route->path))) {
            return true;
        }
        if (next == NULL || next->redirect[0] == '\0') {
            return false;
        }
        const char *rest = path + (next->path[1] != '\0' ? strlen(next->path) : 0);
        const size_t size = strlen(next->redirect);
        (void)snprintf(urls[hop % 2], sizeof urls[0], "%.*s%.*s",
                       (int)(size - (next->redirect[size - 1] == '/')), next->redirect,
                       ROUTE_REDIRECT_MAX, rest);
        url = urls[hop % 2];
    }
    return false;
}

static bool lacks_https(const struct route_request *request, const char *own, const char *url)
{
    const Fly__V1__DomainMethod none = FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_NONE;
    char name[DOMAIN_NAME_SIZE];

    (void)locate(request->set, own, url, name);
    const Fly__V1__DomainRecord *lead = domain_lead(request->set, name);
    return strcmp(name, own) == 0 && request->q->method != 0 ? request->q->method == none
                                                             : lead != NULL && lead->method == none;
}

static bool take_target(const struct route_request *request, const char *name,
                        struct domain_refusal *r)
{
    const Fly__V1__ChangeDomainRequest *q = request->q;
    struct route_draft *draft = request->draft;
    Fly__V1__StoredRoute *route = &draft->route;
    const bool passes_tls = route_options_pass_tls(request, name);
    /* A port speaks either TLS or plain HTTP, so the other kind of domain needs another port. */
    const bool fits =
        passes_tls == (request->present != NULL && domain_passes_tls(request->present));

    if (q->dashboard || (!names_target(q) && !route_is_default(route) && fits)) {
        return true;
    }
    route->service = q->service;
    route->port = q->port;
    route->redirect = "";
    if (q->redirect[0] == '\0') {
        return passes_tls ? target_choose_tls(request->app, route, r)
                          : target_choose(request->app, route, r);
    }
    (void)route_redirect_parse(q->redirect, draft->redirect);
    if (strstr(q->redirect, "://") == NULL && lacks_https(request, name, draft->redirect)) {
        (void)snprintf(draft->redirect, sizeof draft->redirect, "http://%s", q->redirect);
    }
    route->redirect = draft->redirect;
    return !is_loop(request->set, name, route) ||
           INVALID(r, "the redirect to %s would lead to itself", route->redirect);
}

/* A new path below a protected one would silently open that part of the domain. */
static bool take_password(const struct route_request *request, const char *name, bool is_new,
                          struct domain_refusal *r)
{
    struct route_draft *draft = request->draft;
    Fly__V1__StoredRoute *route = &draft->route;
    const Fly__V1__StoredRoute *above = domain_route_for(request->set, name, route->path);

    if (request->q->password[0] != '\0') {
        route->user = draft->user;
        route->salt = (ProtobufCBinaryData){sizeof draft->salt, draft->salt};
        route->password_hash =
            (ProtobufCBinaryData){sizeof draft->password_hash, draft->password_hash};
    } else if (request->q->no_password) {
        route->user = "";
        route->salt = route->password_hash = (ProtobufCBinaryData){0};
    } else if (is_new && above != NULL && route_protects(above, route->path) &&
               route_path_compare(above->path, route->path) != 0) {
        return domain_refuse(r, FLY_FAILED_PRECONDITION, "give --password, or --no-password",
                             "%s%s has a password, which would not cover the new path %s", name,
                             above->path, route->path);
    }
    return true;
}

static bool is_same(const Fly__V1__StoredRoute *a, const Fly__V1__StoredRoute *b)
{
    return strcmp(a->path, b->path) == 0 && strcmp(a->service, b->service) == 0 &&
           a->port == b->port && strcmp(a->redirect, b->redirect) == 0 &&
           a->salt.data == b->salt.data && route_options_equal(a, b);
}

/* Stores the present routes without the draft's path, and then `added` unless it is NULL. Returns
 * their number. A plain domain stores no route. */
static size_t store_routes(const struct route_request *request, Fly__V1__StoredRoute *added,
                           Fly__V1__DomainRecord *out)
{
    Fly__V1__StoredRoute **list = request->draft->routes;
    const size_t before = request->present != NULL ? route_count(request->present) : 0;
    size_t count = 0;

    for (size_t i = 0; i < before; i++) {
        const Fly__V1__StoredRoute *route = route_at(request->present, i);
        const int order = route_path_compare(route->path, request->draft->path);
        if (order > 0 && added != NULL) {
            list[count++] = added;
            added = NULL;
        }
        if (order != 0) {
            list[count++] = (Fly__V1__StoredRoute *)(uintptr_t)route;
        }
    }
    if (added != NULL) {
        list[count++] = added;
    }
    const bool is_plain = count == 1 && strcmp(list[0]->path, "/") == 0 &&
                          route_is_default(list[0]) && !route_has_password(list[0]) &&
                          !domain_is_dashboard(out);
    if (count > 0) {
        out->routes = list;
        out->n_routes = is_plain ? 0 : count;
    }
    return count;
}

/* Each route may cost the edges a socket and a backend. */
static bool is_within_limits(const struct route_request *request, const Fly__V1__DomainRecord *next)
{
    size_t count = next->n_routes;

    for (size_t i = 0; i < request->set->count; i++) {
        const struct domain_entry *entry = &request->set->entries[i];
        if (entry->live && entry->record != request->present &&
            strcmp(entry->record->owner, next->owner) == 0) {
            count += entry->record->n_routes;
        }
    }
    return next->n_routes <= (request->present != NULL ? request->present->n_routes : 0) ||
           (next->n_routes <= ROUTES_MAX && count <= ROUTES_OF_OWNER_MAX);
}

bool route_change_add(const struct route_request *request, Fly__V1__DomainRecord *out,
                      bool *changed, struct domain_refusal *r)
{
    struct route_draft *draft = request->draft;

    (void)route_path_parse(request->q->path, draft->path);
    const Fly__V1__StoredRoute *old =
        request->present != NULL ? route_find(request->present, draft->path) : NULL;
    draft->route = old != NULL ? *old : (Fly__V1__StoredRoute)FLY__V1__STORED_ROUTE__INIT;
    draft->route.path = draft->path;
    if (!route_options_check_tls(request, out->name, r) || !take_target(request, out->name, r) ||
        !take_password(request, out->name, old == NULL, r) ||
        !route_options_take(request, out->name, old == NULL, r)) {
        return false;
    }
    *changed = old == NULL || !is_same(old, &draft->route);
    (void)store_routes(request, &draft->route, out);
    return is_within_limits(request, out) ||
           domain_refuse(r, FLY_RESOURCE_EXHAUSTED, NULL,
                         "an app is limited to %d routes in one domain, and a user to %d in all",
                         ROUTES_MAX, ROUTES_OF_OWNER_MAX);
}

bool route_change_remove(const struct route_request *request, Fly__V1__DomainRecord *out,
                         bool *was_last, struct domain_refusal *r)
{
    (void)route_path_parse(request->q->path, request->draft->path);
    if (route_find(request->present, request->draft->path) == NULL) {
        return domain_refuse(r, FLY_NOT_FOUND, "list domains with `flyrpc domains list`",
                             "the app %s has no route %s%s", out->app, out->name,
                             request->draft->path);
    }
    *was_last = store_routes(request, NULL, out) == 0;
    return true;
}
