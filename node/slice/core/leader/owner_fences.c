/*
 * owner_fences - what an owner does for holders that a lost part of its log may have known.
 */
#include "node/slice/core/leader/owner_parts.h"

int64_t owner_unfenced_loss(const struct owner *o)
{
    const struct slice_totals *sum = slice_totals(o->state);
    const bool is_recent = sum->slice_ms - sum->lost_ms < FLY_LEASE_MAX_S * INT64_C(1000);

    return o->config.awaits_fences && is_recent && sum->lost_ms != o->fenced_loss ? sum->lost_ms
                                                                                  : 0;
}

void owner_set_fenced(struct owner *o)
{
    o->fenced_loss = slice_totals(o->state)->lost_ms;
}

bool owner_awaits_fences(const struct owner *o)
{
    return (o->config.awaits_fences && o->loss_asked) || owner_unfenced_loss(o) != 0;
}
