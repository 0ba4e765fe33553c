/* The comparisons of oracle_slice.h: every field that the headers promise, by name. */
#include <string.h>

#include "tests/unit/support/oracle_slice.h"

#define DIFFER(field)                                                                              \
    do {                                                                                           \
        if (a->field != b->field) {                                                                \
            return #field;                                                                         \
        }                                                                                          \
    } while (0)
#define DIFFER_TEXT(field)                                                                         \
    do {                                                                                           \
        if (strcmp(a->field, b->field) != 0) {                                                     \
            return #field;                                                                         \
        }                                                                                          \
    } while (0)

const char *oracle_compare_event(const struct event *a, const struct event *b)
{
    DIFFER(slice);
    DIFFER(incarnation);
    DIFFER(seq);
    DIFFER(type);
    DIFFER(state);
    DIFFER(time_ms);
    DIFFER(vm);
    DIFFER_TEXT(name);
    DIFFER_TEXT(machine);
    DIFFER_TEXT(region);
    DIFFER(cores);
    DIFFER(reservation.millicores);
    DIFFER(reservation.memory_bytes);
    DIFFER(memory_bytes);
    DIFFER(machine_cores_free);
    DIFFER(machine_memory_free_bytes);
    DIFFER(want);
    DIFFER(turn);
    if (!vm_seen_equal(&a->seen, &b->seen)) {
        return "seen";
    }
    DIFFER_TEXT(by);
    DIFFER_TEXT(note);
    DIFFER(ends_ms);
    DIFFER(revoked);
    DIFFER(shortened);
    return NULL;
}

const char *oracle_compare_record(const struct slice_record *a, const struct slice_record *b)
{
    DIFFER(kind);
    DIFFER(brief);
    DIFFER_TEXT(subject);
    if (!key_equal(&a->key, &b->key)) {
        return "key";
    }
    DIFFER(expires_ms);
    if (a->kind == RECORD_CANCELLED) {
        return NULL;
    }
    if (a->brief) {
        DIFFER(vm);
        DIFFER(state);
        return slice_same_spec(b, &a->digest) ? NULL : "digest";
    }
    if (memcmp(&a->digest, &b->digest, sizeof a->digest) != 0) {
        return "digest";
    }
    if (!earmark_equal(&a->earmark, &b->earmark)) {
        return "earmark";
    }
    DIFFER(created_ms);
    if (a->kind == RECORD_BOUND) {
        DIFFER(generation);
        return NULL;
    }
    DIFFER(vm);
    if (a->kind == RECORD_DONE) {
        return NULL;
    }
    DIFFER(number);
    DIFFER_TEXT(name);
    DIFFER_TEXT(labels);
    DIFFER(machine);
    DIFFER(cores);
    DIFFER(reservation.millicores);
    DIFFER(reservation.memory_bytes);
    DIFFER(memory_bytes);
    DIFFER(state);
    if (memcmp(&a->workload, &b->workload, sizeof a->workload) != 0) {
        return "workload";
    }
    DIFFER(want);
    DIFFER(turn);
    if (!vm_seen_equal(&a->seen, &b->seen)) {
        return "seen";
    }
    DIFFER_TEXT(machine_name);
    DIFFER_TEXT(region);
    DIFFER(destroyed_ms);
    DIFFER(ends_ms);
    DIFFER(seq);
    DIFFER(tenure.whole);
    DIFFER(tenure.reserved);
    DIFFER(tenure.held);
    DIFFER(tenure.extended_s);
    DIFFER(tenure.announced_ms);
    DIFFER(tenure.limit_ms);
    DIFFER_TEXT(tenure.revoked_by);
    DIFFER_TEXT(tenure.end_reason);
    for (int i = 0; i < SLICE_ADDITIONS_MAX; i++) {
        DIFFER(tenure.additions[i]);
    }
    for (int i = 0; i < FLY_DEVICE_KINDS_MAX; i++) {
        DIFFER_TEXT(tenure.devices.kinds[i].name);
        DIFFER(tenure.devices.kinds[i].numbers);
    }
    return NULL;
}

static const char *compare_totals(const struct slice_totals *a, const struct slice_totals *b)
{
    DIFFER(tag);
    DIFFER(incarnation);
    DIFFER(founded_ms);
    DIFFER(machines_max);
    DIFFER(records_max);
    DIFFER(seq);
    DIFFER(vms_created);
    DIFFER(memory_max);
    DIFFER(whole_max);
    DIFFER(series);
    DIFFER(machines);
    DIFFER(records);
    DIFFER(finished);
    DIFFER(vms_started);
    DIFFER(term);
    DIFFER(boot);
    DIFFER(slice_ms);
    DIFFER(wall_ms);
    for (int i = 0; i < SLICE_LOST_MAX; i++) {
        DIFFER(lost[i]);
    }
    DIFFER(lost_ms);
    DIFFER(purged_mint_s);
    return NULL;
}

static const char *compare_machine(const struct slice_machine *a, const struct slice_machine *b)
{
    DIFFER_TEXT(name);
    if (a->name[0] == '\0') {
        return NULL;
    }
    DIFFER_TEXT(region);
    DIFFER(cores);
    DIFFER(cores_used);
    DIFFER(millicores_used);
    DIFFER(memory_bytes);
    DIFFER(memory_used_bytes);
    DIFFER(vm_count);
    DIFFER(cordoned);
    DIFFER(whole);
    return NULL;
}

/* Of one subject, which is another with each event: all of them would take too long. */
static bool same_use(const struct oracle *o, const struct slice_state *s)
{
    const char *subject = o->count > 0 ? o->records[o->totals.seq % o->count].r.subject : "nobody";
    const struct slice_use real = slice_use_of(s, subject);
    struct slice_use use = {.vms = 0};
    char listed[FLY_SUBJECT_SIZE];
    uint32_t listings = 0;

    for (uint32_t at = 0; slice_next_subject(s, &at, listed);) {
        listings += strcmp(listed, subject) == 0;
    }
    for (uint32_t i = 0; i < o->count; i++) {
        const struct slice_record *r = &o->records[i].r;
        if (r->kind == RECORD_VM && r->state != VM_DESTROYED && strcmp(r->subject, subject) == 0) {
            use.vms++;
            use.millicores += RESERVED(r).millicores;
            use.memory_bytes += RESERVED(r).memory_bytes;
        }
    }
    return listings == (use.vms > 0 && subject[0] != '\0') && use.vms == real.vms &&
           use.millicores == real.millicores && use.memory_bytes == real.memory_bytes;
}

const char *oracle_compare(const struct oracle *o, const struct slice_state *s)
{
    const char *what = compare_totals(&o->totals, slice_totals(s));
    uint32_t records = 0;
    uint32_t labelled = 0;

    if (!same_use(o, s)) {
        return "what a subject has";
    }
    for (uint32_t i = 0; what == NULL && i < o->config.machines_max; i++) {
        what = compare_machine(&o->machines[i], slice_machine_at(s, i));
        if (what == NULL && o->machines[i].name[0] != '\0' &&
            slice_machine_find(s, o->machines[i].name) != i) {
            what = "machine by name";
        }
    }
    for (uint32_t i = 0; what == NULL && i < slice_record_slots(s); i++) {
        records += slice_record_at(s, i)->kind != RECORD_FREE;
    }
    if (what == NULL && records != o->totals.records) {
        what = "records in their slots";
    }
    for (uint32_t i = 0; what == NULL && i < o->count; i++) {
        const struct slice_record *r = &o->records[i].r;
        uint32_t slot = slice_record_find(s, r->subject, &r->key);
        labelled += !r->brief && r->labels[0] != '\0';
        if (slot == SLICE_NONE) {
            return "a record is missing";
        }
        what = oracle_compare_record(r, slice_record_at(s, slot));
        if (what == NULL && r->kind == RECORD_VM && !r->brief && slice_vm_find(s, r->vm) != slot) {
            what = "VM by id";
        }
    }
    if (what == NULL && labelled != slice_totals(s)->labelled) {
        what = "VMs with labels";
    }
    return what;
}

const char *oracle_compare_effects(const struct oracle_effects *a, const struct slice_effects *b)
{
    DIFFER(head.wall_ms);
    DIFFER(head.slice_ms);
    DIFFER(head.boot);
    DIFFER(head.batch);
    DIFFER(event_count);
    if (a->count != b->result_count) {
        return "result_count";
    }
    for (uint32_t i = 0; i < a->count; i++) {
        if (a->commands[i].type != b->types[i]) {
            return "type";
        }
        DIFFER(results[i].code);
        DIFFER(results[i].event);
        if (a->results[i].has_record != (b->results[i].record != SLICE_NONE)) {
            return "has a record";
        }
    }
    for (uint32_t i = 0; i < a->event_count; i++) {
        const char *what = oracle_compare_event(&a->events[i], &b->events[i]);
        if (what != NULL) {
            return what;
        }
    }
    return NULL;
}
