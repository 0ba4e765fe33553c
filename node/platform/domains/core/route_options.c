#include "node/platform/domains/core/route_options.h"

#include <string.h>

#include "node/platform/domains/core/target.h"

#define METHOD(name) FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_##name
#define INVALID(r, ...) domain_refuse(r, FLY_INVALID_ARGUMENT, NULL, __VA_ARGS__)

static bool check_exempt_paths(const Fly__V1__ChangeDomainRequest *q, const char *path,
                               struct domain_refusal *r)
{
    char exempt[ROUTE_PATH_MAX + 1];

    if (q->n_exempt_paths > 0 && q->no_exempt_paths) {
        return INVALID(r, "a request cannot both set and remove the exempt paths");
    }
    if (q->n_exempt_paths > ROUTE_EXEMPT_MAX) {
        return INVALID(r, "a route is limited to %d exempt paths", ROUTE_EXEMPT_MAX);
    }
    for (size_t i = 0; i < q->n_exempt_paths; i++) {
        const char *invalid = route_path_parse(q->exempt_paths[i], exempt);
        if (invalid != NULL) {
            return INVALID(r, "invalid exempt path: %s", invalid);
        }
        if (!route_path_is_above(path, exempt)) {
            return domain_refuse(r, FLY_INVALID_ARGUMENT,
                                 "give the whole path, as a visitor sends it",
                                 "the exempt path %s is not below %s", exempt, path);
        }
    }
    return true;
}

bool route_options_check(const Fly__V1__ChangeDomainRequest *q, const char *path,
                         struct domain_refusal *r)
{
    const bool has_options = domain_request_has_route_options(q);

    if (has_options && q->change != FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_ADD_ROUTE_OPTIONS) {
        return INVALID(r, "this change takes no options for a prefix or for exempt paths");
    }
    if (q->dashboard && (has_options || q->method == METHOD(PASSTHROUGH))) {
        return INVALID(r, "the dashboard's domain takes no passthrough, prefix or exempt path");
    }
    if (q->strip_prefix && q->keep_prefix) {
        return INVALID(r, "a request cannot both strip and keep the prefix");
    }
    if (q->strip_prefix && strcmp(path, "/") == 0) {
        return INVALID(r, "the path / has no prefix to strip");
    }
    return check_exempt_paths(q, path, r);
}

/* --- TLS passthrough --- */

bool route_options_pass_tls(const struct route_request *request, const char *name)
{
    const Fly__V1__DomainRecord *lead = domain_lead(request->set, name);

    return request->q->method == METHOD(DEFAULT) ? lead != NULL && domain_passes_tls(lead)
                                                 : request->q->method == METHOD(PASSTHROUGH);
}

/* The path of any route of the name except "/"; NULL: there is none. */
static const char *find_longer_path(const struct domain_set *set, const char *name)
{
    for (size_t i = domain_seek(set, name, "", ""); domain_is_at(set, i, name); i++) {
        const Fly__V1__DomainRecord *r = set->entries[i].record;
        const char *last = r->n_routes > 0 ? r->routes[r->n_routes - 1]->path : "/";
        if (domain_in_effect(&set->entries[i]) && strcmp(last, "/") != 0) {
            return last;
        }
    }
    return NULL;
}

bool route_options_check_tls(const struct route_request *request, const char *name,
                             struct domain_refusal *r)
{
    const Fly__V1__ChangeDomainRequest *q = request->q;
    const Fly__V1__DomainRecord *lead = domain_lead(request->set, name);
    const bool has_path = strcmp(request->draft->path, "/") != 0;
    const bool passes = route_options_pass_tls(request, name);
    const bool passed = lead != NULL && domain_passes_tls(lead);

    if ((has_path && (passes || passed)) ||
        (passes && (q->password[0] != '\0' || q->redirect[0] != '\0'))) {
        return domain_refuse(r, FLY_FAILED_PRECONDITION,
                             "set that in the app's own proxy, or first give the domain a "
                             "certificate with --http, --dns or --cert",
                             "with TLS passthrough the edges cannot read the requests for %s, so "
                             "it can have no path, password or redirect",
                             name);
    }
    const char *longer = passes ? find_longer_path(request->set, name) : NULL;
    if (longer != NULL) {
        return domain_refuse(r, FLY_FAILED_PRECONDITION,
                             "remove it first with `flyrpc domains remove`",
                             "TLS passthrough would bypass the route %s%s", name, longer);
    }
    if (passes && route_has_password(&request->draft->route) && !q->no_password) {
        return domain_refuse(r, FLY_FAILED_PRECONDITION, "give --no-password too",
                             "TLS passthrough would bypass the password of %s", name);
    }
    return true;
}

/* --- prefixes and exempt paths --- */

static bool has_same_target(const Fly__V1__App *app, const Fly__V1__StoredRoute *a,
                            const Fly__V1__StoredRoute *b)
{
    return (strcmp(a->service, b->service) == 0 && a->port == b->port) ||
           (target_is_address(app, a) && target_is_address(app, b));
}

/* A new route within a stripped one, such as one that only adds a password, must give the program
 * the same paths as before. */
static char *inherited_prefix(const struct route_request *request, const char *name)
{
    const Fly__V1__StoredRoute *route = &request->draft->route;
    const Fly__V1__StoredRoute *above =
        request->present != NULL ? route_match(request->present, route->path) : NULL;

    return above != NULL && above == domain_route_for(request->set, name, route->path) &&
                   has_same_target(request->app, above, route)
               ? above->stripped_prefix
               : "";
}

static bool take_prefix(const struct route_request *request, const char *name, bool is_new,
                        struct domain_refusal *r)
{
    const Fly__V1__ChangeDomainRequest *q = request->q;
    Fly__V1__StoredRoute *route = &request->draft->route;
    const bool redirects = route->redirect[0] != '\0';

    if (q->strip_prefix && redirects) {
        return INVALID(r, "a redirect has no prefix to strip: it already replaces its path");
    }
    if (q->strip_prefix) {
        route->stripped_prefix = route->path;
    } else if (q->keep_prefix || redirects) {
        route->stripped_prefix = "";
    } else if (is_new) {
        route->stripped_prefix = inherited_prefix(request, name);
    }
    return true;
}

static bool is_listed(const Fly__V1__StoredRoute *route, const char *path)
{
    for (size_t i = 0; i < route->n_exempt_paths; i++) {
        if (route_path_compare(route->exempt_paths[i], path) == 0) {
            return true;
        }
    }
    return false;
}

static bool take_exempt_paths(const struct route_request *request, const char *name,
                              struct domain_refusal *r)
{
    const Fly__V1__ChangeDomainRequest *q = request->q;
    struct route_draft *draft = request->draft;
    Fly__V1__StoredRoute *route = &draft->route;

    if (q->n_exempt_paths > 0 && !route_has_password(route)) {
        return domain_refuse(r, FLY_FAILED_PRECONDITION, "give --password too",
                             "%s%s has no password from which a path could be exempt", name,
                             route->path);
    }
    if (q->n_exempt_paths > 0 || q->no_exempt_paths || !route_has_password(route)) {
        route->exempt_paths = draft->exempt_paths;
        route->n_exempt_paths = 0;
    }
    for (size_t i = 0; i < q->n_exempt_paths; i++) {
        char *path = draft->exempt_texts[i];
        (void)route_path_parse(q->exempt_paths[i], path);
        const Fly__V1__StoredRoute *serving = domain_route_for(request->set, name, path);
        if (serving != NULL && route_path_is_above(route->path, serving->path)) {
            return domain_refuse(r, FLY_FAILED_PRECONDITION, "change that route instead",
                                 "the path %s belongs to the route %s%s", path, name,
                                 serving->path);
        }
        if (!is_listed(route, path)) {
            route->exempt_paths[route->n_exempt_paths++] = path;
        }
    }
    return true;
}

bool route_options_take(const struct route_request *request, const char *name, bool is_new,
                        struct domain_refusal *r)
{
    return take_prefix(request, name, is_new, r) && take_exempt_paths(request, name, r);
}

bool route_options_equal(const Fly__V1__StoredRoute *a, const Fly__V1__StoredRoute *b)
{
    bool equal = strcmp(a->stripped_prefix, b->stripped_prefix) == 0 &&
                 a->n_exempt_paths == b->n_exempt_paths;

    for (size_t i = 0; equal && i < a->n_exempt_paths; i++) {
        equal = strcmp(a->exempt_paths[i], b->exempt_paths[i]) == 0;
    }
    return equal;
}
