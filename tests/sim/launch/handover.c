#include "tests/sim/launch/handover.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/base/check.h"

enum { STEP_MAX_MS = 3000, HEALING_STEP_MS = 600000, HEALING_STEPS_MAX = 1000, SENT_MAX = 64 };

/* A recent launch with a predecessor. */
struct sent {
    uint64_t cookie;
    uint64_t predecessor;
    uint64_t vm; /* that an answer has named; 0: none yet */
};

struct lab {
    struct lone slice;
    struct tenancy tenancies[TENANCY_MACHINES];
    struct sent sent[SENT_MAX];
};

static struct lab *lab_of(struct lone *l)
{
    return FLY_CONTAINER(l, struct lab, slice);
}

static const char *pick_user(struct sim_world *w)
{
    return tenancy_users[sim_below(w, TENANCY_USERS)];
}

static struct owner_call whole_machine(uint32_t machine, const char *user)
{
    struct owner_call call = {.commit = true, .terms = {.whole = true, .reserved = true}};

    (void)snprintf(call.machine, sizeof call.machine, "m%u", machine);
    (void)fly_copy_string(call.subject, sizeof call.subject, user);
    return call;
}

static void pick_period(struct sim_world *w, int64_t around_ms, struct owner_call *call)
{
    call->ttl_s = 1;
    call->terms.calendar = CALENDAR_LONG;
    call->terms.starts_s = (uint32_t)(around_ms / 1000 + sim_between(w, 0, 120) - 60);
    call->terms.until_s = call->terms.starts_s + (uint32_t)sim_between(w, 20, 120);
}

static void succeed(struct lab *lab, struct owner_call call, uint64_t predecessor)
{
    call.terms.predecessor = predecessor;
    for (int left = sim_chance(lab->slice.w, 400) ? 2 : 1; left > 0; left--) {
        call.commit = sim_chance(lab->slice.w, 700);
        const uint64_t cookie = lone_launch(&lab->slice, call);
        lab->sent[cookie % SENT_MAX] = (struct sent){.cookie = cookie, .predecessor = predecessor};
        /* A second move to the same period would fail for the overlap alone. */
        if (call.terms.starts_s != 0 && sim_chance(lab->slice.w, 500)) {
            pick_period(lab->slice.w, call.terms.until_s * 1000LL + 60000, &call);
        }
    }
}

static void post(struct lone *l, const struct tenant *t, struct owner_call call)
{
    call.vm = t->vm;
    (void)fly_copy_string(call.subject, sizeof call.subject, t->owner);
    (void)lone_post(l, call, (struct care_step){.action = 0});
}

static void act_on(struct lone *l, const struct tenant *t)
{
    struct sim_world *w = l->w;

    if (sim_chance(w, 200)) {
        struct owner_call call = {.kind = OWNER_ACCESS};
        call.access = (enum access_change)sim_between(w, ACCESS_ALLOWED, ACCESS_WITHDRAWN);
        (void)fly_copy_string(call.name, sizeof call.name, pick_user(w));
        post(l, t, call);
    }
    if (sim_chance(w, 15)) { /* an addition, because other repeated extensions have no event */
        post(l, t,
             (struct owner_call){.kind = OWNER_EXTEND,
                                 .ttl_s = 60,
                                 .keeps_later = true,
                                 .addition = l->cookies + 1});
    }
    if (sim_chance(w, 10)) {
        post(l, t, (struct owner_call){.kind = OWNER_DESTROY});
    }
}

static void act(struct lab *lab, uint32_t machine)
{
    struct lone *l = &lab->slice;
    struct sim_world *w = l->w;
    const struct tenancy *t = &lab->tenancies[machine];
    struct owner_call call = whole_machine(machine, pick_user(w));

    call.ttl_s = sim_chance(w, 200) ? 0 : (uint32_t)sim_between(w, 5, 200);
    if (t->holder.vm != 0) {
        act_on(l, &t->holder);
    }
    if (t->holder.vm != 0 && sim_chance(w, 300)) {
        call.terms.fixed_end = sim_chance(w, 200);
        succeed(lab, call, t->holder.vm);
    } else if (sim_chance(w, 100)) {
        (void)lone_launch(l, call);
    } else if (sim_chance(w, 30)) {
        pick_period(w, lone_now(l).wall_ms + sim_between(w, 60000, 600000), &call);
        (void)snprintf(call.labels, sizeof call.labels, "class");
        (void)lone_launch(l, call);
    }
    if (t->booking_count > 0) {
        const struct tenant *booking = &t->bookings[sim_below(w, t->booking_count)];
        act_on(l, booking);
        call = whole_machine(machine, sim_chance(w, 800) ? booking->owner : pick_user(w));
        pick_period(w, booking->from_ms, &call);
        if (sim_chance(w, 80)) {
            succeed(lab, call, booking->vm);
        }
    }
}

/* --- the slice --- */

static void answered(struct lone *l, const struct owner_answer *a)
{
    struct sent *sent = &lab_of(l)->sent[a->cookie % SENT_MAX];

    if (sent->cookie != a->cookie) {
        return;
    }
    if (a->code == OWNER_REFUSED && a->status == FLY_ABORTED) {
        tenancy_note(TENANCY_REFUSED_BY_LOG);
    }
    if (a->code == OWNER_VM && sent->vm != 0) {
        tenancy_note(TENANCY_REPLAYED);
        if (sent->vm != a->vm_id) {
            sim_fail(l->w, "one key has got two successors");
        }
    }
    sent->vm = a->code == OWNER_VM ? a->vm_id : sent->vm;
    for (size_t i = 0; i < SENT_MAX && sent->vm != 0; i++) {
        const struct sent *other = &lab_of(l)->sent[i];
        if (other->predecessor == sent->predecessor && other->vm != 0 && other->vm != sent->vm) {
            sim_fail(l->w, "one predecessor has got two successors");
        }
    }
}

static void happened(struct lone *l, const struct event *e)
{
    tenancy_follow(l, &lab_of(l)->tenancies[e->machine[1] - '0'], e);
}

static void compare(struct lone *l, const struct slice_state *s)
{
    uint32_t holders = 0;
    uint32_t bookings = 0;

    for (struct tenancy *t = lab_of(l)->tenancies; t < lab_of(l)->tenancies + TENANCY_MACHINES;
         t++) {
        tenancy_compare(l, t, s);
        holders += t->holder.vm != 0;
        bookings += t->booking_count;
    }
    if (slice_totals(s)->vms_started != holders || slice_totals(s)->bookings != bookings) {
        sim_fail(l->w, "a replica has other VMs or bookings than the events have told of");
    }
}

static void restored(struct lone *l)
{
    compare(l, owner_state(l->owner));
}

static void crashed(struct lone *l)
{
    l->start_ms = l->w->now_ms + sim_between(l->w, 0, 5000);
    l->skew_ms = sim_between(l->w, 0, 2000);
}

static const struct lone_scenario scenario = {answered, happened, restored, crashed};

static void step(struct lone *l, int64_t step_ms)
{
    l->w->steps++;
    l->w->now_ms += step_ms;
    lone_step(l);
    compare(l, l->follower);
}

/* A predecessor that the leader still wants to end would keep it from resting. */
static bool is_at_rest(const struct lone *l)
{
    return l->owner != NULL && l->mail_count == 0 && !owner_has_deadlines(l->owner) &&
           slice_totals(l->follower)->vms_started == 0;
}

void handover_run(struct sim_world *w, uint64_t steps)
{
    struct lab *lab = calloc(1, sizeof *lab);

    FLY_CHECK(lab != NULL);
    struct lone *l = &lab->slice;
    lone_open(l, w, &scenario, TENANCY_MACHINES);
    l->crashes = 15;
    while (w->steps < steps && l->appended < LONE_LOG_MAX / 2) {
        step(l, sim_between(w, 1, sim_chance(w, 500) ? STEP_MAX_MS : 40));
        if (slice_totals(l->follower)->machines < TENANCY_MACHINES && sim_chance(w, 100)) {
            lone_add_machines(l, 0);
        }
        act(lab, (uint32_t)sim_below(w, TENANCY_MACHINES));
    }
    w->healing = true;
    for (uint32_t i = 0; !is_at_rest(l); i++) {
        if (i == HEALING_STEPS_MAX) {
            sim_fail(w, "liveness: a reservation or a booking never ends");
        }
        step(l, HEALING_STEP_MS);
        for (const struct tenancy *t = lab->tenancies; t < lab->tenancies + TENANCY_MACHINES; t++) {
            if (t->holder.vm != 0 && t->holder.end_ms == 0) {
                post(l, &t->holder, (struct owner_call){.kind = OWNER_DESTROY});
            }
        }
    }
    lone_close(l);
    free(lab);
}
