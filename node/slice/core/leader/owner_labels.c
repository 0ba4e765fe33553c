/*
 * owner_labels - labels as the leader counts them, and machines for launches with conditions.
 */
#include <string.h>

#include "node/slice/core/leader/owner_parts.h"
#include "proto/model/machine_filter.h"
#include "proto/model/machine_labels.h"
#include "proto/model/preference.h"

void owner_allow_formats(struct owner *o)
{
    o->formats_allowed = true;
}

bool owner_stores_conditions(const struct owner *o)
{
    return o->formats_allowed || slice_totals(o->state)->conditions;
}

void owner_await_labels(struct owner *o, bool awaits)
{
    o->awaits_labels = awaits;
}

void owner_labels_lead(struct owner *o)
{
    char labels[FLY_LABELS_SIZE];

    if (slice_totals(o->state)->labelled == 0) {
        return;
    }
    for (uint32_t slot = 0; slot < slice_record_slots(o->state); slot++) {
        slice_vm_labels(o->state, slot, labels);
        const struct slice_record *r = labels[0] != '\0' ? slice_record_at(o->state, slot) : NULL;
        if (r != NULL && r->state != VM_DESTROYED) {
            labels_add(&o->book.labels, r->subject, labels, r->machine);
        }
    }
}

static void count_labels(struct owner *o, uint32_t slot, uint32_t machine, bool came)
{
    char labels[FLY_LABELS_SIZE];

    slice_vm_labels(o->state, slot, labels);
    if (labels[0] != '\0') {
        (came ? labels_add : labels_drop)(&o->book.labels, slice_record_at(o->state, slot)->subject,
                                          labels, machine);
    }
}

void owner_labels_applied(struct owner *o)
{
    const struct slice_effects *e = &o->effects;

    if (!o->leading || slice_totals(o->state)->labelled == 0) {
        return;
    }
    for (uint32_t i = 0; i < e->result_count; i++) {
        const struct slice_result *r = &e->results[i];
        const enum command_type type = e->types[i];
        const bool came = command_launches(type);
        /* A SHORTEN names a machine only if it has cancelled a booking. */
        const bool went =
            command_destroys(type) || (type == COMMAND_SHORTEN && r->machine != SLICE_NONE);
        if (r->code != SLICE_OK || (!came && !went)) {
            continue;
        }
        count_labels(o, r->record, r->machine, came);
        if (r->predecessor != SLICE_NONE) {
            count_labels(o, r->predecessor, r->machine, false);
        }
    }
}

struct choice {
    const struct owner *owner;
    const struct owner_call *call;
    struct placing_spec spec;
};

/* The call has chosen the host of a program, and has asked its agent. */
struct placing_spec owner_spec(const struct owner *o, const struct owner_call *c)
{
    return (struct placing_spec){.cores = c->cores,
                                 .memory_bytes = c->memory_bytes,
                                 .reservation = c->reservation,
                                 .whole = c->terms.whole,
                                 .devices = c->terms.devices,
                                 .where = c->where,
                                 .largest = &c->largest,
                                 .teams = c->teams,
                                 .now_ms = o->called.wall_ms,
                                 .starts_ms = booking_ms(c->terms.starts_s),
                                 .calendar = c->terms.calendar,
                                 .subject = c->subject,
                                 .predecessor = c->terms.predecessor,
                                 .until_ms = stay_end_ms(&c->terms, c->ttl_s, o->called.wall_ms)};
}

struct placing_machine owner_describe(const struct owner *o, uint32_t slot,
                                      const struct placing_spec *spec, struct devices *devices)
{
    struct placing_machine m = book_describe(&o->book, slot, devices);

    m.is_host =
        spec->whole && (strcmp(m.name, o->own_machine) == 0 || strcmp(m.name, o->host) == 0);
    m.own_bookings = spec->starts_ms != 0
                         ? slice_own_bookings(o->state, slot, spec->subject, spec->predecessor)
                         : 0;
    return m;
}

bool owner_has_in_region(const struct owner *o, uint32_t slot, const char *region)
{
    const struct slice_machine *m = slice_machine_at(o->state, slot);

    return m->name[0] != '\0' && strcmp(m->region, region) == 0;
}

static bool accepts(const void *user, uint32_t slot)
{
    const struct choice *choice = user;
    const struct owner *o = choice->owner;
    const struct owner_call *c = choice->call;
    struct devices devices;

    if (!owner_has_in_region(o, slot, c->region)) {
        return false;
    }
    struct placing_machine m = owner_describe(o, slot, &choice->spec, &devices);

    m.avoided = c->not_with[0] != '\0' && labels_on(&o->book.labels, c->subject, c->not_with, slot);
    return placing_judge(&m, &choice->spec).lacks == 0 &&
           (!devices_given(&c->terms.devices) || book_can_hold(&o->book, slot, &c->terms.devices));
}

bool owner_accepts(const struct owner *o, const struct owner_call *c, uint32_t slot)
{
    return accepts(&(struct choice){o, c, owner_spec(o, c)}, slot);
}

/* An allocation leaves the host free for programs where it can. A call that names a machine gets
 * that machine or none. A whole machine is the smallest that will do, unless the call spreads. */
uint32_t owner_choose_apart(const struct owner *o, const struct owner_call *c)
{
    const struct choice choice = {o, c, owner_spec(o, c)};
    char filter[ROOMS_FILTER_SIZE];
    const struct preference preference =
        preference_of(&c->terms, c->packing, RESERVED(c).millicores);
    const struct rooms_query query = {.filter = machine_filter_format(c->where, &c->terms, filter),
                                      .more = team_sets_admitting(o->book.team_sets, c->teams),
                                      .least = packing_takes_least(c->packing, c->terms.whole),
                                      .accepts = accepts,
                                      .user = &choice};
    const uint32_t host = slice_machine_find(o->state, o->host);
    const bool runs = workload_given(&c->workload);

    if (c->machine[0] != '\0') {
        const uint32_t named = slice_machine_find(o->state, c->machine);
        return (!runs || named == host) && accepts(&choice, named) ? named : SLICE_NONE;
    }
    uint32_t best =
        runs ? SLICE_NONE
             : book_choose_matching(&o->book, c->region, RESERVED(c), &preference, query, false);
    if (best == SLICE_NONE && !runs && stay_seconds(c->ttl_s, c->terms.lease_s) != 0) {
        best = book_choose_matching(&o->book, c->region, RESERVED(c), &preference, query, true);
    }
    return best == SLICE_NONE && accepts(&choice, host) ? host : best;
}
