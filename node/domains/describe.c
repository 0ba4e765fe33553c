#include "node/domains/describe.h"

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

Fly__V1__Domain *domain_describe(const Fly__V1__DomainRecord *r,
                                 const Fly__V1__DomainRecord *overruled_by,
                                 const struct order_view *v, struct pool *pool)
{
    Fly__V1__Domain *out = pool_message(pool, &fly__v1__domain__descriptor);
    const bool ordering = order_is_running(r, v);
    const int64_t due_ms = order_due_ms(r);
    char conflict[DOMAIN_TEXT_SIZE];

    out->name = pool_text(pool, r->name);
    out->app = pool_text(pool, r->app);
    out->owner = pool_text(pool, r->owner);
    out->state = state_of(r, ordering, v->wall_ms);
    out->method = r->method;
    out->dns_provider = pool_text(pool, r->dns_provider);
    out->certificate = r->certificate != NULL ? copy_certificate(r->certificate, pool) : NULL;
    out->created_ms = r->claimed_ms;
    out->revision = r->revision;
    out->attempts = r->attempts;
    out->order_wanted = r->order_wanted;
    out->error = pool_text(pool, r->error);
    if (overruled_by != NULL) {
        (void)snprintf(conflict, sizeof conflict, "%s was added to %s's app %s first",
                       overruled_by->name, overruled_by->owner, overruled_by->app);
        out->state = "conflict";
        out->error = pool_text(pool, conflict);
    } else if (ordering) {
        out->ordering_node = pool_text(pool, r->order_node);
    } else if (due_ms != INT64_MAX) {
        out->next_order_ms = due_ms > v->wall_ms ? due_ms : v->wall_ms;
    }
    return out;
}
