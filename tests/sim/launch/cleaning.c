#include "tests/sim/launch/cleaning.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/slice/core/state/cleanings.h"
#include "proto/base/check.h"
#include "proto/model/devices.h"

enum {
    TAG = 7,
    CORES = 4,
    CLEANERS = 3,
    LOG_MAX = 16384,
    MAIL_MAX = 256,
    LEASE_S = 2,
    PATIENCE_MS = 1500,
    HEAL_MS = 900000, /* longer than the longest pause */
};

/* A call on its way to the leader. */
struct letter {
    int64_t due_ms;
    struct owner_call call;
    struct care_step step;
};

struct cleaner {
    uint32_t machine;
    uint64_t claim;
    uint64_t ticket; /* of the call that it waits for; 0: none */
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
    struct sim_world *w;
    struct owner_config config;
    struct owner *owner; /* NULL: down */
    int64_t start_ms;
    int64_t skew_ms;
    uint64_t term;
    uint64_t tickets;
    struct slice_state *follower;
    struct slice_effects effects;
    struct sim_entry log[LOG_MAX];
    uint32_t appended;
    uint32_t committed;
    struct sim_entry snapshot;
    uint32_t snapshot_index;
    struct letter mail[MAIL_MAX];
    uint32_t mail_count;
    struct cleaner cleaners[CLEANERS];
    struct dirt dirt[DIRT_MACHINES];
    struct owner_call hold; /* the last launch that waits for its commit */
};

static uint32_t changes_seen;

bool cleaning_covered(void)
{
    return changes_seen == (2U << CARE_CHANGE_UP) - 1;
}

static struct owner_now now_of(const struct lab *l)
{
    return (struct owner_now){l->w->now_ms, l->w->now_ms + SIM_WALL_MS + l->skew_ms};
}

static int64_t delay(struct lab *l)
{
    return sim_between(l->w, 0, !l->w->healing && sim_chance(l->w, 60) ? 4000 : 60);
}

/* --- calls --- */

/* Returns the call's ticket. The network loses some calls, and doubles others. */
static uint64_t post(struct lab *l, struct owner_call call, struct care_step step)
{
    const unsigned faults = l->w->healing ? 0 : 40;

    call.ticket = ++l->tickets;
    for (int copies = sim_chance(l->w, faults) ? 0 : 1 + sim_chance(l->w, faults);
         copies > 0 && l->mail_count < MAIL_MAX; copies--) {
        l->mail[l->mail_count++] = (struct letter){l->w->now_ms + delay(l), call, step};
    }
    return call.ticket;
}

static uint64_t post_step(struct lab *l, uint32_t machine, const char *by, struct care_step step)
{
    struct owner_call call = {.kind = OWNER_MACHINE, .machine_change = OWNER_MACHINE_CARE};

    (void)snprintf(call.name, sizeof call.name, "m%u", machine);
    (void)fly_copy_string(call.subject, sizeof call.subject, by);
    return post(l, call, step);
}

static void add_machines(struct lab *l)
{
    struct fly_error error;

    for (uint32_t i = 0; i < DIRT_MACHINES; i++) {
        struct owner_call call = {.kind = OWNER_MACHINE,
                                  .machine_change = OWNER_MACHINE_ADD,
                                  .region = "FRA",
                                  .cores = CORES,
                                  .memory_bytes = UINT64_C(8000000000)};
        (void)snprintf(call.name, sizeof call.name, "m%u", i);
        FLY_CHECK(devices_parse("gpu=3", &call.terms.devices, &error) == FLY_OK);
        if (slice_machine_find(l->follower, call.name) == SLICE_NONE) {
            (void)post(l, call, (struct care_step){.action = CARE_SET_TIME, .seconds = 5});
        }
    }
}

static void launch(struct lab *l)
{
    struct sim_world *w = l->w;
    struct owner_call call = {.kind = OWNER_OPEN, .subject = "ana", .region = "FRA"};
    struct fly_error error;
    char text[24];

    (void)snprintf(text, sizeof text, "%llu", (unsigned long long)l->tickets);
    FLY_CHECK(key_from_text(text, &call.key));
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
    call.ticket = post(l, call, (struct care_step){.action = 0});
    l->hold = call.commit ? l->hold : call;
}

static void act(struct lab *l)
{
    struct sim_world *w = l->w;
    const uint32_t machine = (uint32_t)sim_below(w, DIRT_MACHINES);
    const uint64_t stamp = slice_totals(l->follower)->seq;

    if (slice_totals(l->follower)->machines < DIRT_MACHINES && sim_chance(w, 100)) {
        add_machines(l);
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
    c->sent_ms = l->w->now_ms;
    c->told_at_ms = 0;
    c->ticket =
        post_step(l, c->machine, "tend",
                  (struct care_step){.action = action, .claim = c->claim, .seconds = LEASE_S});
}

static void end_command(struct lab *l, struct cleaner *c, enum care_action action)
{
    const bool leaves_down = action == CARE_LEAVE_DOWN && c->whole;

    sim_trace(l->w, "m%u: command %llx ends with %d", c->machine, (unsigned long long)c->claim,
              (int)action);
    dirt_end_command(&l->dirt[c->machine], c->vm,
                     action == CARE_SUCCEED || action == CARE_LEAVE_DOWN);
    if (!c->is_dead) {
        (void)post_step(l, c->machine, leaves_down ? "fails" : "tend",
                        (struct care_step){.action = action, .claim = c->claim, .output = "no"});
    }
    *c = (struct cleaner){.claim = 0};
}

static void hear(struct lab *l, struct cleaner *c)
{
    c->until_ms = c->sent_ms + (int64_t)c->told_left_ms;
    c->ticket = 0;
    c->told_at_ms = 0;
    if (!c->runs && c->until_ms > l->w->now_ms) {
        sim_trace(l->w, "m%u: command %llx begins", c->machine, (unsigned long long)c->claim);
        dirt_begin_command(l->w, &l->dirt[c->machine], c->whole);
        c->runs = true;
        c->done_ms = l->w->now_ms + sim_between(l->w, 0, sim_chance(l->w, 200) ? 5000 : 400);
    }
}

/* Before anything else happens at this time, as the guard acts before the lease ends. */
static void guard(struct lab *l, struct cleaner *c)
{
    if (c->runs && l->w->now_ms >= c->until_ms) {
        end_command(l, c, CARE_GIVE_UP);
    }
}

static void work(struct lab *l, struct cleaner *c)
{
    struct sim_world *w = l->w;
    const bool is_free = c->ticket == 0 || w->now_ms - c->sent_ms > PATIENCE_MS;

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
        c->claim = l->tickets + 1;
        ask(l, c, CARE_CLAIM);
    }
}

/* As node/tending/steps.c does. */
static void tell_cleaner(struct lab *l, struct cleaner *c, const struct owner_answer *a)
{
    const struct slice_state *s = owner_state(l->owner);
    char name[FLY_NAME_SIZE];

    (void)snprintf(name, sizeof name, "m%u", c->machine);
    const uint32_t slot = slice_machine_find(s, name);
    const struct cleaning *claimed = slice_claimed_cleaning(s, slot);
    c->told_at_ms = l->w->now_ms + 1 + delay(l);
    c->told_left_ms = a->replayed || (!c->runs && claimed == NULL)
                          ? 0
                          : slice_claim_left_ms(s, slot, c->claim, LEASE_S);
    if (!c->runs && claimed != NULL) {
        c->whole = machine_cleans_whole(slice_machine_at(s, slot));
        c->vm = claimed->vm;
    }
}

/* --- the leader and its log --- */

static void drain(struct lab *l)
{
    struct owner_answer a;

    while (owner_next_answer(l->owner, &a)) {
        if (a.code == OWNER_HELD && a.ticket == l->hold.ticket) {
            l->hold.kind = OWNER_COMMIT;
            l->hold.hold = a.hold;
            (void)post(l, l->hold, (struct care_step){.action = 0});
        }
        for (struct cleaner *c = l->cleaners; c < l->cleaners + CLEANERS; c++) {
            if (c->ticket == a.ticket && c->told_at_ms == 0 && a.code == OWNER_DONE_OK) {
                tell_cleaner(l, c, &a);
            }
        }
    }
}

static void commit(struct lab *l)
{
    const struct sim_entry *entry = &l->log[l->committed++];

    FLY_CHECK(slice_apply(l->follower, entry->data, entry->size, &l->effects, NULL) == FLY_OK);
    for (uint32_t i = 0; i < l->effects.event_count; i++) {
        const struct event *e = &l->effects.events[i];
        sim_trace(l->w, "%s: event %d, change %d by '%s', VM %llx", e->machine, e->type,
                  e->care_change, e->by, (unsigned long long)e->vm);
        changes_seen |= 1U << e->care_change;
        l->w->vm_count += e->type == EVENT_VM_STARTED;
        dirt_follow(l->w, &l->dirt[e->machine[1] - '0'], e, CORES);
    }
    if (l->owner != NULL) {
        FLY_CHECK(owner_apply(l->owner, entry->data, entry->size, NULL) == FLY_OK);
        drain(l);
    }
}

static void take_snapshot(struct lab *l)
{
    struct slice_view *view = slice_view_take(owner_state(l->owner));
    const size_t max = snapshot_size_max(view);

    free(l->snapshot.data);
    l->snapshot.data = malloc(max);
    FLY_CHECK(l->snapshot.data != NULL);
    l->snapshot.size = snapshot_encode(view, l->snapshot.data, max);
    l->snapshot_index = l->committed;
    slice_view_drop(owner_state(l->owner), view);
}

static void compare_replicas(struct lab *l)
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

static void start(struct lab *l)
{
    struct fly_error error;

    l->config.boot = ++l->term;
    l->owner = owner_init(calloc(1, owner_size(&l->config)), &l->config);
    owner_set_own_machine(l->owner, "");
    owner_allow_formats(l->owner);
    owner_allow_tending(l->owner, true);
    if (l->snapshot.data != NULL && snapshot_decode(owner_state(l->owner), l->snapshot.data,
                                                    l->snapshot.size, &error) != FLY_OK) {
        sim_fail(l->w, "the leader's own snapshot does not decode: %s", error.text);
    }
    for (uint32_t i = l->snapshot_index; i < l->committed; i++) {
        FLY_CHECK(owner_apply(l->owner, l->log[i].data, l->log[i].size, NULL) == FLY_OK);
    }
    compare_replicas(l);
    owner_lead(l->owner, l->term, 1, now_of(l));
}

static void crash(struct lab *l)
{
    sim_trace(l->w, "the leader crashes");
    free(l->owner);
    l->owner = NULL;
    while (l->committed < l->appended && sim_chance(l->w, 600)) {
        commit(l);
    }
    while (l->appended > l->committed) {
        free(l->log[--l->appended].data);
    }
    l->start_ms = l->w->now_ms + sim_between(l->w, 0, sim_chance(l->w, 700) ? 200 : 3000);
    l->skew_ms = sim_between(l->w, 0, 5000);
}

static void lead(struct lab *l)
{
    static uint8_t batch[SLICE_BATCH_BYTES_MAX];
    size_t size = 0;

    owner_tick(l->owner, now_of(l));
    for (uint32_t i = l->mail_count; i-- > 0;) {
        if (l->mail[i].due_ms <= l->w->now_ms) {
            struct letter letter = l->mail[i];
            l->mail[i] = l->mail[--l->mail_count];
            letter.call.care = &letter.step;
            owner_call(l->owner, &letter.call, now_of(l));
            drain(l);
        }
    }
    while ((size = owner_next_batch(l->owner, now_of(l), batch, sizeof batch)) > 0) {
        FLY_CHECK(l->appended < LOG_MAX);
        uint8_t *data = malloc(size);
        FLY_CHECK(data != NULL);
        l->log[l->appended++] = (struct sim_entry){memcpy(data, batch, size), size};
    }
    while (l->committed < l->appended && sim_chance(l->w, 600)) {
        commit(l);
    }
    if (owner_ready(l->owner) && sim_chance(l->w, 20)) {
        take_snapshot(l);
    }
    if (!l->w->healing && sim_chance(l->w, 6)) {
        crash(l);
    }
}

static void step(struct lab *l)
{
    l->w->steps++;
    l->w->now_ms += sim_between(l->w, 1, 50);
    for (uint32_t i = 0; i < CLEANERS; i++) {
        guard(l, &l->cleaners[i]);
    }
    if (l->owner == NULL && l->w->now_ms >= l->start_ms) {
        start(l);
    }
    if (l->owner != NULL) {
        lead(l);
    }
    act(l);
    for (uint32_t i = 0; i < CLEANERS; i++) {
        work(l, &l->cleaners[i]);
    }
}

static bool is_at_rest(const struct lab *l)
{
    for (uint32_t slot = 0; slot < DIRT_MACHINES; slot++) {
        const struct slice_machine *m = slice_machine_at(l->follower, slot);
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
    fly_rng_seed(&w->rng, w->seed);
    l->w = w;
    l->config = (struct owner_config){.slice = {.machines_max = DIRT_MACHINES, .records_max = 2048},
                                      .tag = TAG,
                                      .root_tag = TAG,
                                      .flights_max = 64,
                                      .hold_life_ms = SLICE_HOLD_LIFE_MS,
                                      .events_max = 16,
                                      .events_bytes_max = 16384};
    l->follower = slice_state_init(calloc(1, slice_state_size(&l->config.slice)), &l->config.slice);
    while (w->steps < steps && l->appended < LOG_MAX / 2) {
        step(l);
    }
    w->healing = true;
    for (const int64_t healed_ms = w->now_ms; !is_at_rest(l); step(l)) {
        if (w->now_ms - healed_ms > HEAL_MS) {
            sim_fail(w, "liveness: a machine stays closed although its cleanings succeed");
        }
    }
    while (l->appended > 0) {
        free(l->log[--l->appended].data);
    }
    free(l->snapshot.data);
    free(l->follower);
    free(l->owner);
    free(l);
}
