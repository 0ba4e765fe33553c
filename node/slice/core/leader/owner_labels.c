/*
 * owner_labels - labels as the leader counts them, and machines for launches with conditions.
 */
#include <string.h>

#include "node/slice/core/leader/owner_parts.h"
#include "proto/model/machine_filter.h"
#include "proto/model/machine_labels.h"
#include "proto/model/preference.h"
#include "proto/model/quota/quota.h"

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

void owner_labels_applied(struct owner *o)
{
    const struct slice_effects *e = &o->effects;
    char labels[FLY_LABELS_SIZE];

    if (!o->leading || slice_totals(o->state)->labelled == 0) {
        return;
    }
    for (uint32_t i = 0; i < e->result_count; i++) {
        const struct slice_result *r = &e->results[i];
        const enum command_type type = e->types[i];
        const bool came = command_launches(type);
        if (r->code != SLICE_OK || (!came && !command_destroys(type))) {
            continue;
        }
        slice_vm_labels(o->state, r->record, labels);
        if (labels[0] != '\0') {
            (came ? labels_add : labels_drop)(
                &o->book.labels, slice_record_at(o->state, r->record)->subject, labels, r->machine);
        }
    }
}

struct choice {
    const struct owner *owner;
    const struct owner_call *call;
};

bool owner_machine_suits(const struct owner *o, uint32_t slot, const struct vm_terms *terms)
{
    const char *name = slice_machine_at(o->state, slot)->name;
    struct devices devices;

    slice_machine_devices(o->state, slot, &devices);
    return devices_suffice(&devices, &terms->devices) &&
           !(terms->whole && (strcmp(name, o->own_machine) == 0 || strcmp(name, o->host) == 0));
}

bool owner_machine_matches(const struct owner *o, const struct owner_call *c, uint32_t slot)
{
    return where_matches(c->where, slice_machine_details(o->state, slot)->labels,
                         slice_machine_at(o->state, slot)->name);
}

bool owner_ends_in_time(const struct owner *o, const struct owner_call *c, uint32_t slot)
{
    const int64_t end_ms = stay_end_ms(&c->terms, c->ttl_s, o->called.wall_ms);

    return end_ms > o->called.wall_ms && end_ms <= slice_boundary_ms(o->state, slot);
}

bool owner_quota_allows(const struct owner *o, const struct owner_call *c, uint32_t slot)
{
    const struct slice_machine *m = slice_machine_at(o->state, slot);
    struct devices devices;

    slice_machine_devices(o->state, slot, &devices);
    return size_limit_allows(&c->largest, m->cores, m->memory_bytes, &devices);
}

static bool meets_terms(const struct owner *o, const struct owner_call *c, uint32_t slot)
{
    return owner_machine_suits(o, slot, &c->terms) &&
           book_has_devices(&o->book, slot, &c->terms.devices) &&
           (!c->terms.whole || (book_is_empty(&o->book, slot) && owner_quota_allows(o, c, slot)));
}

static bool takes(const void *user, uint32_t slot)
{
    const struct owner *o = ((const struct choice *)user)->owner;
    const struct owner_call *c = ((const struct choice *)user)->call;

    return slot != SLICE_NONE && book_fits(&o->book, o->state, slot, c->region, RESERVED(c)) &&
           owner_ends_in_time(o, c, slot) && owner_machine_matches(o, c, slot) &&
           (!vm_terms_select(&c->terms) || meets_terms(o, c, slot)) &&
           (c->not_with[0] == '\0' || !labels_on(&o->book.labels, c->subject, c->not_with, slot));
}

/* An allocation leaves the host free for programs where it can. A call that names a machine gets
 * that machine or none. A whole machine is the smallest that will do, unless the call spreads. */
uint32_t owner_choose_apart(const struct owner *o, const struct owner_call *c)
{
    const struct choice choice = {o, c};
    char filter[ROOMS_FILTER_SIZE];
    const struct preference preference =
        preference_of(&c->terms, c->packing, RESERVED(c).millicores);
    const struct rooms_query query = {.filter = machine_filter_format(c->where, &c->terms, filter),
                                      .least = packing_takes_least(c->packing, c->terms.whole),
                                      .accepts = takes,
                                      .user = &choice};
    const uint32_t host = slice_machine_find(o->state, o->host);
    const bool runs = workload_given(&c->workload);

    if (c->machine[0] != '\0') {
        const uint32_t named = slice_machine_find(o->state, c->machine);
        return (!runs || named == host) && takes(&choice, named) ? named : SLICE_NONE;
    }
    uint32_t best =
        runs ? SLICE_NONE
             : book_choose_matching(&o->book, c->region, RESERVED(c), &preference, query, false);
    if (best == SLICE_NONE && !runs && stay_seconds(c->ttl_s, c->terms.lease_s) != 0) {
        best = book_choose_matching(&o->book, c->region, RESERVED(c), &preference, query, true);
    }
    return best == SLICE_NONE && takes(&choice, host) ? host : best;
}
