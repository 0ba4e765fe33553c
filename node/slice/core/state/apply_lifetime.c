/*
 * apply_lifetime - when an allocation ends: extensions, and the leases of held VMs.
 *
 * The holder of a VM relies on each renewal that was acknowledged. Nothing here therefore shortens
 * a lease: an extension only moves the limit, and a destroy only revokes.
 */
#include <string.h>

#include "node/slice/core/state/apply_parts.h"
#include "node/slice/core/state/machine_room.h"
#include "node/slice/core/state/record.h"
#include "proto/base/timeline.h"

/* A script that repeats one extension as its heartbeat causes an event only this often. */
enum { ANNOUNCE_EVERY_MS = 60000 };

static int64_t now_of(const struct step *t)
{
    return t->s->core.totals.slice_ms;
}

static void extend(struct step *t, struct slice_record *r, uint32_t ttl_s)
{
    const bool repeats =
        ttl_s == r->tenure.extended_s && now_of(t) - r->tenure.announced_ms < ANNOUNCE_EVERY_MS;

    *(r->tenure.held ? &r->tenure.limit_ms : &r->ends_ms) = now_of(t) + (int64_t)ttl_s * 1000;
    r->tenure.extended_s = ttl_s;
    if (!repeats) {
        r->tenure.announced_ms = now_of(t);
        r->seq = step_emit_vm(t, EVENT_VM_CHANGED, r);
    }
}

int64_t slice_renewed_end(const struct slice_record *r, int64_t slice_ms, uint32_t lease_s)
{
    const int64_t wanted_ms = slice_ms + (int64_t)lease_s * 1000;
    const int64_t limit_ms = r->tenure.limit_ms;
    const int64_t end_ms = limit_ms != 0 && limit_ms < wanted_ms ? limit_ms : wanted_ms;

    return end_ms > r->ends_ms ? end_ms : r->ends_ms;
}

enum slice_code apply_lifetime(struct step *t, const struct command *c)
{
    const uint32_t slot = slice_vm_find(t->s, c->vm);
    const struct slice_record *r = slice_record_at(t->s, slot);

    if (slot == SLICE_NONE || workload_given(&r->workload)) {
        return SLICE_NOT_FOUND;
    }
    t->result->record = slot;
    if (r->state == VM_DESTROYED || r->tenure.revoked_by[0] != '\0' ||
        (c->type != COMMAND_EXTEND && !r->tenure.held)) {
        return SLICE_REPLAYED;
    }
    if (c->type == COMMAND_REVOKE && !state_has_room_for_tenure(t->s)) {
        return SLICE_TABLE_FULL;
    }
    struct slice_record *w = state_record_write(t->s, slot);
    if (c->type == COMMAND_EXTEND) {
        extend(t, w, c->ttl_s);
    } else if (c->type == COMMAND_RENEW) {
        w->ends_ms = slice_renewed_end(w, now_of(t), c->ttl_s);
    } else if (c->type == COMMAND_LENGTHEN) {
        w->ends_ms = slice_renewed_end(w, now_of(t), c->ttl_s);
        machine_note_lease(state_machine_write(t->s, w->machine), c->ttl_s);
        w->seq = step_emit_lease(t, EVENT_VM_CHANGED, w, c->ttl_s);
    } else {
        (void)fly_copy_string(w->tenure.revoked_by, sizeof w->tenure.revoked_by,
                              t->by[0] != '\0' ? t->by : "unknown");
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
