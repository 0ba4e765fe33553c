/*
 * apply_shorten - a reservation gets an earlier end for a maintenance, or because it is idle.
 *
 * Only the log knows the end that the command meets, and whether a booking has started by then.
 */
#include <string.h>

#include "node/slice/core/state/apply_parts.h"
#include "node/slice/core/state/calendar.h"
#include "node/slice/core/state/record.h"
#include "proto/model/idle.h"

/* A limit of its own would free a held VM from a booking that stops it earlier. */
static int64_t latest_end_ms(const struct slice_state *s, const struct slice_record *r)
{
    if (slice_record_end(r) != 0) {
        return slice_record_end(r);
    }
    return r->tenure.held ? slice_time_at(slice_now(s), slice_lease_boundary_ms(s, r))
                          : STAY_ENDLESS;
}

/* An owner who has just answered the notice with an extension does not get the next one at once. */
static bool is_spared(const struct slice_record *r, int64_t now_ms, uint32_t grace_s)
{
    return idle_spares(r->tenure.held, r->tenure.starts_s != 0) ||
           (r->tenure.former_end_ms != 0 && now_ms - r->tenure.announced_ms < booking_ms(grace_s));
}

static enum slice_code cancel(struct step *t, const struct command *c, uint32_t slot)
{
    struct command destroy = {.type = COMMAND_DESTROY};

    memcpy(destroy.note, c->shorten.reason, sizeof destroy.note);
    (void)apply_unbook(t, &destroy, slot);
    apply_last_life(t, slot);
    return SLICE_OK;
}

enum slice_code apply_shorten(struct step *t, const struct command *c)
{
    const uint32_t slot = slice_vm_find(t->s, c->vm);
    const struct slice_record *r = slice_record_at(t->s, slot);
    const struct slice_now now = slice_now(t->s);
    const bool is_idle = c->shorten.end_s == 0;
    const int64_t wanted_ms = is_idle ? now.slice_ms + booking_ms(c->ttl_s)
                                      : slice_time_at(now, booking_ms(c->shorten.end_s));
    const int64_t end_ms = wanted_ms > now.slice_ms ? wanted_ms : now.slice_ms + 1;

    if (slot == SLICE_NONE || workload_given(&r->workload)) {
        return SLICE_NOT_FOUND;
    }
    t->result->record = slot;
    if (r->state == VM_BOOKED && !is_idle && r->tenure.until_s > c->shorten.end_s) {
        return cancel(t, c, slot);
    }
    if (r->state != VM_STARTED || !r->tenure.reserved || r->tenure.revoked_by[0] != '\0' ||
        latest_end_ms(t->s, r) <= end_ms + BOOKING_SLACK_MS ||
        (is_idle && is_spared(r, now.slice_ms, c->ttl_s))) {
        return SLICE_REPLAYED;
    }
    const int64_t lost_ms = latest_end_ms(t->s, r);
    const int64_t former_ms = r->tenure.former_end_ms > lost_ms ? r->tenure.former_end_ms : lost_ms;
    struct slice_record *w = state_record_write(t->s, slot);

    *(w->tenure.held ? &w->tenure.limit_ms : &w->ends_ms) = end_ms;
    w->tenure.former_end_ms = is_idle ? former_ms : 0;
    w->tenure.extended_s = c->ttl_s; /* COMMAND_CLOCK treats the new end like an extension's */
    w->tenure.announced_ms = now.slice_ms;
    t->reason = c->shorten.reason;
    w->seq = step_emit_vm(t, EVENT_VM_CHANGED, w);
    t->out->events[t->result->event].shortened = true;
    t->out->events[t->result->event].idle = is_idle;
    return SLICE_OK;
}
