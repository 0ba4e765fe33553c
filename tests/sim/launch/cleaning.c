#include "tests/sim/launch/cleaning.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/slice/core/state/cleanings.h"
#include "proto/base/check.h"
#include "proto/model/devices.h"
#include "tests/sim/launch/lone.h"

enum {
    CORES = 4,
    CLEANERS = 3,
    LEASE_S = 2,
    PATIENCE_MS = 1500,
    HEAL_MS = 900000, /* longer than the longest pause */
};

struct cleaner {
    uint32_t machine;
    uint64_t lease;
    uint64_t cookie; /* of the call that it waits for; 0: none */
    int64_t sent_ms;
    /* The answer to that call, which is still on its way: */
    int64_t told_at_ms; /* 0: there is none */
    uint64_t told_left_ms;
    bool whole;
    uint64_t vm;
    bool runs;
    bool is_dead;     /* only its guard is left, which stops the command */
    int64_t until_ms; /* the end of its lease, as it knows it */
    int64_t done_ms;  /* of its command */
};

struct lab {
    struct lone slice;
    struct cleaner cleaners[CLEANERS];
    struct dirt dirt[DIRT_MACHINES];
};

static uint32_t changes_seen;

bool cleaning_covered(void)
{
    return changes_seen == (2U << CARE_CHANGE_UP) - 1;
}

/* --- calls --- */

static uint64_t post_step(struct lab *l, uint32_t machine, const char *by, struct care_step step)
{
    struct owner_call call = {.kind = OWNER_MACHINE, .machine_change = OWNER_MACHINE_CARE};

    (void)snprintf(call.name, sizeof call.name, "m%u", machine);
    (void)fly_copy_string(call.subject, sizeof call.subject, by);
    return lone_post(&l->slice, call, step);
}

static void launch(struct lab *l)
{
    struct sim_world *w = l->slice.w;
    struct owner_call call = {.kind = OWNER_OPEN};
    struct fly_error error;

    call.commit = sim_chance(w, 700);
    call.ttl_s = (uint32_t)sim_between(w, 1, 3);
    call.terms.whole = sim_chance(w, 250);
    call.terms.reserved = sim_chance(w, 800);
    if (!call.terms.whole) {
        call.cores = 1;
        call.memory_bytes = UINT64_C(1000000000);
        FLY_CHECK(devices_parse(sim_chance(w, 500) ? "gpu=1" : "", &call.terms.devices, &error) ==
                  FLY_OK);
    }
    (void)lone_launch(&l->slice, call);
}

static void act(struct lab *l)
{
    struct sim_world *w = l->slice.w;
    const uint32_t machine = (uint32_t)sim_below(w, DIRT_MACHINES);
    const uint64_t stamp = slice_totals(l->slice.follower)->seq;

    if (slice_totals(l->slice.follower)->machines < DIRT_MACHINES && sim_chance(w, 100)) {
        lone_add_machines(&l->slice, 5);
    }
    if (!w->healing && sim_chance(w, 100)) {
        launch(l);
    }
    if (!w->healing && sim_chance(w, 5)) {
        (void)post_step(l, machine, "admin", (struct care_step){.action = CARE_DECLARE});
    }
    if (sim_chance(w, 60)) {
        const bool fails = !w->healing && sim_chance(w, 200);
        (void)post_step(l, machine, fails ? "fails" : "passes",
                        (struct care_step){.action = fails ? CARE_FAIL_CHECK : CARE_PASS_CHECK,
                                           .stamp = stamp});
    }
}

/* --- cleaners --- */

static void ask(struct lab *l, struct cleaner *c, enum care_action action)
{
    c->sent_ms = l->slice.w->now_ms;
    c->told_at_ms = 0;
    c->cookie =
        post_step(l, c->machine, "tend",
                  (struct care_step){.action = action, .lease = c->lease, .seconds = LEASE_S});
}

static void end_command(struct lab *l, struct cleaner *c, enum care_action action)
{
    const bool leaves_down = action == CARE_LEAVE_DOWN && c->whole;

    sim_trace(l->slice.w, "m%u: command %llx ends with %d", c->machine,
              (unsigned long long)c->lease, (int)action);
    dirt_end_command(&l->dirt[c->machine], c->vm,
                     action == CARE_SUCCEED || action == CARE_LEAVE_DOWN);
    if (!c->is_dead) {
        (void)post_step(l, c->machine, leaves_down ? "fails" : "tend",
                        (struct care_step){.action = action, .lease = c->lease, .output = "no"});
    }
    *c = (struct cleaner){.lease = 0};
}

static void hear(struct lab *l, struct cleaner *c)
{
    c->until_ms = c->sent_ms + (int64_t)c->told_left_ms;
    c->cookie = 0;
    c->told_at_ms = 0;
    if (!c->runs && c->until_ms > l->slice.w->now_ms) {
        sim_trace(l->slice.w, "m%u: command %llx begins", c->machine, (unsigned long long)c->lease);
        dirt_begin_command(l->slice.w, &l->dirt[c->machine], c->whole);
        c->runs = true;
        c->done_ms = l->slice.w->now_ms +
                     sim_between(l->slice.w, 0, sim_chance(l->slice.w, 200) ? 5000 : 400);
    }
}

/* Before anything else happens at this time, as the guard acts before the lease ends. */
static void guard(struct lab *l, struct cleaner *c)
{
    if (c->runs && l->slice.w->now_ms >= c->until_ms) {
        end_command(l, c, CARE_GIVE_UP);
    }
}

static void work(struct lab *l, struct cleaner *c)
{
    struct sim_world *w = l->slice.w;
    const bool is_free = c->cookie == 0 || w->now_ms - c->sent_ms > PATIENCE_MS;

    c->is_dead = c->is_dead || (c->runs && !w->healing && sim_chance(w, 10));
    if (c->is_dead) {
        return;
    }
    if (c->told_at_ms != 0 && w->now_ms >= c->told_at_ms) {
        hear(l, c);
        guard(l, c);
    } else if (c->runs && w->now_ms >= c->done_ms) {
        const unsigned faults = w->healing ? 0 : 120;
        end_command(l, c,
                    sim_chance(w, faults)   ? CARE_FAIL
                    : sim_chance(w, faults) ? CARE_LEAVE_DOWN
                                            : CARE_SUCCEED);
    } else if (c->runs && is_free && w->now_ms - c->sent_ms > 500) {
        ask(l, c, CARE_RENEW);
    } else if (!c->runs && is_free && sim_chance(w, 300)) {
        c->machine = (uint32_t)sim_below(w, DIRT_MACHINES);
        c->lease = l->slice.cookies + 1;
        ask(l, c, CARE_LEASE);
    }
}

/* As node/tending/steps.c does. */
static void tell_cleaner(struct lab *l, struct cleaner *c, const struct owner_answer *a)
{
    const struct slice_state *s = owner_state(l->slice.owner);
    char name[FLY_NAME_SIZE];

    (void)snprintf(name, sizeof name, "m%u", c->machine);
    const uint32_t slot = slice_machine_find(s, name);
    const struct cleaning *leased = slice_leased_cleaning(s, slot);
    c->told_at_ms = l->slice.w->now_ms + 1 + lone_delay(&l->slice);
    c->told_left_ms = a->replayed || (!c->runs && leased == NULL)
                          ? 0
                          : slice_lease_left_ms(s, slot, c->lease, LEASE_S);
    if (!c->runs && leased != NULL) {
        c->whole = machine_cleans_whole(slice_machine_at(s, slot));
        c->vm = leased->vm;
    }
}

/* --- the leader and its log --- */

static void answered(struct lone *slice, const struct owner_answer *a)
{
    struct lab *l = FLY_CONTAINER(slice, struct lab, slice);

    for (struct cleaner *c = l->cleaners; c < l->cleaners + CLEANERS; c++) {
        if (c->cookie == a->cookie && c->told_at_ms == 0 && a->code == OWNER_DONE_OK) {
            tell_cleaner(l, c, a);
        }
    }
}

static void happened(struct lone *slice, const struct event *e)
{
    struct lab *l = FLY_CONTAINER(slice, struct lab, slice);

    changes_seen |= 1U << e->care_change;
    dirt_follow(slice->w, &l->dirt[e->machine[1] - '0'], e, CORES);
}

static void crashed(struct lone *l)
{
    l->start_ms = l->w->now_ms + sim_between(l->w, 0, sim_chance(l->w, 700) ? 200 : 3000);
    l->skew_ms = sim_between(l->w, 0, 5000);
}

static void compare_replicas(struct lone *l)
{
    const struct slice_state *states[] = {l->follower, owner_state(l->owner)};
    struct machine_care cares[2];

    for (uint32_t slot = 0; slot < DIRT_MACHINES; slot++) {
        slice_machine_care(states[0], slot, &cares[0]);
        slice_machine_care(states[1], slot, &cares[1]);
        if (cares[0].state != cares[1].state || cares[0].phase != cares[1].phase ||
            cares[0].since_ms != cares[1].since_ms || cares[0].last_vm != cares[1].last_vm ||
            cares[0].failures != cares[1].failures ||
            strcmp(cares[0].output, cares[1].output) != 0 ||
            slice_care_at(states[0], slot)->until_ms != slice_care_at(states[1], slot)->until_ms) {
            sim_fail(l->w, "a new leader and a follower differ in the care of slot %u", slot);
        }
    }
}

static const struct lone_scenario scenario = {answered, happened, compare_replicas, crashed};

static void step(struct lab *l)
{
    l->slice.w->steps++;
    l->slice.w->now_ms += sim_between(l->slice.w, 1, 50);
    for (uint32_t i = 0; i < CLEANERS; i++) {
        guard(l, &l->cleaners[i]);
    }
    lone_step(&l->slice);
    act(l);
    for (uint32_t i = 0; i < CLEANERS; i++) {
        work(l, &l->cleaners[i]);
    }
}

static bool is_at_rest(const struct lab *l)
{
    for (uint32_t slot = 0; slot < DIRT_MACHINES; slot++) {
        const struct slice_machine *m = slice_machine_at(l->slice.follower, slot);
        if (m->vm_count > 0 || m->memory_used_bytes > 0 || m->down || l->dirt[slot].needs_whole) {
            return false;
        }
    }
    return true;
}

void cleaning_run(struct sim_world *w, uint64_t steps)
{
    struct lab *l = calloc(1, sizeof *l);

    FLY_CHECK(l != NULL);
    lone_open(&l->slice, w, &scenario, DIRT_MACHINES);
    l->slice.crashes = 6;
    while (w->steps < steps && l->slice.appended < LONE_LOG_MAX / 2) {
        step(l);
    }
    w->healing = true;
    for (const int64_t healed_ms = w->now_ms; !is_at_rest(l); step(l)) {
        if (w->now_ms - healed_ms > HEAL_MS) {
            sim_fail(w, "liveness: a machine stays closed although its cleanings succeed");
        }
    }
    lone_close(&l->slice);
    free(l);
}
