/*
 * apply_clock - COMMAND_CLOCK, which corrects stored times after the wall clock was wrong or the
 * slice was down for long (proto/base/timeline.h).
 */
#include "node/slice/core/state/apply_parts.h"
#include "proto/base/timeline.h"

static bool purges_are_ahead(const struct slice_state *s, int64_t wall_ms)
{
    return timeline_is_ahead((int64_t)s->core.totals.purged_mint_s * 1000, wall_ms);
}

bool slice_is_ahead(const struct slice_state *s, int64_t wall_ms)
{
    return timeline_is_possible(wall_ms) &&
           (purges_are_ahead(s, wall_ms) || work_plans_are_ahead(&s->work, wall_ms));
}

/* Leases are spared, and so are ends that were set after the downtime. */
static void shorten_lifetimes(struct slice_state *s, const struct skipped_time *skipped)
{
    for (uint32_t slot = 0; slot < slice_record_slots(s); slot++) {
        const struct slice_record *r =
            slice_vm_ends(s, slot) != 0 ? slice_record_at(s, slot) : NULL;
        if (r == NULL || r->number > skipped->last_vm || r->tenure.extended_s != 0) {
            continue;
        }
        struct slice_record *w = state_record_write(s, slot);
        int64_t *end_ms = w->tenure.held ? &w->tenure.limit_ms : &w->ends_ms;
        if (*end_ms != 0) {
            *end_ms = *end_ms > skipped->ms ? *end_ms - skipped->ms : 1;
        }
        state_settle(s);
    }
}

enum slice_code apply_clock(struct step *t, const struct command *c)
{
    const int64_t wall_ms = t->head->wall_ms;

    if (timeline_is_possible(wall_ms)) {
        if (purges_are_ahead(t->s, wall_ms)) {
            t->s->core.totals.purged_mint_s = (uint32_t)(wall_ms / 1000 - 1);
        }
        work_plans_restart(&t->s->work, wall_ms);
    }
    if (c->skipped.ms > 0) {
        shorten_lifetimes(t->s, &c->skipped);
        work_shorten_delays(&t->s->work, c->skipped.last_job, c->skipped.ms);
    }
    return SLICE_OK;
}
