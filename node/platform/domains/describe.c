#include "node/platform/domains/describe.h"

#include <stdio.h>

static char *state_of(const Fly__V1__DomainRecord *r, bool ordering, int64_t wall_ms)
{
    if (r->removed_ms != 0) {
        return "removed";
    }
    if (r->certificate != NULL) {
        return wall_ms < r->certificate->not_after_ms ? "active" : "expired";
    }
    if (!domain_uses_acme(r)) {
        return "active";
    }
    return r->error[0] != '\0' && !ordering ? "failed" : "pending";
}

static Fly__V1__DomainCertificate *copy_certificate(const Fly__V1__DomainCertificate *c,
                                                    struct pool *pool)
{
    Fly__V1__DomainCertificate *out = pool_message(pool, &fly__v1__domain_certificate__descriptor);

    out->not_before_ms = c->not_before_ms;
    out->not_after_ms = c->not_after_ms;
    out->issuer = pool_text(pool, c->issuer);
    out->fingerprint = pool_text(pool, c->fingerprint);
    out->obtained_ms = c->obtained_ms;
    return out;
}

static void copy_routes(const Fly__V1__DomainRecord *r, Fly__V1__Domain *domain, struct pool *pool)
{
    domain->routes = (Fly__V1__DomainRoute **)pool_take(pool, route_count(r) + 1, sizeof(void *));
    for (; domain->n_routes < route_count(r); domain->n_routes++) {
        const Fly__V1__StoredRoute *stored = route_at(r, domain->n_routes);
        Fly__V1__DomainRoute *out = pool_message(pool, &fly__v1__domain_route__descriptor);
        out->path = pool_text(pool, stored->path);
        out->service = pool_text(pool, stored->service);
        out->port = stored->port;
        out->redirect = pool_text(pool, stored->redirect);
        out->user = pool_text(pool, stored->user);
        out->stripped_prefix = pool_text(pool, stored->stripped_prefix);
        out->exempt_paths = (char **)pool_take(pool, ROUTE_EXEMPT_MAX, sizeof(char *));
        for (size_t i = 0; i < stored->n_exempt_paths; i++) {
            out->exempt_paths[out->n_exempt_paths++] = pool_text(pool, stored->exempt_paths[i]);
        }
        domain->routes[domain->n_routes] = out;
    }
}

Fly__V1__Domain *domain_describe(const Fly__V1__DomainRecord *r, const Fly__V1__DomainRecord *lead,
                                 const Fly__V1__DomainRecord *overruled_by,
                                 const struct order_view *v, struct pool *pool)
{
    Fly__V1__Domain *out = pool_message(pool, &fly__v1__domain__descriptor);
    const bool ordering = order_is_running(lead, v);
    const int64_t due_ms = order_due_ms(lead, v->wall_ms);
    char conflict[DOMAIN_TEXT_SIZE];

    out->name = pool_text(pool, r->name);
    out->dashboard = domain_is_dashboard(r);
    out->app = pool_text(pool, out->dashboard ? "" : r->app);
    out->owner = pool_text(pool, out->dashboard ? "" : r->owner);
    copy_routes(r, out, pool);
    out->state = state_of(lead, ordering, v->wall_ms);
    out->method = lead->method;
    out->dns_provider = pool_text(pool, lead->dns_provider);
    out->certificate = lead->certificate != NULL ? copy_certificate(lead->certificate, pool) : NULL;
    out->created_ms = r->claimed_ms;
    out->revision = r->revision;
    out->attempts = lead->attempts;
    out->order_wanted = lead->order_wanted;
    out->error = pool_text(pool, lead->error);
    if (overruled_by != NULL) {
        (void)snprintf(conflict, sizeof conflict, "%s was added to %s's app %s first",
                       overruled_by->name, overruled_by->owner, overruled_by->app);
        out->state = "conflict";
        out->error = pool_text(pool, conflict);
    } else if (ordering) {
        out->ordering_node = pool_text(pool, lead->order_node);
    } else if (due_ms != INT64_MAX) {
        out->next_order_ms = due_ms > v->wall_ms ? due_ms : v->wall_ms;
    }
    return out;
}
