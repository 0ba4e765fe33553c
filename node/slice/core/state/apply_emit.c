/*
 * apply_emit - what a change of the state tells the slice's stream.
 */
#include <string.h>

#include "node/slice/core/state/apply_parts.h"
#include "node/slice/core/state/cleanings.h"
#include "node/slice/core/state/machine_room.h"
#include "proto/base/bytes.h"
#include "proto/model/booking.h"
#include "proto/model/devices.h"
#include "proto/model/ports/process_key.h"

struct event *step_emit(struct step *t, enum event_type type)
{
    struct slice_totals *totals = &t->s->core.totals;
    struct event *e = &t->out->events[t->out->event_count];

    t->result->event = t->out->event_count++;
    *e = (struct event){
        .slice = totals->tag,
        .incarnation = totals->incarnation,
        .seq = ++totals->seq,
        .type = (uint8_t)type,
        .time_ms = t->stamp_ms,
    };
    return e;
}

/* The event already has the machine's devices. */
static void tell_tenure(const struct slice_record *r, struct event *e)
{
    e->tenure.reserved = true;
    e->tenure.whole = r->tenure.whole;
    e->starts_s = r->tenure.starts_s;
    e->maintenance = r->tenure.maintenance;
    if (r->tenure.until_s != 0) {
        e->ends_ms = booking_ms(r->tenure.until_s);
    } else {
        e->tenure.started_ms = r->created_ms;
    }
    memcpy(e->tenure.labels, r->labels, sizeof e->tenure.labels);
    e->tenure.devices = r->tenure.whole ? e->machine_devices : r->tenure.devices;
    if (r->tenure.whole) {
        devices_set_free(&e->tenure.devices, true);
    }
}

uint64_t step_emit_vm(struct step *t, enum event_type type, const struct slice_record *r)
{
    const struct slice_machine *m = slice_machine_at(t->s, r->machine);
    struct event *e = step_emit(t, type);

    e->vm = r->vm;
    e->state = (uint8_t)r->state;
    memcpy(e->name, r->name, sizeof e->name);
    memcpy(e->machine, r->machine_name, sizeof e->machine);
    memcpy(e->region, r->region, sizeof e->region);
    e->cores = r->cores;
    e->memory_bytes = r->memory_bytes;
    e->reservation = r->reservation;
    e->machine_cores_free = machine_cores_free(m);
    e->machine_extra_millicores_free = machine_extra_millicores(m);
    e->machine_memory_free_bytes = machine_memory_free(m);
    e->want = (uint8_t)r->want;
    e->turn = r->turn;
    e->seen = r->seen;
    e->process = type == EVENT_VM_STARTED ? process_key(r->labels) : 0;
    (void)fly_copy_string(e->by, sizeof e->by, t->by);
    if (t->reason != NULL) {
        (void)fly_copy_string(e->note, sizeof e->note, t->reason);
    }
    const int64_t ends_ms = slice_record_end(r);
    if (ends_ms != 0) {
        e->ends_ms = ends_ms - t->s->core.totals.slice_ms + t->stamp_ms;
    }
    e->revoked = type == EVENT_VM_CHANGED && r->tenure.revoked_by[0] != '\0';
    e->machine_leases = m->leases;
    e->machine_booked_s = m->booked_s;
    if (m->has_devices) {
        slice_machine_devices(t->s, r->machine, &e->machine_devices);
    }
    if (m->clean_s != 0 || machine_needs_care(m)) {
        slice_machine_care(t->s, r->machine, &e->care);
    }
    memcpy(e->owner, r->subject, sizeof e->owner);
    if (r->tenure.reserved) {
        tell_tenure(r, e);
    }
    return e->seq;
}

/* A slice that has no leases destroys an expired VM with a plain DESTROY. */
static enum end_cause end_cause_of(const struct step *t, const struct slice_record *r)
{
    if (t->by[0] != '\0') {
        return strcmp(t->by, r->subject) == 0 ? END_RELEASED : END_DESTROYED;
    }
    if (r->tenure.held && r->ends_ms == r->tenure.limit_ms) {
        return END_EXPIRED; /* its holder has to stop a little earlier */
    }
    if (r->ends_ms == 0 || r->ends_ms > t->s->core.totals.slice_ms) {
        return 0;
    }
    const bool has_time_left = r->tenure.limit_ms == 0 || r->ends_ms < r->tenure.limit_ms;
    return r->tenure.held && has_time_left ? END_LEASE_LOST : END_EXPIRED;
}

uint64_t step_emit_end(struct step *t, enum event_type type, const struct slice_record *r)
{
    const uint64_t seq = step_emit_vm(t, type, r);
    struct event *e = &t->out->events[t->result->event];

    e->ends_ms = booking_ms(r->tenure.until_s);
    e->end_cause = (uint8_t)end_cause_of(t, r);
    return seq;
}

uint64_t step_emit_start(struct step *t, const struct slice_record *r, const struct vm_terms *terms)
{
    const uint64_t seq = step_emit_lease(t, EVENT_VM_STARTED, r, terms->lease_s);

    t->out->events[t->result->event].tenure.waited_ms = r->tenure.reserved ? terms->waited_ms : 0;
    return seq;
}

uint64_t step_emit_lease(struct step *t, enum event_type type, const struct slice_record *r,
                         uint32_t lease_s)
{
    const uint64_t seq = step_emit_vm(t, type, r);

    t->out->events[t->result->event].lease_s =
        lease_s < FLY_LEASE_MAX_S ? lease_s : FLY_LEASE_MAX_S;
    return seq;
}

struct event *step_emit_machine(struct step *t, enum event_type type, const struct slice_machine *m)
{
    struct event *e = step_emit(t, type);

    memcpy(e->machine, m->name, sizeof e->machine);
    memcpy(e->region, m->region, sizeof e->region);
    e->cores = m->cores;
    e->memory_bytes = m->memory_bytes;
    e->machine_cores_free = machine_cores_free(m);
    e->machine_extra_millicores_free = machine_extra_millicores(m);
    e->machine_memory_free_bytes = machine_memory_free(m);
    e->machine_booked_s = m->booked_s;
    if (type == EVENT_MACHINE_ADDED || type == EVENT_MACHINE_CHANGED) {
        e->details = *slice_machine_details(t->s, t->result->machine);
    }
    slice_machine_devices(t->s, t->result->machine, &e->machine_devices);
    slice_machine_care(t->s, t->result->machine, &e->care);
    (void)fly_copy_string(e->by, sizeof e->by, t->by);
    return e;
}
