#include "tests/sim/launch/booking.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/base/check.h"
#include "proto/model/booking.h"

#define HOUR_MS INT64_C(3600000)

enum {
    STEP_MAX_MS = 40000,
    HEALING_STEP_MS = 600000,
    HEALING_STEPS_MAX = 3000,
    COMMANDS = 4,
    LEASE_S = 300,
    RENEW_MS = 60000,
};

/* A held command without a total time. */
struct held {
    uint64_t cookie; /* of its launch, or of its last renewal */
    uint64_t vm;     /* 0: it has none yet */
    uint32_t machine;
    int64_t sent_ms;
    int64_t done_ms;
};

struct office {
    struct lone slice;
    struct agenda agendas[AGENDA_MACHINES];
    struct held commands[COMMANDS];
    struct skipped_time skipped; /* that the next leader has yet to count */
};

static struct office *office_of(struct lone *l)
{
    return FLY_CONTAINER(l, struct office, slice);
}

static uint32_t machine_of(const char *name)
{
    return (uint32_t)(name[1] - '0');
}

static uint64_t post(struct lone *l, struct owner_call call)
{
    (void)fly_copy_string(call.subject, sizeof call.subject, "ana");
    return lone_post(l, call, (struct care_step){.action = 0});
}

/* --- users, whose clocks are right --- */

/* A coarse grid makes bookings meet end to end. */
static uint32_t pick_time_s(struct sim_world *w, int64_t from_s, int64_t most_s)
{
    return (uint32_t)((from_s + sim_between(w, 300, most_s)) / 300 * 300);
}

static int64_t true_wall_s(const struct sim_world *w)
{
    return (w->now_ms + SIM_WALL_MS) / 1000;
}

static void book(struct lone *l)
{
    struct sim_world *w = l->w;
    struct owner_call call = {.commit = sim_chance(w, 900), .ttl_s = 1};

    (void)snprintf(call.machine, sizeof call.machine, "m%u",
                   (unsigned)sim_below(w, AGENDA_MACHINES));
    call.terms.whole = call.terms.reserved = true;
    call.terms.calendar = CALENDAR_LONG;
    call.terms.starts_s = pick_time_s(w, true_wall_s(w) - 300, sim_chance(w, 500) ? 1800 : 18000);
    call.terms.until_s = pick_time_s(w, call.terms.starts_s, 2400);
    (void)lone_launch(l, call);
}

/* Users fill one calendar, several at once. "old" comes through an edge that lacks the version. */
static void crowd(struct lone *l)
{
    static const char *const users[] = {"ben", "ben", "ben", "ben", "cid", "dan", "old", "root"};
    struct sim_world *w = l->w;
    struct owner_call call = {.commit = true, .ttl_s = 1, .machine = "m2"};
    const char *user = users[sim_below(w, FLY_ARRAY_COUNT(users))];

    (void)fly_copy_string(call.subject, sizeof call.subject, user);
    call.terms.whole = call.terms.reserved = true;
    call.terms.calendar = user[0] == 'o'   ? CALENDAR_SHORT
                          : user[0] == 'r' ? CALENDAR_ADMIN
                                           : CALENDAR_LONG;
    call.terms.starts_s = pick_time_s(w, true_wall_s(w) + 24 * 3600, 3 * 24 * 3600);
    call.terms.until_s = call.terms.starts_s + 300;
    (void)lone_launch(l, call);
}

static struct owner_call pick_size(struct sim_world *w)
{
    struct owner_call call = {.commit = true};

    call.terms.whole = sim_chance(w, 500);
    call.cores = call.terms.whole ? 0 : 1;
    call.memory_bytes = call.cores * UINT64_C(1000000000);
    return call;
}

static void launch(struct lone *l)
{
    struct sim_world *w = l->w;
    struct owner_call call = pick_size(w);

    call.commit = sim_chance(w, 900);
    call.ttl_s = sim_chance(w, 100) ? 0 : (uint32_t)sim_between(w, 30, 1800);
    if (call.ttl_s != 0 && sim_chance(w, 300)) {
        call.terms.reserved = true;
        call.terms.until_s = pick_time_s(w, true_wall_s(w), 1800);
    }
    (void)lone_launch(l, call);
}

/* 0: the machine has neither a VM nor a booking. */
static uint64_t pick_vm(struct office *o)
{
    const struct agenda *a = &o->agendas[sim_below(o->slice.w, AGENDA_MACHINES)];

    return a->count > 0 ? a->entries[sim_below(o->slice.w, a->count)].vm : 0;
}

static void extend(struct office *o)
{
    struct sim_world *w = o->slice.w;
    struct owner_call call = {.kind = OWNER_EXTEND, .vm = pick_vm(o)};

    call.ttl_s = (uint32_t)sim_between(w, 30, 3600);
    call.keeps_later = sim_chance(w, 500);
    call.addition = call.keeps_later && sim_chance(w, 500) ? o->slice.cookies + 1 : 0;
    (void)post(&o->slice, call);
}

/* The steps of a maintenance come in any order, as after interruptions. */
static void take_back(struct office *o)
{
    struct sim_world *w = o->slice.w;
    struct owner_call call = {
        .kind = OWNER_EXTEND, .vm = pick_vm(o), .subject = "root", .note = "why"};

    if (sim_chance(w, 250)) {
        call = (struct owner_call){.commit = true, .ttl_s = 1, .subject = "root", .by = "root"};
        (void)snprintf(call.machine, sizeof call.machine, "m%u",
                       (unsigned)sim_below(w, AGENDA_MACHINES));
        call.terms.whole = call.terms.reserved = true;
        call.terms.calendar = CALENDAR_MAINTENANCE;
        call.terms.starts_s = pick_time_s(w, true_wall_s(w) - 300, 3600);
        call.terms.until_s = pick_time_s(w, call.terms.starts_s, 1200);
        (void)lone_launch(&o->slice, call);
        return;
    }
    call.shortens = sim_chance(w, 700) ? SHORTENS_IDLE : SHORTENS_FOR_ADMIN;
    call.ttl_s = (uint32_t)sim_between(w, 800, 1200);
    call.terms.until_s =
        call.shortens == SHORTENS_IDLE ? 0 : pick_time_s(w, true_wall_s(w) - 600, 3600);
    (void)lone_post(&o->slice, call, (struct care_step){.action = 0});
}

static void end_what_has_no_end(struct office *o)
{
    for (const struct agenda *a = o->agendas; a < o->agendas + AGENDA_MACHINES; a++) {
        for (const struct agenda_entry *e = a->entries; e < a->entries + a->count; e++) {
            if (e->holds && e->end_slice_ms == 0) {
                (void)post(&o->slice, (struct owner_call){.kind = OWNER_DESTROY, .vm = e->vm});
            }
        }
    }
}

static void act(struct office *o)
{
    struct lone *l = &o->slice;
    struct sim_world *w = l->w;

    if (slice_totals(l->follower)->machines < AGENDA_MACHINES && sim_chance(w, 100)) {
        lone_add_machines(l, 0);
    }
    if (sim_chance(w, 50)) {
        book(l);
    }
    for (unsigned left = w->seed % 5 == 0 && sim_chance(w, 60) ? 6 : 0; left > 0; left--) {
        crowd(l);
    }
    if (sim_chance(w, 60)) {
        launch(l);
    }
    if (w->seed % 3 == 1 && sim_chance(w, 60)) {
        take_back(o);
    }
    if (sim_chance(w, 20)) {
        extend(o);
    }
    if (sim_chance(w, 15)) {
        (void)post(l, (struct owner_call){.kind = OWNER_DESTROY, .vm = pick_vm(o)});
    }
}

/* --- held commands --- */

static void run_command(struct office *o, struct held *c)
{
    struct lone *l = &o->slice;
    struct sim_world *w = l->w;
    struct owner_call call = {.kind = OWNER_RENEW, .vm = c->vm, .terms.lease_s = LEASE_S};

    if (w->now_ms - c->sent_ms < RENEW_MS || (c->vm == 0 && !sim_chance(w, 30))) {
        return;
    }
    c->sent_ms = w->now_ms;
    if (c->vm == 0) {
        call = pick_size(w);
        call.terms.lease_s = LEASE_S;
        c->cookie = lone_launch(l, call);
        c->done_ms = w->now_ms + sim_between(w, 0, 3 * HOUR_MS);
    } else if (w->now_ms < c->done_ms) {
        c->cookie = post(l, call);
    } else { /* a time keeps the machine after the command */
        call = (struct owner_call){.kind = OWNER_DESTROY, .vm = c->vm, .releases = true};
        call.ttl_s = sim_chance(w, 300) ? 3600 : 0;
        struct agenda_entry *own = agenda_find(&o->agendas[c->machine], c->vm);
        if (own != NULL) {
            own->leased_until_ms = 0;
        }
        (void)post(l, call);
        *c = (struct held){.sent_ms = w->now_ms};
    }
}

static void tell_command(struct office *o, struct held *c, const struct owner_answer *a)
{
    c->vm = a->vm_id;
    c->machine = machine_of(a->vm.machine);
    if (a->kind != OWNER_RENEW) {
        return;
    }
    struct agenda_entry *own = agenda_find(&o->agendas[c->machine], c->vm);

    agenda_judge_renewal(&o->slice, &o->agendas[c->machine], a, LEASE_S);
    if (own != NULL) {
        own->leased_until_ms = c->sent_ms + (int64_t)a->left_ms;
    }
    c->done_ms = a->left_ms == 0 ? 0 : c->done_ms;
}

/* --- the slice --- */

static void answered(struct lone *l, const struct owner_answer *a)
{
    struct office *o = office_of(l);

    if (a->code == OWNER_REFUSED && a->kind == OWNER_EXTEND && a->vm.id != a->vm_id) {
        agenda_note(AGENDA_EXTENSION_REFUSED);
    }
    for (struct held *c = o->commands; c < o->commands + COMMANDS; c++) {
        if (c->cookie == a->cookie && a->code == OWNER_VM && a->vm.machine[0] != '\0') {
            tell_command(o, c, a);
        }
    }
}

static void happened(struct lone *l, const struct event *e)
{
    agenda_follow(l, &office_of(l)->agendas[machine_of(e->machine)], e);
}

static void compare_replicas(struct lone *l)
{
    const struct slice_state *leader = owner_state(l->owner);

    for (uint32_t slot = 0; slot < AGENDA_MACHINES; slot++) {
        const struct slice_machine *a = slice_machine_at(l->follower, slot);
        const struct slice_machine *b = slice_machine_at(leader, slot);
        if (a->bookings != b->bookings || a->booked_s != b->booked_s ||
            a->vm_count != b->vm_count ||
            slice_use_of(l->follower, "ana").vms != slice_use_of(leader, "ana").vms) {
            sim_fail(l->w, "a new leader and a follower differ in the bookings of slot %u", slot);
        }
    }
}

static int64_t pick_skew_ms(struct sim_world *w)
{
    return sim_chance(w, 200) ? sim_between(w, 0, 10 * HOUR_MS) - 5 * HOUR_MS
                              : sim_between(w, 0, 2000);
}

static void crashed(struct lone *l)
{
    struct sim_world *w = l->w;
    const int64_t off_ms = sim_chance(w, 100) ? sim_between(w, HOUR_MS, 50 * HOUR_MS) : 0;

    w->now_ms += off_ms;
    l->start_ms = w->now_ms + sim_between(w, 0, 90000);
    l->skew_ms = pick_skew_ms(w);
    if (off_ms > 24 * HOUR_MS) {
        office_of(l)->skipped =
            (struct skipped_time){.ms = off_ms, .last_vm = slice_totals(l->follower)->vms_created};
    }
}

static const struct lone_scenario scenario = {answered, happened, compare_replicas, crashed};

static void step(struct office *o, int64_t step_ms)
{
    struct lone *l = &o->slice;

    l->w->steps++;
    l->w->now_ms += step_ms;
    lone_step(l);
    for (uint32_t i = 0; l->owner != NULL && owner_ready(l->owner) && i < AGENDA_MACHINES; i++) {
        agenda_judge_idle(l, &o->agendas[i]);
    }
}

static void play(struct office *o)
{
    struct lone *l = &o->slice;
    struct sim_world *w = l->w;

    step(o, sim_between(w, 1, sim_chance(w, 700) ? STEP_MAX_MS : 1000));
    if (l->crashes != 0 && sim_chance(w, 3)) {
        l->skew_ms = pick_skew_ms(w);
    }
    if (l->owner != NULL && o->skipped.ms != 0 && sim_chance(w, 50) &&
        owner_skip_time(l->owner, o->skipped)) {
        o->skipped.ms = 0;
    }
    act(o);
    for (uint32_t i = 0; i < COMMANDS; i++) {
        run_command(o, &o->commands[i]);
    }
}

static bool is_at_rest(const struct office *o)
{
    for (uint32_t slot = 0; slot < AGENDA_MACHINES; slot++) {
        if (o->agendas[slot].count > 0 ||
            !machine_is_unused(slice_machine_at(o->slice.follower, slot))) {
            return false;
        }
    }
    return slice_use_of(o->slice.follower, "ana").vms == 0;
}

void booking_run(struct sim_world *w, uint64_t steps)
{
    struct office *o = calloc(1, sizeof *o);

    FLY_CHECK(o != NULL);
    lone_open(&o->slice, w, &scenario, AGENDA_MACHINES);
    o->slice.crashes = w->seed % 4 == 0 ? 0 : 6;
    while (w->steps < steps && o->slice.appended < LONE_LOG_MAX / 2) {
        play(o);
    }
    w->healing = true;
    o->slice.skew_ms = 0;
    for (uint32_t i = 0; !is_at_rest(o); i++) {
        if (i == HEALING_STEPS_MAX) {
            sim_fail(w, "liveness: a booking or its reservation never ends");
        }
        step(o, HEALING_STEP_MS);
        end_what_has_no_end(o);
    }
    lone_close(&o->slice);
    free(o);
}
