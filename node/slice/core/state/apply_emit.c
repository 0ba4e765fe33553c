/*
 * apply_emit - what a change of the state tells the slice's stream.
 */
#include <string.h>

#include "node/slice/core/state/apply_parts.h"
#include "node/slice/core/state/machine_room.h"
#include "proto/base/bytes.h"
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
        .time_ms = t->head->wall_ms,
    };
    return e;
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
    e->machine_cores_free = m->cores - m->cores_used;
    e->machine_extra_millicores_free = machine_extra_millicores(m);
    e->machine_memory_free_bytes = m->memory_bytes - m->memory_used_bytes;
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
        e->ends_ms = ends_ms - t->s->core.totals.slice_ms + t->head->wall_ms;
    }
    e->revoked = type == EVENT_VM_CHANGED && r->tenure.revoked_by[0] != '\0';
    e->machine_leases = m->leases;
    if (m->has_devices) {
        slice_machine_devices(t->s, r->machine, &e->machine_devices);
    }
    return e->seq;
}

uint64_t step_emit_lease(struct step *t, enum event_type type, const struct slice_record *r,
                         uint32_t lease_s)
{
    const uint64_t seq = step_emit_vm(t, type, r);

    t->out->events[t->result->event].lease_s =
        lease_s < FLY_LEASE_MAX_S ? lease_s : FLY_LEASE_MAX_S;
    return seq;
}
