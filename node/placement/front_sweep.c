/*
 * front_sweep - keys that are at home here and whose VM is elsewhere: moves the sweep's calls
 * (node/placement/core/sweep.h) and lends it the records.
 */
#include "node/placement/feature_state.h"
#include "node/placement/launch.h"
#include "node/server/handler.h"
#include "proto/base/check.h"

static enum sweep_found away_at(void *user, uint32_t slot, struct key_away *out)
{
    struct owner *owner = user;

    if (slot >= slice_record_slots(owner_state(owner))) {
        return SWEEP_END;
    }
    return owner_away_at(owner, slot, out) ? SWEEP_AWAY : SWEEP_NOTHING;
}

static void move_calls(struct front *f, struct owner_now now)
{
    struct launch_call out;

    while (sweep_next_call(&placement_state(f)->sweep, &out)) {
        const struct stream *st = streams_find(f->config.streams, out.to);
        if (st != NULL && st->forgotten) { /* what it had is given up: nothing will come of it */
            const struct owner_answer lost = {
                .cookie = out.call.cookie, .kind = out.call.kind, .code = OWNER_KEY_EXPIRED};
            sweep_receive(&placement_state(f)->sweep, &lost, now.boot_ms);
        } else if (!router_call(f->config.router, out.to, &out.call, NULL, NULL, now)) {
            sweep_not_sent(&placement_state(f)->sweep, out.call.cookie, now.boot_ms);
        }
    }
}

/* The node's own slice takes turns with those that it leads for nodes that are gone. */
static uint32_t slice_after(const struct front *f, uint32_t current)
{
    bool is_past = current == f->config.tag;

    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        const uint32_t tag = streams_at(f->config.streams, i)->tag;
        if (is_past && tag != f->config.tag && router_owner(f->config.router, tag) != NULL &&
            directory_host(f->config.directory, tag) == NULL) {
            return tag;
        }
        is_past = is_past || tag == current;
    }
    return f->config.tag;
}

void front_sweep_tick(struct front *f, struct owner_now now)
{
    struct sweep *sweep = &placement_state(f)->sweep;

    if (f->host == NULL || f->stopping || now.boot_ms < sweep_deadline(sweep)) {
        return;
    }
    struct owner *owner = router_owner(f->config.router, sweep->tag);
    const bool speaks = owner != NULL && owner_quarantined(owner) == NULL;
    const uint64_t rounds = sweep->counters.rounds;
    if (speaks) {
        const struct sweep_source source = {.user = owner, .at = away_at};
        sweep->allowance_ms = directory_peer_allowance_ms(f->config.directory);
        sweep_tick(sweep, &source, now.boot_ms, owner_slice_ms(owner, now));
        move_calls(f, now);
    }
    if ((!speaks || sweep->counters.rounds != rounds) && slice_after(f, sweep->tag) != sweep->tag) {
        sweep_move_to(sweep, slice_after(f, sweep->tag), now.boot_ms);
    }
}

void front_sweep_answer(struct front *f, const struct owner_answer *answer, struct owner_now now)
{
    sweep_receive(&placement_state(f)->sweep, answer, now.boot_ms);
    move_calls(f, now);
}

void front_sweep_not_sent(struct front *f, uint64_t cookie, struct owner_now now)
{
    sweep_not_sent(&placement_state(f)->sweep, cookie, now.boot_ms);
    move_calls(f, now);
}

void front_sweep_lost(struct front *f, uint64_t cookie, struct owner_now now)
{
    sweep_lost(&placement_state(f)->sweep, cookie, now.boot_ms);
    move_calls(f, now);
}
