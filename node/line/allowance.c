#include "node/line/allowance.h"

#include <string.h>

#include "node/admin/front_uses.h"
#include "node/line/core/saving.h"
#include "node/placement/front_quota.h"
#include "node/slice/host.h"

static bool add_part(const struct front *f, const struct line_demand *d, struct allowance *a)
{
    struct launch_spec spec = demand_as_launch(f, d);

    spec.terms.reserved = true; /* the time is judged apart */
    return front_quota_want(f, &a->core.limit, &spec, demand_needs(d), &a->core.wanted);
}

static bool is_same_quota(const struct quota *a, const struct quota *b)
{
    char first[QUOTA_TEXT_SIZE];
    char second[QUOTA_TEXT_SIZE];

    return strcmp(quota_format(a, &a->max, first), quota_format(b, &b->max, second)) == 0;
}

/* False: the quota would never allow the demand. */
static bool measure(struct allowance *a, const struct front *f, const struct read_demand *read)
{
    const struct quota_use nothing = quota_nothing(&read->quota);
    bool may_fit = true;

    *a = (struct allowance){true,
                            {read->quota, nothing, nothing},
                            catalog_version(f->config.catalog),
                            read->parts[0].stay_s,
                            read->until_s};
    for (uint32_t i = 0; i < read->part_count && may_fit; i++) {
        may_fit = add_part(f, &read->parts[i], a);
    }
    return may_fit && quota_judge(&a->core.limit, &nothing, &a->core.wanted) != QUOTA_NEVER;
}

void allowance_measure(struct allowance *a, const struct front *f, const struct read_demand *read)
{
    a->has_quota = read->has_quota && measure(a, f, read);
}

bool allowance_update(struct allowance *a, const struct front *f, const struct front_request *in,
                      const struct read_demand *read)
{
    const Fly__V1__Demand *message = ((const Fly__V1__WaitRequest *)in->message)->demand;
    const uint64_t version = catalog_version(f->config.catalog);
    struct refusal r;

    if (!read->has_quota) {
        a->has_quota = false;
        return true;
    }
    /* A demand need not state its time. */
    if (!message->program && read->quota.ttl_s != 0 && read->ttl_s > read->quota.ttl_s) {
        front_quota_say_too_long(in->user->subject, read->quota.ttl_s, &r);
        refusal_send(in->call, &r);
        return false;
    }
    a->stay_s = read->parts[0].stay_s;
    if (a->has_quota && a->catalog_version == version &&
        is_same_quota(&a->core.limit, &read->quota)) {
        return true;
    }
    if (!measure(a, f, read)) {
        front_quota_say_never(in->user->subject, &a->core.limit, &r);
        refusal_send(in->call, &r);
        return false;
    }
    return true;
}

/* When its VMs would end, if they began now. */
static int64_t end_ms_of(const struct allowance *a, const struct front *f)
{
    return stay_end_ms(&(struct vm_terms){.until_s = a->until_s}, a->stay_s,
                       front_wall_ms(f, host_now()));
}

bool allowance_count(struct allowance *a, const struct front *f, struct line_place *p)
{
    struct line_quota *q = &a->core;

    p->quota = a->has_quota ? q : NULL;
    return a->has_quota && front_uses_recent(f, p->subject, &q->limit, end_ms_of(a, f), &q->used) &&
           quota_judge(&q->limit, &q->used, &q->wanted) != QUOTA_FITS;
}

bool allowance_is_saved(const struct line *l, const struct line_view *view,
                        const struct line_place *p, int64_t now_ms)
{
    const struct line_quota *q = p->quota;
    const struct line_place *waiter = q != NULL ? saving_waiter(l, p) : NULL;

    return waiter != NULL && waiter->quota != NULL &&
           quota_judge(&q->limit, &q->used, &q->wanted) == QUOTA_FITS &&
           saving_holds_back(waiter, view, now_ms, &q->wanted);
}
