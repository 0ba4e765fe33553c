/*
 * owner_machine - the leader and its machines: changes of the inventory, and how much room there
 * is.
 */
#include <string.h>

#include "node/slice/core/leader/owner_parts.h"
#include "node/slice/core/state/machine_room.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/model/devices.h"
#include "proto/model/machine_labels.h"
#include "proto/model/teams.h"

/* What a machine is about to lose is reserved, so that nothing is promised of it meanwhile.
 * False: answered. */
static bool reserve_loss(struct owner *o, const struct owner_call *c, uint32_t slot,
                         struct reserve *out)
{
    const struct slice_machine *m = slice_machine_at(o->state, slot);
    bool remove = c->machine_change == OWNER_MACHINE_REMOVE;
    uint32_t cores = remove ? 0 : c->cores;
    uint64_t memory_bytes = remove ? 0 : c->memory_bytes;

    *out = (struct reserve){
        .machine = slot,
        .millicores = m->cores > cores ? (m->cores - cores) * MILLICORES : 0,
        .memory_bytes = m->memory_bytes > memory_bytes ? m->memory_bytes - memory_bytes : 0,
    };
    if (out->millicores > book_millicores_free(&o->book, o->state, slot) ||
        out->memory_bytes > book_memory_free(&o->book, o->state, slot)) {
        owner_answer_refused(o, c->cookie, c->kind, FLY_FAILED_PRECONDITION,
                             "the machine has VMs that would not fit");
        return false;
    }
    return true;
}

/* A resize or removal of this machine has not landed: what it will lose was reckoned from a size
 * that a second change would make wrong. */
static bool machine_changes(const struct owner *o, const char *name)
{
    for (uint32_t i = 0; i < o->book.fresh; i++) {
        const struct flight *f = &o->book.flights[i];
        if (f->state != FLIGHT_FREE &&
            (f->command.type == COMMAND_MACHINE_RESIZE ||
             f->command.type == COMMAND_MACHINE_REMOVE) &&
            strcmp(f->command.name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* A machine without details is added in the form that every release reads. */
static struct command machine_command(const struct owner *o, const struct owner_call *c,
                                      enum command_type type)
{
    struct command command = owner_command_of(c, type);

    if (type == COMMAND_MACHINE_DESCRIBE) {
        FLY_CHECK(c->details != NULL && owner_stores_conditions(o));
        command.details = *c->details;
    } else if (type == COMMAND_MACHINE_ADD && c->details != NULL &&
               machine_details_given(c->details) && owner_stores_conditions(o)) {
        command.type = COMMAND_MACHINE_ADD_DESCRIBED;
        command.details = *c->details;
    } else if (type == COMMAND_MACHINE_EQUIP) {
        FLY_CHECK(owner_stores_sharing(o));
        command.terms.devices = c->terms.devices;
    } else if (type == COMMAND_MACHINE_CORDON && c->note != NULL && c->note[0] != '\0' &&
               owner_stores_sharing(o)) {
        command.type = COMMAND_MACHINE_CORDON_NOTED;
        (void)fly_copy_string(command.note, sizeof command.note, c->note);
    }
    return command;
}

/* The machine, its devices, its care and its cordon go into one entry, so that no VM comes between.
 */
static void add_machine(struct owner *o, const struct owner_call *c)
{
    enum {
        CORDON_ROOM = 32,
        CARE_ROOM = 32,
        EQUIP_ROOM = 80
    }; /* `behind` counts commands of a few bytes */
    const bool equips = devices_given(&c->terms.devices) && owner_stores_sharing(o);
    const bool cleans = c->care != NULL && c->care->seconds != 0;
    const bool cordons = c->machine_change == OWNER_MACHINE_ADD_CORDONED;
    const struct command add = machine_command(o, c, COMMAND_MACHINE_ADD);
    struct command cordon = owner_command_of(c, COMMAND_MACHINE_CORDON);

    memcpy(cordon.subject, c->by, sizeof cordon.subject); /* a bid's cordon has no author */
    if (o->book.flights_max - o->book.flight_count < 1U + equips + cleans + cordons) {
        owner_answer_refused(o, c->cookie, c->kind,
                             o->book.flight_count == o->book.flights_max ? FLY_RESOURCE_EXHAUSTED
                                                                         : FLY_UNAVAILABLE,
                             "too many calls are in progress on this slice owner");
        return;
    }
    struct flight *first = owner_propose(o, c, &add, NULL);
    first->behind =
        (equips ? EQUIP_ROOM : 0U) + (cleans ? CARE_ROOM : 0U) + (cordons ? CORDON_ROOM : 0U);
    if (equips) {
        const struct command equip = machine_command(o, c, COMMAND_MACHINE_EQUIP);
        (void)book_add(&o->book, &equip, FLIGHT_WAITING, NULL);
    }
    if (cleans) {
        const struct command care = owner_care_command(c);
        (void)book_add(&o->book, &care, FLIGHT_WAITING, NULL);
    }
    if (cordons) {
        (void)book_add(&o->book, &cordon, FLIGHT_WAITING, NULL);
    }
}

void owner_call_machine(struct owner *o, const struct owner_call *c)
{
    static const enum command_type types[] = {
        [OWNER_MACHINE_RESIZE] = COMMAND_MACHINE_RESIZE,
        [OWNER_MACHINE_REMOVE] = COMMAND_MACHINE_REMOVE,
        [OWNER_MACHINE_CORDON] = COMMAND_MACHINE_CORDON,
        [OWNER_MACHINE_UNCORDON] = COMMAND_MACHINE_UNCORDON,
        [OWNER_MACHINE_DESCRIBE] = COMMAND_MACHINE_DESCRIBE,
        [OWNER_MACHINE_EQUIP] = COMMAND_MACHINE_EQUIP,
    };
    uint32_t slot = slice_machine_find(o->state, c->name);
    struct reserve reserve = {.machine = 0};

    if (c->details != NULL && !machine_details_ok(c->details)) {
        owner_answer_refused(o, c->cookie, c->kind, FLY_INVALID_ARGUMENT,
                             "the machine's labels or address are not printable");
        return;
    }
    /* Without its labels, the machine would serve everybody. */
    if (c->details != NULL && labels_have_teams(c->details->labels) &&
        !owner_stores_conditions(o)) {
        owner_answer_refused(o, c->cookie, c->kind, FLY_UNAVAILABLE, OWNER_STARTS);
        return;
    }
    if (c->note != NULL && !note_ok(c->note)) {
        owner_answer_refused(o, c->cookie, c->kind, FLY_INVALID_ARGUMENT,
                             "the reason is not one line of text");
        return;
    }
    if (c->machine_change == OWNER_MACHINE_ADD || c->machine_change == OWNER_MACHINE_ADD_CORDONED) {
        add_machine(o, c);
        return;
    }
    if (c->machine_change == OWNER_MACHINE_CARE) {
        owner_call_care(o, c);
        return;
    }
    FLY_CHECK(c->machine_change >= OWNER_MACHINE_ADD && c->machine_change <= OWNER_MACHINE_EQUIP);
    const struct command change = machine_command(o, c, types[c->machine_change]);
    if (c->machine_change != OWNER_MACHINE_RESIZE && c->machine_change != OWNER_MACHINE_REMOVE) {
        (void)owner_propose(o, c, &change, NULL);
    } else if (slot == SLICE_NONE) {
        (void)owner_answer_new(o, c->cookie, c->kind, OWNER_NOT_FOUND);
    } else if (machine_changes(o, c->name)) {
        owner_answer_refused(o, c->cookie, c->kind, FLY_ABORTED,
                             "another change to this machine is in progress");
    } else if (reserve_loss(o, c, slot, &reserve)) {
        (void)owner_propose(o, c, &change, &reserve);
    }
}

void owner_answer_machine(struct owner *o, const struct waiter *w, enum slice_code code)
{
    switch (code) {
    case SLICE_OK:
    case SLICE_REPLAYED:
        (void)owner_answer_new(o, w->cookie, w->kind, OWNER_DONE_OK);
        return;
    case SLICE_NOT_FOUND:
        (void)owner_answer_new(o, w->cookie, w->kind, OWNER_NOT_FOUND);
        return;
    case SLICE_EXISTS:
        owner_answer_refused(
            o, w->cookie, w->kind, FLY_ALREADY_EXISTS,
            "a machine with this name already exists with a different size or region");
        return;
    case SLICE_IN_USE:
        owner_answer_refused(o, w->cookie, w->kind, FLY_FAILED_PRECONDITION,
                             "the machine has VMs that would not fit");
        return;
    case SLICE_TABLE_FULL:
        owner_answer_refused(o, w->cookie, w->kind, FLY_RESOURCE_EXHAUSTED,
                             "the slice has no capacity for another machine");
        return;
    case SLICE_BOUND:
    case SLICE_DONE_ELSEWHERE:
    case SLICE_CANCELLED:
    case SLICE_KEY_REUSED:
    case SLICE_KEY_EXPIRED:
    case SLICE_KEY_FUTURE:
    case SLICE_NO_ROOM:
    case SLICE_STALE:
    default:
        owner_answer_refused(o, w->cookie, w->kind, FLY_INVALID_ARGUMENT,
                             "the machine's name, region or size is out of bounds");
    }
}

void owner_set_host(struct owner *o, const char *machine)
{
    uint32_t before = slice_machine_find(o->state, o->host);
    uint32_t now = slice_machine_find(o->state, machine);

    FLY_CHECK(fly_copy_string(o->host, sizeof o->host, machine));
    if (before != SLICE_NONE) {
        book_look(&o->book, before);
    }
    if (now != SLICE_NONE) {
        book_look(&o->book, now);
    }
}

void owner_set_own_machine(struct owner *o, const char *machine)
{
    FLY_CHECK(fly_copy_string(o->own_machine, sizeof o->own_machine, machine));
    o->knows_own_machine = true;
}

void owner_await_devices(struct owner *o, bool awaits)
{
    o->awaits_devices = awaits;
}

void owner_offer(struct owner *o, uint32_t slot, bool offered)
{
    if (o->book.offered[slot] != offered) {
        o->book.offered[slot] = offered;
        book_look(&o->book, slot);
    }
}

/* What one open machine adds to the room. */
static struct owner_room room_of(const struct placing_machine *m, uint32_t lacks)
{
    const uint32_t too_small =
        PLACING_BIT(PLACING_CORES) | PLACING_BIT(PLACING_MEMORY) | PLACING_BIT(PLACING_QUOTA);
    const bool is_shut = (lacks & (PLACING_BIT(PLACING_DOWN) | PLACING_BIT(PLACING_BOOKED))) != 0;
    const uint32_t millicores = is_shut ? 0 : (uint32_t)m->millicores_free;

    return (struct owner_room){.cores_max = m->cores,
                               .memory_max_bytes = m->memory_bytes,
                               .cores_free_max = millicores / MILLICORES,
                               .extra_millicores_free = millicores % MILLICORES,
                               .memory_free_max_bytes = is_shut ? 0 : m->memory_free_bytes,
                               .fits_empty = (lacks & too_small) == 0,
                               .over_quota = (lacks & PLACING_BIT(PLACING_QUOTA)) != 0,
                               .devices_taken = (lacks & ~PLACING_BIT(PLACING_BOOKED)) ==
                                                PLACING_BIT(PLACING_DEVICES_FREE)};
}

/* `only` names the one machine that counts, or is NULL. */
static void survey(const struct owner *o, const char *region, const char *only,
                   const struct placing_spec *spec, struct owner_room *out)
{
    const uint32_t uncounted = PLACING_BIT(PLACING_UNREACHABLE) | PLACING_BIT(PLACING_NO_MATCH) |
                               PLACING_BIT(PLACING_DEVICES) | PLACING_BIT(PLACING_HOST) |
                               PLACING_BIT(PLACING_TEAM);
    const uint32_t first = only != NULL ? slice_machine_find(o->state, only) : 0;
    const uint32_t end =
        only != NULL && first != SLICE_NONE ? first + 1 : slice_machine_slots(o->state);
    struct devices devices;

    *out = (struct owner_room){.machines = 0};
    for (uint32_t slot = first; slot < end; slot++) {
        if (!owner_has_in_region(o, slot, region)) {
            continue;
        }
        const struct placing_machine m = owner_describe(o, slot, spec, &devices);
        const uint32_t lacks = placing_judge(&m, spec).lacks;
        if ((lacks & uncounted) != 0) {
            continue;
        }
        out->machines++;
        out->cordoned += m.cordoned;
        if (!m.cordoned) {
            const struct owner_room one = room_of(&m, lacks);
            room_widen(out, &one);
        }
    }
}

void owner_room_for(const struct owner *o, const struct owner_call *c, struct owner_room *out)
{
    const struct placing_spec spec = owner_spec(o, c);
    /* A smaller machine beside the named one must not hide that the quota is in the way. */
    const char *named = c->terms.whole && c->machine[0] != '\0' ? c->machine : NULL;

    survey(o, c->region, workload_given(&c->workload) ? o->host : named, &spec, out);
}
