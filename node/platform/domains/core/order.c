#include "node/platform/domains/core/order.h"

#include <string.h>

#include "proto/base/timeline.h"

enum {
    HTTP_LIMIT_MS = 5 * 60 * 1000,
    DNS_LIMIT_MS = 30 * 60 * 1000, /* some providers publish their zones only every 15 minutes */
    LIMIT_SLACK_MS = 60 * 1000,
    PAUSE_MIN_MS = 2000,
};

static int64_t lesser(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static int64_t greater(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

int64_t order_limit_ms(const Fly__V1__DomainRecord *r)
{
    return r->method == FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_DNS ? DNS_LIMIT_MS : HTTP_LIMIT_MS;
}

bool order_is_running(const Fly__V1__DomainRecord *r, const struct order_view *v)
{
    return r->order_node[0] != '\0' &&
           v->wall_ms - r->order_ms < order_limit_ms(r) + LIMIT_SLACK_MS && v->works_on(v->user, r);
}

/* After two thirds of the lifetime. A certificate that was already old when it arrived lasts for
 * half of its remaining time, so that a wrong clock causes no flood of orders. */
static int64_t renewal_ms(const Fly__V1__DomainCertificate *c)
{
    const int64_t regular_ms = c->not_after_ms - (c->not_after_ms - c->not_before_ms) / 3;

    return greater(regular_ms,
                   c->obtained_ms + greater((c->not_after_ms - c->obtained_ms) / 2, PAUSE_MIN_MS));
}

int64_t order_due_ms(const Fly__V1__DomainRecord *r, int64_t wall_ms)
{
    const int64_t retry_ms = timeline_is_ahead(r->retry_ms, wall_ms) ? 0 : r->retry_ms;

    if (!domain_uses_acme(r)) {
        return INT64_MAX;
    }
    return r->order_wanted || r->certificate == NULL
               ? retry_ms
               : greater(retry_ms, renewal_ms(r->certificate));
}

/* The pause after `attempts` failures. A short-lived certificate gets several tries before it
 * expires. */
static int64_t backoff_ms(const Fly__V1__DomainRecord *r, uint32_t attempts, int64_t wall_ms)
{
    const Fly__V1__DomainCertificate *c = r->certificate;
    int64_t pause_ms = ORDER_BACKOFF_MIN_MS;

    for (uint32_t i = 1; i < attempts && pause_ms < ORDER_BACKOFF_MAX_MS; i++) {
        pause_ms *= 2;
    }
    if (c != NULL && wall_ms < c->not_after_ms) {
        pause_ms =
            lesser(pause_ms, greater((c->not_after_ms - c->not_before_ms) / 16, PAUSE_MIN_MS));
    }
    return lesser(pause_ms, ORDER_BACKOFF_MAX_MS);
}

const Fly__V1__DomainRecord *order_next(const struct domain_set *set, const struct order_view *v)
{
    const Fly__V1__DomainRecord *running[ORDERS_MAX];
    const Fly__V1__DomainRecord *next = NULL;
    size_t count = 0;

    for (size_t i = 0; i < set->count && count < ORDERS_MAX; i++) {
        if (order_is_running(set->entries[i].record, v)) {
            running[count++] = set->entries[i].record;
        }
    }
    for (size_t i = 0; i < set->count && count < ORDERS_MAX; i++) {
        const Fly__V1__DomainRecord *r = set->entries[i].record;
        const int64_t due_ms = order_due_ms(r, v->wall_ms);
        size_t of_owner = 0;
        if (!domain_in_effect(&set->entries[i]) || set->entries[i].follows != NULL ||
            due_ms > v->wall_ms || (next != NULL && due_ms >= order_due_ms(next, v->wall_ms)) ||
            order_is_running(r, v)) {
            continue;
        }
        for (size_t k = 0; k < count; k++) {
            of_owner += strcmp(running[k]->owner, r->owner) == 0;
        }
        next = of_owner < ORDERS_OF_OWNER_MAX ? r : next;
    }
    return next;
}

Fly__V1__DomainRecord order_begin(const Fly__V1__DomainRecord *r, const struct order_view *v,
                                  char *thumbprint, uint64_t step_id)
{
    Fly__V1__DomainRecord out = *r;

    out.step++;
    out.step_id = step_id;
    /* If this node dies, another one repeats a first attempt at once. */
    out.retry_ms = v->wall_ms + (r->attempts > 0 ? backoff_ms(r, r->attempts, v->wall_ms) : 0);
    out.attempts++;
    out.order_node = v->node;
    out.order_generation = v->generation;
    out.order_ms = v->wall_ms;
    out.thumbprint = r->method == FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_HTTP ? thumbprint : "";
    return out;
}

bool order_matters(const Fly__V1__DomainRecord *r, const Fly__V1__DomainRecord *begun)
{
    return r->removed_ms == 0 && r->revision == begun->revision && r->change_id == begun->change_id;
}

bool order_end(const Fly__V1__DomainRecord *r, const Fly__V1__DomainRecord *begun,
               const struct order_outcome *outcome, Fly__V1__DomainRecord *out)
{
    Fly__V1__DomainCertificate *c = outcome->certificate;

    if (!order_matters(r, begun) || (c == NULL && domain_record_compare(r, begun) != 0)) {
        return false;
    }
    *out = *r;
    out->step++;
    out->step_id = outcome->step_id;
    out->order_node = "";
    if (c == NULL) {
        out->error = outcome->error;
        out->retry_ms = outcome->wall_ms + backoff_ms(r, r->attempts, outcome->wall_ms);
        return true;
    }
    c->obtained_ms = r->certificate != NULL
                         ? greater(outcome->wall_ms, r->certificate->obtained_ms + 1)
                         : outcome->wall_ms;
    out->certificate = c;
    out->pem = outcome->pem;
    out->order_wanted = false;
    out->attempts = 0;
    out->retry_ms = 0;
    out->error = "";
    return true;
}
