#include "node/line/core/saving.h"

struct line_place *saving_waiter(const struct line *l, const struct line_place *p)
{
    /* The waiter may be waiting for the job of a nested request. */
    if (p->nested) {
        return NULL;
    }
    const uint64_t user = line_user_id(p->subject);

    for (struct line_place *q = line_next(l, NULL); q != NULL && line_precedes(q, p);
         q = line_next(l, q)) {
        if (q->at_quota && q->user == user) {
            return q;
        }
    }
    return NULL;
}

static struct quota_use sum_later_vms(const struct line_place *waiter, const struct line_view *view,
                                      int64_t now_ms)
{
    const int64_t until_ms =
        line_ahead_until_ms((int64_t)(waiter->ticket.arrived_us / 1000), now_ms + view->clock_ms);
    struct quota_use sum = quota_nothing(&waiter->quota->limit);

    for (const struct line_holding *h = NULL;
         (h = view->source->next_held(view, waiter->user, h)) != NULL;) {
        if (!h->is_booking && h->since_ms > until_ms) {
            quota_add_vms(&sum, 1, h->share.size.millicores, h->share.size.memory_bytes,
                          &h->share.devices);
        }
    }
    return sum;
}

/* The limits are numbered: VMs, cores, memory, and then the quota's kinds of device. */
enum { FIRST_KIND = 3 };

static uint64_t amount(const struct quota *quota, const struct quota_use *use, uint32_t limit)
{
    if (limit < FIRST_KIND) {
        return limit == 0 ? use->vms : limit == 1 ? use->millicores : use->memory_bytes;
    }
    const struct device_count *kind =
        device_counts_find(&use->devices, quota->max.devices.kinds[limit - FIRST_KIND].name);

    return kind != NULL ? kind->count : 0;
}

bool saving_holds_back(const struct line_place *waiter, const struct line_view *view,
                       int64_t now_ms, const struct quota_use *request)
{
    const struct quota *quota = &waiter->quota->limit;
    const struct quota_use *used = &waiter->quota->used;
    const struct quota_use *wanted = &waiter->quota->wanted;
    const struct quota_use later = sum_later_vms(waiter, view, now_ms);
    bool competes = false;

    for (uint32_t i = 0; i < FIRST_KIND + quota->max.devices.kind_count; i++) {
        const uint64_t max = amount(quota, &quota->max, i);
        const uint64_t needed = amount(quota, used, i) + amount(quota, wanted, i);
        if (needed <= max || (max == 0 && i < FIRST_KIND) || amount(quota, wanted, i) == 0) {
            continue;
        }
        if (needed - max > amount(quota, &later, i)) {
            return false;
        }
        competes = competes || amount(quota, request, i) > 0;
    }
    return competes;
}
