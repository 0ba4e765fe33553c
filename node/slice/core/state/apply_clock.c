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

static void shorten_lifetimes(struct slice_state *s, const struct skipped_time *skipped)
{
    for (uint32_t slot = 0; slot < slice_record_slots(s); slot++) {
        const int64_t ends_ms = slice_vm_ends(s, slot);
        if (ends_ms != 0 && slice_record_at(s, slot)->number <= skipped->last_vm) {
            state_record_write(s, slot)->ends_ms =
                ends_ms > skipped->ms ? ends_ms - skipped->ms : 1;
            state_settle(s);
        }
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
