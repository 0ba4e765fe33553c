/*
 * apply_lifetime - when an allocation ends: extensions, and the leases of held VMs.
 *
 * The holder of a VM relies on each renewal that was acknowledged. Nothing here therefore shortens
 * a lease: an extension only moves the limit, and a destroy only revokes.
 */
#include <string.h>

#include "node/slice/core/state/apply_parts.h"
#include "node/slice/core/state/calendar.h"
#include "node/slice/core/state/machine_room.h"
#include "node/slice/core/state/record.h"
#include "proto/base/timeline.h"
#include "proto/model/idle.h"

/* A script that repeats one extension as its heartbeat causes an event only this often. */
enum { ANNOUNCE_EVERY_MS = 60000 };

enum { DRIFT_MS = 100 };

static int64_t now_of(const struct step *t)
{
    return t->s->core.totals.slice_ms;
}

static void set_end(struct slice_record *r, int64_t end_ms)
{
    *(r->tenure.held ? &r->tenure.limit_ms : &r->ends_ms) = end_ms != STAY_ENDLESS ? end_ms : 0;
}

/* Of an extension that adds nothing. Slice time drifts against the wall clock, which must not make
 * a repeated time look like another one. */
static int64_t wanted_end_ms(const struct step *t, const struct command *c,
                             const struct slice_record *r)
{
    if (c->end_s == 0) {
        return now_of(t) + (int64_t)c->ttl_s * 1000;
    }
    if (c->type == COMMAND_PROLONG && c->end_s == IDLE_FORMER_END_S) {
        return r->tenure.former_end_ms;
    }
    const int64_t end_ms =
        slice_extended_end(r, slice_time_at(slice_now(t->s), booking_ms(c->end_s)));
    const int64_t moved_ms = end_ms - slice_record_end(r);

    if (moved_ms > -DRIFT_MS && moved_ms < DRIFT_MS) {
        return slice_record_end(r);
    }
    return end_ms > now_of(t) ? end_ms : now_of(t) + 1;
}

static void extend(struct step *t, struct slice_record *r, const struct command *c)
{
    const uint32_t ttl_s = c->ttl_s;
    const int64_t end_ms = wanted_end_ms(t, c, r);
    const bool shortens = slice_record_end(r) == 0 || end_ms < slice_record_end(r);
    const bool repeats = ttl_s == r->tenure.extended_s && end_ms >= slice_record_end(r) &&
                         now_of(t) - r->tenure.announced_ms < ANNOUNCE_EVERY_MS;

    if (shortens && strcmp(t->by, r->subject) != 0) {
        r->tenure.former_end_ms = 0; /* an admin's end is not the owner's to undo */
    }
    set_end(r, end_ms);
    r->tenure.extended_s = ttl_s;
    if (!repeats) {
        r->tenure.announced_ms = now_of(t);
        r->seq = step_emit_vm(t, EVENT_VM_CHANGED, r);
        t->out->events[t->result->event].shortened = shortens;
    }
}

static bool has_added(const struct vm_tenure *tenure, uint64_t addition)
{
    for (size_t i = 0; addition != 0 && i < SLICE_ADDITIONS_MAX; i++) {
        if (tenure->additions[i] == addition) {
            return true;
        }
    }
    return false;
}

/* The leader cannot judge this, because other extensions may be on their way into the log. */
static enum slice_code prolong(struct step *t, const struct command *c, uint32_t slot)
{
    const struct slice_record *r = slice_record_at(t->s, slot);
    const int64_t end_ms =
        c->addition != 0 ? slice_record_end(r) + (int64_t)c->ttl_s * 1000 : wanted_end_ms(t, c, r);

    if (slice_record_end(r) == 0 || end_ms <= slice_record_end(r) ||
        slice_record_must_end_before(r, end_ms) || has_added(&r->tenure, c->addition)) {
        return SLICE_REPLAYED;
    }
    if (slice_booking_forbids_end(t->s, r, slice_now(t->s), end_ms)) {
        return SLICE_IN_USE;
    }
    if (c->most_s != IDLE_NO_LIMIT_S && end_ms - now_of(t) > (int64_t)c->most_s * 1000) {
        return SLICE_NO_ROOM;
    }
    if (c->addition == 0) {
        extend(t, state_record_write(t->s, slot), c);
        return SLICE_OK;
    }
    if (r->tenure.additions[0] == 0 && !state_has_room_for_remarks(t->s)) {
        return SLICE_TABLE_FULL;
    }
    struct slice_record *w = state_record_write(t->s, slot);
    uint64_t *additions = w->tenure.additions;
    memmove(additions + 1, additions, (SLICE_ADDITIONS_MAX - 1) * sizeof *additions);
    additions[0] = c->addition;
    set_end(w, end_ms);
    if (w->tenure.former_end_ms != 0) { /* COMMAND_SHORTEN now spares it for a while */
        w->tenure.announced_ms = now_of(t);
    }
    w->seq = step_emit_vm(t, EVENT_VM_CHANGED, w);
    return SLICE_OK;
}

/* A full slice must still destroy, so only the event has the reason then. */
void apply_end_cause(struct step *t, const struct command *c, struct slice_record *r)
{
    struct vm_tenure *tenure = &r->tenure;

    if (tenure->revoked_by[0] != '\0') {
        t->by = tenure->revoked_by;
        t->reason = tenure->end_reason;
        return;
    }
    const bool keeps =
        c->note[0] != '\0' && !workload_given(&r->workload) && state_has_room_for_remarks(t->s);
    t->reason = c->note;
    if (keeps) {
        (void)fly_copy_string(tenure->end_reason, sizeof tenure->end_reason, c->note);
    }
    if (keeps || c->type == COMMAND_REVOKE) {
        (void)fly_copy_string(tenure->revoked_by, sizeof tenure->revoked_by,
                              t->by[0] != '\0' ? t->by : "unknown");
    }
}

enum slice_code apply_lifetime(struct step *t, const struct command *c)
{
    const uint32_t slot = slice_vm_find(t->s, c->vm);
    const struct slice_record *r = slice_record_at(t->s, slot);

    if (slot == SLICE_NONE || workload_given(&r->workload)) {
        return SLICE_NOT_FOUND;
    }
    t->result->record = slot;
    if (r->state != VM_STARTED || r->tenure.revoked_by[0] != '\0' ||
        (c->type != COMMAND_EXTEND && c->type != COMMAND_PROLONG && !r->tenure.held)) {
        return SLICE_REPLAYED;
    }
    if (c->type == COMMAND_PROLONG) {
        return prolong(t, c, slot);
    }
    if (c->type == COMMAND_EXTEND && slice_record_must_end_before(r, wanted_end_ms(t, c, r))) {
        return SLICE_REPLAYED; /* an earlier entry has shortened it since the leader looked */
    }
    if (c->type == COMMAND_EXTEND &&
        slice_booking_forbids_end(t->s, r, slice_now(t->s), wanted_end_ms(t, c, r))) {
        return SLICE_IN_USE;
    }
    if (c->type == COMMAND_REVOKE && !state_has_room_for_tenure(t->s)) {
        return SLICE_TABLE_FULL;
    }
    struct slice_record *w = state_record_write(t->s, slot);
    if (c->type == COMMAND_EXTEND) {
        extend(t, w, c);
    } else if (c->type == COMMAND_RENEW) {
        w->ends_ms = slice_lease_end(t->s, w, slice_now(t->s), c->ttl_s);
    } else if (c->type == COMMAND_LENGTHEN) {
        w->ends_ms = slice_lease_end(t->s, w, slice_now(t->s), c->ttl_s);
        machine_note_lease(state_machine_write(t->s, w->machine), c->ttl_s);
        w->seq = step_emit_lease(t, EVENT_VM_CHANGED, w, c->ttl_s);
    } else {
        apply_end_cause(t, c, w);
        w->seq = step_emit_vm(t, EVENT_VM_CHANGED, w);
    }
    return SLICE_OK;
}

/* A new leader derives the time since the last entry from two wall clocks, which may disagree. A
 * lease must not end early by that, so that time does not count for it. */
void apply_lead_lifetimes(struct step *t)
{
    const int64_t gap_ms = now_of(t) - t->before_slice_ms;
    const bool omits_time = t->head->wall_ms - t->before_wall_ms > TIMELINE_DOWNTIME_MS;

    for (uint32_t slot = 0; t->s->core.totals.sharing && slot < slice_record_slots(t->s); slot++) {
        if (slice_vm_ends(t->s, slot) == 0) {
            continue;
        }
        const struct vm_tenure *tenure = &slice_record_at(t->s, slot)->tenure;
        if (tenure->held || (omits_time && tenure->extended_s != 0)) {
            struct slice_record *w = state_record_write(t->s, slot);
            w->ends_ms += w->tenure.held ? gap_ms : 0;
            if (omits_time) { /* so that COMMAND_CLOCK spares only later extensions */
                w->tenure.extended_s = 0;
            }
            state_settle(t->s);
        }
    }
}
