/*
 * owner_answer - what callers are told, and the commands that are proposed for them.
 */
#include <string.h>

#include "node/slice/core/leader/owner_parts.h"
#include "proto/base/check.h"
#include "proto/model/devices.h"
#include "proto/model/teams.h"
#include "proto/model/vmid.h"

struct command owner_command_of(const struct owner_call *c, enum command_type type)
{
    struct command out = {
        .type = type,
        .key = c->key,
        .digest = c->digest,
        .earmark = c->earmark,
        .replaces = c->replaces,
        .vm = c->vm,
        .cores = c->cores,
        .memory_bytes = c->memory_bytes,
        .reservation = c->reservation,
        .workload = c->workload,
        .ttl_s = c->ttl_s,
        .seq = c->seq,
        .want = c->want,
        .turn = c->turn,
        .state = c->state,
        .seen = c->seen,
    };
    memcpy(out.subject, c->subject, sizeof out.subject);
    memcpy(out.name, c->name, sizeof out.name);
    memcpy(out.region, c->region, sizeof out.region);
    if (command_launches(type)) { /* whose labels are counted, and no others */
        memcpy(out.labels, c->labels, sizeof out.labels);
    }
    if ((type == COMMAND_LAUNCH || type == COMMAND_LAUNCH_FOR) &&
        (vm_terms_given(&c->terms) || c->by[0] != '\0')) {
        out.terms = c->terms;
        memcpy(out.by, c->by, sizeof out.by);
    }
    if ((type == COMMAND_DESTROY || type == COMMAND_REVOKE) && c->note != NULL) {
        (void)fly_copy_string(out.note, sizeof out.note, c->note);
    }
    return out;
}

struct flight *owner_propose(struct owner *o, const struct owner_call *c,
                             const struct command *command, const struct reserve *reserve)
{
    struct flight *f = book_add(&o->book, command, FLIGHT_WAITING, reserve);

    if (f == NULL) {
        owner_answer_refused(o, c->cookie, c->kind, FLY_RESOURCE_EXHAUSTED,
                             "too many calls are in progress on this slice owner");
        return NULL;
    }
    FLY_CHECK(flight_wait(f, c->cookie, c->kind));
    return f;
}

struct owner_answer *owner_answer_new(struct owner *o, uint64_t cookie, enum owner_call_kind kind,
                                      enum owner_code code)
{
    FLY_CHECK(o->answer_end < o->answers_max); /* the shell takes all answers after each step */
    struct owner_answer *a = &o->answers[o->answer_end++];
    *a = (struct owner_answer){.cookie = cookie, .kind = kind, .code = code, .logged = o->applying};
    return a;
}

void owner_answer_refused(struct owner *o, uint64_t cookie, enum owner_call_kind kind,
                          enum fly_status status, const char *text)
{
    struct owner_answer *a = owner_answer_new(o, cookie, kind, OWNER_REFUSED);

    a->status = status;
    a->text = text;
    o->counters.refused++;
}

uint64_t owner_lease_left_ms(const struct slice_record *r, int64_t slice_ms)
{
    const int64_t limit_ms = r->tenure.limit_ms;
    const int64_t end_ms = limit_ms != 0 && limit_ms < r->ends_ms ? limit_ms : r->ends_ms;

    return r->state == VM_DESTROYED || r->tenure.revoked_by[0] != '\0' || end_ms < slice_ms
               ? 0
               : (uint64_t)(end_ms - slice_ms);
}

static void tell_tenure(const struct slice_state *s, const struct slice_record *r, struct vm *out)
{
    const struct slice_totals *sum = slice_totals(s);
    const struct vm_tenure *tenure = &r->tenure;

    out->whole = tenure->whole;
    out->reserved = tenure->reserved;
    out->held = tenure->held;
    out->fixed_end = tenure->fixed_end;
    out->maintenance = tenure->maintenance;
    const bool may_return =
        slice_record_end(r) != 0 && tenure->former_end_ms > slice_record_end(r) + BOOKING_SLACK_MS;
    const int64_t fixed_ms = may_return ? tenure->former_end_ms : slice_record_end(r);
    const int64_t limit_ms = tenure->fixed_end ? fixed_ms : tenure->limit_ms;
    if (may_return) {
        out->former_end_ms =
            fixed_ms == STAY_ENDLESS ? STAY_ENDLESS : fixed_ms - sum->slice_ms + sum->wall_ms;
    }
    out->limit_ms = limit_ms == 0 ? 0 : limit_ms - sum->slice_ms + sum->wall_ms;
    memcpy(out->revoked_by, tenure->revoked_by, sizeof out->revoked_by);
    memcpy(out->end_reason, tenure->end_reason, sizeof out->end_reason);
    out->devices = tenure->devices;
    out->starts_s = tenure->starts_s;
    out->missed = tenure->missed;
    out->access = tenure->access;
    if (tenure->until_s != 0) {
        out->ends_ms = booking_ms(tenure->until_s);
    } else if (tenure->held && r->state != VM_DESTROYED &&
               slice_lease_boundary_ms(s, r) != STAY_ENDLESS) {
        out->limit_ms = slice_lease_boundary_ms(s, r);
    }
    if (tenure->reserved && r->state != VM_DESTROYED) {
        (void)fly_copy_string(out->machine_labels, sizeof out->machine_labels,
                              labels_without_teams(slice_machine_details(s, r->machine)->labels));
    }
    if (tenure->whole && r->state != VM_DESTROYED) {
        slice_machine_devices(s, r->machine, &out->devices);
        devices_set_free(&out->devices, true);
    }
}

static void vm_from_record(const struct slice_state *s, const struct slice_record *r,
                           struct vm *out)
{
    const struct slice_totals *sum = slice_totals(s);

    *out = (struct vm){
        .id = r->vm,
        .number = r->number,
        .cores = r->cores,
        .memory_bytes = r->memory_bytes,
        .reservation = r->reservation,
        .state = r->state,
        .workload = r->workload,
        .want = r->want,
        .turn = r->turn,
        .seen = r->seen,
        .seq = r->seq,
        .key = r->key,
        .ends_ms = r->ends_ms == 0 ? 0 : r->ends_ms - sum->slice_ms + sum->wall_ms,
        .created_ms = r->created_ms,
        .destroyed_ms = r->destroyed_ms,
    };
    memcpy(out->name, r->name, sizeof out->name);
    memcpy(out->region, r->region, sizeof out->region);
    memcpy(out->machine, r->machine_name, sizeof out->machine);
    memcpy(out->subject, r->subject, sizeof out->subject);
    memcpy(out->labels, r->labels, sizeof out->labels);
    if (r->state != VM_DESTROYED) {
        out->conditions = r->conditions;
        memcpy(out->machine_address, slice_machine_details(s, r->machine)->address,
               sizeof out->machine_address);
    }
    if (vm_tenure_given(&r->tenure)) {
        tell_tenure(s, r, out);
    }
}

bool owner_vm_at(const struct owner *o, uint32_t slot, struct vm *out)
{
    const struct slice_record *r = slice_record_at(o->state, slot);

    if (r->kind != RECORD_VM) {
        return false;
    }
    vm_from_record(o->state, r, out);
    return true;
}

bool owner_away_at(const struct owner *o, uint32_t slot, struct key_away *out)
{
    const struct slice_record *r = slice_record_at(o->state, slot);

    if ((r->kind != RECORD_BOUND && r->kind != RECORD_DONE) || r->expires_ms != 0) {
        return false;
    }
    *out = (struct key_away){.key = r->key,
                             .earmark = r->earmark,
                             .vm = r->kind == RECORD_DONE ? r->vm : 0,
                             .since_ms = r->created_ms};
    memcpy(out->subject, r->subject, sizeof out->subject);
    return true;
}

struct owner_answer *owner_answer_record(struct owner *o, uint64_t cookie,
                                         enum owner_call_kind kind, uint32_t slot, bool replayed)
{
    const struct slice_record *r = slice_record_at(o->state, slot);
    struct owner_answer *a = owner_answer_new(o, cookie, kind, OWNER_VM);

    a->vm_id = r->vm;
    a->earmark = r->earmark;
    switch (r->kind) {
    case RECORD_VM:
        a->replayed = replayed;
        vm_from_record(o->state, r, &a->vm);
        if (kind == OWNER_RENEW) {
            a->left_ms = owner_lease_left_ms(r, slice_totals(o->state)->slice_ms);
        }
        return a;
    case RECORD_BOUND:
        a->code = OWNER_BOUND;
        a->generation = r->generation;
        return a;
    case RECORD_DONE:
        a->code = OWNER_VM_ELSEWHERE;
        a->replayed = true;
        return a;
    case RECORD_CANCELLED:
        a->code = OWNER_CANCELLED;
        a->replayed = replayed && kind == OWNER_CANCEL; /* who was the first to cancel it */
        return a;
    case RECORD_FREE:
    default:
        FLY_UNREACHABLE();
    }
}

/* What a brief record forgot of its VM is as with the one that was launched together with it. */
static void tell_like(const struct vm *like, struct vm *out)
{
    char made[FLY_NAME_SIZE];

    out->cores = like->cores;
    out->memory_bytes = like->memory_bytes;
    out->reservation = like->reservation;
    out->whole = like->whole;
    out->reserved = like->reserved;
    out->held = like->held;
    memcpy(out->region, like->region, sizeof out->region);
    memcpy(out->labels, like->labels, sizeof out->labels);
    vmid_name(like->id, made);
    if (strcmp(made, like->name) == 0) {
        vmid_name(out->id, out->name);
    } else {
        memcpy(out->name, like->name, sizeof out->name);
    }
}

/* The VMs behind that of the answer, as far as they are there. */
static void tell_others(struct owner *o, struct owner_answer *a)
{
    uint32_t max = a->more < SLICE_BATCH_COMMANDS_MAX ? a->more : SLICE_BATCH_COMMANDS_MAX;
    struct fly_key key = a->vm.key;

    a->others = o->others;
    for (a->more = 0; a->more < max; a->more++) {
        struct vm *vm = &o->others[a->more];
        key = key_next(&key, 1);
        uint32_t slot = slice_record_find(o->state, a->vm.subject, &key);
        if (!owner_vm_at(o, slot, vm)) {
            return;
        }
        if (slice_record_at(o->state, slot)->brief) {
            tell_like(&a->vm, vm);
        }
    }
}

bool owner_next_answer(struct owner *o, struct owner_answer *out)
{
    if (o->answer_first == o->answer_end) {
        return false;
    }
    *out = o->answers[o->answer_first++];
    if (out->more > 0) {
        tell_others(o, out);
    }
    if (o->answer_first == o->answer_end) {
        o->answer_first = 0;
        o->answer_end = 0;
    }
    return true;
}
