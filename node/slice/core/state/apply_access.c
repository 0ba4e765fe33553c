/* apply_access - guests and offers change, and a launch succeeds a VM (access.h). */
#include <string.h>

#include "node/slice/core/state/access.h"
#include "node/slice/core/state/apply_parts.h"
#include "node/slice/core/state/calendar.h"
#include "proto/model/guests.h"
#include "proto/model/vmid.h"

_Static_assert(GUESTS_MAX == 8 && FLY_GUESTS_SIZE == 159, "a refusal names both limits");

static const char *offer_obstacle(const struct slice_record *r)
{
    if (r->tenure.maintenance) {
        return "a maintenance cannot be given";
    }
    if (r->state == VM_BOOKED) {
        return "a booking can be given only after its start";
    }
    if (r->tenure.held) {
        return "a reservation that a command holds cannot be given";
    }
    return r->tenure.whole ? NULL : "only a whole machine can be given, and this is a share";
}

const char *slice_access_obstacle(const struct slice_record *r, enum access_change change,
                                  const char *user)
{
    struct vm_access access = r->tenure.access;

    if (!r->tenure.reserved) {
        return "this VM is not a reservation";
    }
    if (change == ACCESS_DISALLOWED || change == ACCESS_WITHDRAWN) {
        return NULL;
    }
    if (strcmp(user, r->subject) == 0) {
        return "that user owns the reservation";
    }
    if (change == ACCESS_OFFERED) {
        return offer_obstacle(r);
    }
    return guests_add(access.guests, user)
               ? NULL
               : "a reservation has at most 8 guests, whose list has at most 158 characters";
}

static struct event *last_event(const struct step *t)
{
    return &t->out->events[t->result->event];
}

/* Returns the user whom the change concerns; NULL: it changes nothing. */
static const char *change_access(struct vm_access *access, const struct vm_access *before,
                                 const struct command *c)
{
    const bool is_guest = guests_have(before->guests, c->name);
    const bool has_offer = strcmp(before->offered_to, c->name) == 0;

    if (c->access == ACCESS_ALLOWED) {
        return !is_guest && guests_add(access->guests, c->name) ? c->name : NULL;
    }
    if (c->access == ACCESS_DISALLOWED) {
        guests_remove(access->guests, c->name);
        return is_guest ? c->name : NULL;
    }
    if (c->access == ACCESS_OFFERED) {
        memcpy(access->offered_to, c->name, sizeof access->offered_to);
        return has_offer ? NULL : c->name;
    }
    memset(access->offered_to, 0, sizeof access->offered_to);
    return before->offered_to[0] != '\0' && (has_offer || c->name[0] == '\0') ? before->offered_to
                                                                              : NULL;
}

enum slice_code apply_access(struct step *t, const struct command *c)
{
    const uint32_t slot = slice_vm_find(t->s, c->vm);
    const struct slice_record *r = slice_record_at(t->s, slot);
    const struct vm_access before = r->tenure.access;
    struct vm_access access = before;

    t->result->record = slot;
    if (slot == SLICE_NONE || r->state == VM_DESTROYED) {
        return slot == SLICE_NONE ? SLICE_NOT_FOUND : SLICE_REPLAYED;
    }
    if (slice_access_obstacle(r, c->access, c->name) != NULL) {
        return SLICE_NO_ROOM;
    }
    const char *user = change_access(&access, &before, c);
    if (user == NULL) {
        return SLICE_REPLAYED;
    }
    /* A full slice must still take access away, which needs no further string. */
    if ((c->access == ACCESS_ALLOWED || c->access == ACCESS_OFFERED) &&
        !state_has_room_for_access(t->s)) {
        return SLICE_TABLE_FULL;
    }
    struct slice_record *w = state_record_write(t->s, slot);
    w->tenure.access = access;
    w->seq = step_emit_vm(t, EVENT_VM_ACCESS, w);
    last_event(t)->access_change = (uint8_t)c->access;
    (void)fly_copy_string(last_event(t)->access_user, sizeof last_event(t)->access_user, user);
    return SLICE_OK;
}

/* --- successors --- */

bool slice_may_succeed(const struct slice_state *s, uint32_t machine, const char *subject,
                       const struct vm_terms *terms, int64_t slice_ms)
{
    const struct slice_record *r = slice_record_at(s, slice_vm_find(s, terms->predecessor));

    if (r->kind != RECORD_VM || r->machine != machine || !terms->whole || terms->lease_s != 0 ||
        r->tenure.maintenance || is_maintenance(terms)) {
        return false;
    }
    if (terms->starts_s != 0) {
        return r->state == VM_BOOKED && strcmp(r->subject, subject) == 0;
    }
    return r->state == VM_STARTED && r->tenure.access.offered_to[0] != '\0' &&
           strcmp(r->tenure.access.offered_to, subject) == 0 &&
           (r->ends_ms == 0 || r->ends_ms > slice_ms);
}

/* A reservation gives no room back and gets no cleaning, because its successor has the machine. */
static void end_predecessor(struct step *t, uint32_t slot)
{
    struct slice_record *r = state_record_write(t->s, slot);
    const bool is_booking = r->state == VM_BOOKED;

    if (is_booking) {
        calendar_drop(t->s, r);
    }
    r->state = VM_DESTROYED;
    r->seq = step_emit_end(t, is_booking ? EVENT_VM_UNBOOKED : EVENT_VM_DESTROYED, r);
    last_event(t)->end_cause = is_booking ? END_MOVED : END_TAKEN;
    r->ends_ms = 0;
    r->tenure.former_end_ms = 0;
    r->destroyed_ms = t->stamp_ms;
    apply_last_life(t, slot);
    t->result->predecessor = slot;
}

static void move(struct step *t, const struct command *c, const struct slice_record *old,
                 struct slice_record *r)
{
    memcpy(r->labels, old->labels, sizeof r->labels);
    /* A name that was made from the id takes no room beside the labels, but a given one does. */
    if (strlen(old->name) + strlen(old->labels) <= FLY_NAMED_MAX) {
        memcpy(r->name, old->name, sizeof r->name);
        r->named = NAMED_BY_USER;
    } else {
        vmid_name(r->vm, r->name);
        r->named = NAMED_BY_ID;
    }
    apply_book(t, &c->terms, r);
    r->tenure.access = old->tenure.access;
}

static void take(struct step *t, const struct command *c, const struct slice_record *old,
                 struct slice_record *r)
{
    const int64_t own_end_ms =
        slice_time_at(slice_now(t->s), stay_end_ms(&c->terms, c->ttl_s, t->head->wall_ms));
    const int64_t end_ms =
        old->ends_ms != 0 && old->ends_ms < own_end_ms ? old->ends_ms : own_end_ms;
    const uint64_t first = old->tenure.access.continues;
    struct slice_machine *m = state_machine_write(t->s, r->machine);

    r->state = VM_STARTED;
    r->cores = m->cores;
    r->memory_bytes = m->memory_bytes;
    r->ends_ms = end_ms != STAY_ENDLESS ? end_ms : 0;
    r->tenure = (struct vm_tenure){.whole = true,
                                   .reserved = true,
                                   .fixed_end = r->ends_ms != 0 &&
                                                (c->terms.fixed_end || old->tenure.fixed_end),
                                   .access.continues = first != 0 ? first : old->vm};
    r->seq = m->used_seq = step_emit_vm(t, EVENT_VM_STARTED, r);
    last_event(t)->access_change = ACCESS_TAKEN;
    memcpy(last_event(t)->access_user, old->subject, sizeof old->subject);
}

void apply_succession(struct step *t, const struct command *c, uint32_t slot)
{
    const uint32_t old_slot = slice_vm_find(t->s, c->terms.predecessor);
    const struct slice_record old = *slice_record_at(t->s, old_slot);

    end_predecessor(t, old_slot);
    struct event *end = last_event(t);
    struct slice_record *r = apply_create_vm(t, c, slot);

    (c->terms.starts_s != 0 ? move : take)(t, c, &old, r);
    last_event(t)->other_vm = old.vm;
    end->other_vm = r->vm;
    /* No reader may see the calendar without either booking. */
    end->machine_booked_s = last_event(t)->machine_booked_s;
}
