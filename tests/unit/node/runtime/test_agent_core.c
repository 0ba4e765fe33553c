/*
 * agent_core against a small world: a log, folders with keepers, and everything that goes wrong.
 * When nothing does any more, what runs must be what the log wants, and the log must know it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "fly/v1/common.pb-c.h"
#include "node/platform/runtime/agent/agent_core.h"
#include "proto/base/check.h"
#include "proto/base/rng.h"

enum { VMS = 12, STEPS = 400, WORLDS = 1000, CALM_S = 300 };

struct machine_vm {
    bool logged;
    bool once;
    bool remove;
    int64_t over_ms;            /* when the log got its end */
    struct agent_vm vm;         /* the log's record */
    struct agent_vm saved;      /* and an older one, from a backup */
    bool lost;                  /* … which is the log's now: nobody knows what ran in this turn */
    struct agent_vm cached;     /* the host's copy during an outage; id 0: none */
    struct agent_folder folder; /* what really is */
    uint32_t runs;              /* in this turn */
    uint32_t failures;          /* to start it, in this turn and in a row */
};

struct world {
    struct fly_rng rng;
    void *memory;
    struct agent_core *core;
    int64_t now_ms;
    bool calm;
    bool alone;                 /* the host cannot read the log */
    struct machine_vm vms[VMS]; /* by id - 1 */
};

static uint64_t seed; /* of the world that is played; 0: none */

static void turn(struct world *w);

static bool is_over(enum vm_state state)
{
    return state == VM_STOPPED || state == VM_FAILED;
}

static bool chance(struct world *w, unsigned per_mille)
{
    return !w->calm && fly_rng_chance(&w->rng, per_mille);
}

static void tell_folder(struct world *w, struct machine_vm *m)
{
    assert_true(agent_core_found(w->core, m->vm.id, &m->folder, w->now_ms));
}

static void tell_vm(struct world *w, const struct machine_vm *m)
{
    assert_true(agent_core_want(w->core, w->alone ? &m->cached : &m->vm, w->now_ms));
}

/* A new agent reads all folders, and is told the whole log, in any order. */
static void restart_agent(struct world *w)
{
    bool logged_first = chance(w, 500);

    memset(w->memory, 0, agent_core_size());
    w->core = agent_core_init(w->memory);
    for (int pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < VMS; i++) {
            struct machine_vm *m = &w->vms[i];
            if ((pass == 0) == logged_first && (w->alone ? m->cached.id != 0 : m->logged)) {
                tell_vm(w, m);
            } else if ((pass == 0) != logged_first && m->folder.there) {
                tell_folder(w, m);
            }
        }
    }
    if (!w->alone) {
        agent_core_settle(w->core);
    }
}

/* --- what users do --- */

static void want(struct world *w, struct machine_vm *m, enum vm_want what)
{
    const struct agent_vm before = m->vm;

    m->vm.want = what;
    m->vm.turn++;
    m->vm.seq++;
    m->vm.state = what == VM_WANT_RUN ? VM_CREATING : VM_STOPPING;
    m->vm.seen = (struct vm_seen){0};
    m->runs = 0;
    m->failures = 0;
    m->lost = false;
    tell_vm(w, m);
    if (before.turn != 0 && chance(w, 200)) {
        assert_true(agent_core_want(w->core, &before, w->now_ms)); /* late news */
    }
}

static void use(struct world *w, struct machine_vm *m)
{
    if (m->logged && chance(w, 100)) {
        m->saved = m->vm;
    }
    if (m->logged && chance(w, 300)) {
        m->logged = false; /* destroyed; ids do not come back */
        agent_core_gone(w->core, m->vm.id, w->now_ms);
    } else if (m->logged) {
        want(w, m, chance(w, 500) ? VM_WANT_RUN : VM_WANT_STOP);
    } else if (m->vm.turn == 0) {
        m->logged = true;
        m->once = chance(w, 300);
        m->remove = chance(w, 100);
        want(w, m, VM_WANT_RUN);
    }
}

/* The log goes on from its backup, with higher numbers than it ever had, and the agent sees that
 * before users do. */
static void lose_log(struct world *w)
{
    for (size_t i = 0; i < VMS; i++) {
        struct machine_vm *m = &w->vms[i];
        if (m->logged && m->saved.turn != 0) {
            uint64_t seq = m->vm.seq + 1000;
            m->vm = m->saved;
            m->vm.seq = seq;
            m->lost = true;
        }
    }
    restart_agent(w);
    w->calm = true;
    turn(w);
    w->calm = false;
}

/* --- what keepers do --- */

static void set_state(struct world *w, struct machine_vm *m, enum vm_state state)
{
    m->folder.state = state;
    m->folder.past = false;
    m->folder.seen.healthy = state == VM_STARTED;
    tell_folder(w, m);
}

static void live(struct world *w, struct machine_vm *m)
{
    if (!m->folder.held) {
        return;
    }
    if (m->folder.state == VM_CREATING) {
        m->failures = 0;
        set_state(w, m, VM_STARTED);
    } else if (m->folder.state == VM_STOPPING) {
        set_state(w, m, VM_STOPPED);
    } else if (m->folder.state == VM_STARTED && chance(w, 100)) {
        m->folder.seen.exit_code = chance(w, 500) ? 1 : 0;
        if (m->folder.seen.exit_code != 0 && !m->once) {
            m->folder.seen.restarts++;
        }
        set_state(w, m,
                  m->folder.seen.exit_code == 0 ? VM_STOPPED
                  : m->once                     ? VM_FAILED
                                                : VM_CREATING);
    }
}

static void lose_keeper(struct machine_vm *m)
{
    if (m->folder.held) {
        m->folder.held = false;
        m->failures++;
    }
}

/* --- what the agent does --- */

static void start(struct world *w, struct machine_vm *m, const struct agent_step *step)
{
    assert_false(m->folder.held); /* nothing runs twice */
    assert_false(is_over(w->alone ? m->cached.state
                                  : m->vm.state)); /* nor again, once the log has its end */
    assert_true(m->runs == 0 || !m->once || m->lost);
    m->folder.there = true;
    m->folder.once = m->once; /* vm.json is written before the keeper starts */
    if (chance(w, 300)) {
        m->failures++;
        tell_folder(w, m);
        agent_core_failed(w->core, m->vm.id, "no runtime", w->now_ms);
        return;
    }
    m->runs++;
    m->folder = (struct agent_folder){.there = true,
                                      .held = true,
                                      .outdated = chance(w, 200),
                                      .once = m->once,
                                      .remove = m->remove,
                                      .turn = step->vm.turn,
                                      .seen = {.port = 20000, .restarts = step->seen.restarts}};
    set_state(w, m, VM_CREATING);
}

static void command(struct world *w, struct machine_vm *m, const struct agent_step *step)
{
    if (!m->folder.held) {
        return; /* it has just ended */
    }
    /* a program that the log confirms is left alone */
    assert_true(!m->logged || m->folder.turn != m->vm.turn);
    m->folder.turn = step->vm.turn;
    if (step->action == AGENT_STOP) {
        set_state(w, m, is_over(m->folder.state) ? VM_STOPPED : VM_STOPPING);
    } else {
        m->folder.seen = (struct vm_seen){.port = 20000};
        m->runs++;
        set_state(w, m, VM_CREATING);
    }
}

/* As slice_vm_moves has it. */
static void observe(struct world *w, struct machine_vm *m, const struct agent_step *step)
{
    if (chance(w, 300) || !m->logged || step->vm.turn != m->vm.turn || step->vm.seq != m->vm.seq) {
        return;
    }
    assert_true(vm_state_follows(m->vm.want, step->state));
    assert_true(step->state != m->vm.state || !vm_seen_equal(&step->seen, &m->vm.seen));
    if (!is_over(m->vm.state)) {
        m->over_ms = w->now_ms;
    }
    m->vm.state = step->state;
    m->vm.seen = step->seen;
    m->vm.seq++;
    tell_vm(w, m);
}

static bool should_run_alone(const struct machine_vm *m)
{
    const bool overruled = m->folder.turn > m->cached.turn ||
                           (m->folder.turn == m->cached.turn && is_over(m->folder.state));

    return m->cached.want == VM_WANT_RUN && !is_over(m->cached.state) && m->cached.lease_ms == 0 &&
           m->folder.there && !m->once && !overruled;
}

static void obey(struct world *w, const struct agent_step *step)
{
    struct machine_vm *m = &w->vms[step->vm.id - 1];

    if (chance(w, 100)) {
        restart_agent(w); /* it was killed before it could */
        return;
    }
    if (w->alone && step->action == AGENT_REPORT) {
        m->cached.state = step->state;
        m->cached.seen = step->seen;
        tell_vm(w, m);
        return;
    }
    assert_true(!w->alone || (step->action == AGENT_START && should_run_alone(m)));
    switch (step->action) {
    case AGENT_START:
        start(w, m, step);
        break;
    case AGENT_STOP:
    case AGENT_RESTART:
        command(w, m, step);
        break;
    case AGENT_CLEAN:
        assert_true(m->logged && !m->folder.held);
        m->folder.turn = 0;
        m->folder.state = 0;
        tell_folder(w, m);
        break;
    case AGENT_END:
        assert_true(!m->logged || m->folder.outdated);
        assert_true(is_over(m->folder.state)); /* no program is killed without a stop */
        lose_keeper(m);
        tell_folder(w, m);
        break;
    case AGENT_REMOVE:
        assert_false(m->logged || m->folder.held);
        m->folder = (struct agent_folder){.there = false};
        tell_folder(w, m);
        break;
    case AGENT_REPORT:
        observe(w, m, step);
        break;
    case AGENT_DESTROY:
        assert_true(m->remove && is_over(m->vm.state));
        assert_true(m->vm.state != VM_FAILED || w->now_ms - m->over_ms >= AGENT_FAILED_MS);
        if (!chance(w, 300)) {
            m->logged = false;
            agent_core_gone(w->core, m->vm.id, w->now_ms);
        }
        break;
    }
    if (chance(w, 100)) {
        restart_agent(w); /* … or right after it */
    }
}

/* --- the story --- */

static void go_wrong(struct world *w, struct machine_vm *m)
{
    if (chance(w, 50)) {
        lose_keeper(m);
        tell_folder(w, m);
    }
    if (chance(w, 10)) {
        for (size_t i = 0; i < VMS; i++) {
            lose_keeper(&w->vms[i]);
            w->vms[i].folder.past = true;
        }
        restart_agent(w);
    }
}

static void turn(struct world *w)
{
    struct agent_step step;
    int64_t due_ms = 0;

    for (int i = 0; agent_core_next(w->core, w->now_ms, &step, &due_ms); i++) {
        assert_true(i < 1000); /* it must come to rest */
        obey(w, &step);
    }
    assert_true(due_ms == -1 || due_ms > w->now_ms);
}

/* A power cut. The host returns without a quorum and with a cache that may be outdated. */
static void outage(struct world *w)
{
    for (struct machine_vm *m = w->vms; m < w->vms + VMS; m++) {
        m->cached = chance(w, 200) ? m->saved : m->logged ? m->vm : (struct agent_vm){.id = 0};
        m->cached.cached = true;
        m->cached.seq = 0;
        m->cached.lease_ms = chance(w, 200);
        m->logged = m->logged && !chance(w, 100); /* a standby destroyed it */
        lose_keeper(m);
        m->folder.past = true;
    }
    w->alone = true;
    restart_agent(w);
    for (int i = 0; i < 2 * VMS; i++) {
        w->calm = i >= VMS;
        w->now_ms += AGENT_PAUSE_MAX_MS;
        live(w, &w->vms[i % VMS]);
        go_wrong(w, &w->vms[i % VMS]);
        turn(w);
    }
    w->alone = false;
    for (struct machine_vm *m = w->vms; m < w->vms + VMS; m++) {
        assert_true(m->folder.held || !should_run_alone(m));
        if (m->logged) {
            tell_vm(w, m);
        }
    }
    agent_core_settle(w->core);
    w->calm = false;
}

static void judge(const struct machine_vm *m)
{
    const struct agent_vm *vm = &m->vm;
    const struct agent_folder *folder = &m->folder;
    bool runs = folder->held && !is_over(folder->state);

    if (!m->logged) {
        assert_false(folder->there);
        return;
    }
    assert_false(folder->remove && is_over(vm->state));
    assert_true(folder->held || folder->state == 0 || is_over(folder->state)); /* nothing is left */
    if (vm->want == VM_WANT_STOP) {
        assert_false(runs);
        assert_true(is_over(vm->state));
        return;
    }
    assert_int_equal(runs, !is_over(vm->state));
    if (runs) {
        assert_int_equal(folder->turn, vm->turn);
        assert_int_equal(vm->state, VM_STARTED);
        assert_true(vm_seen_equal(&vm->seen, &folder->seen));
    } else if (m->lost) {
        return;
    } else if (vm->seen.reason == FLY__V1__VM_REASON__VM_REASON_LOST) {
        assert_true(m->once && m->runs == 1);
    } else if (vm->seen.reason == FLY__V1__VM_REASON__VM_REASON_RUNTIME) {
        assert_true(m->failures >= AGENT_TRIES_MAX);
    } else {
        assert_true(m->runs > 0);
    }
}

static void play(struct world *w)
{
    void *memory = w->memory;

    *w = (struct world){.memory = memory, .now_ms = 1000};
    fly_rng_seed(&w->rng, seed);
    for (size_t i = 0; i < VMS; i++) {
        w->vms[i].vm.id = i + 1;
    }
    restart_agent(w);
    for (int i = 0; i < STEPS; i++) {
        struct machine_vm *m = &w->vms[fly_rng_below(&w->rng, VMS)];
        w->now_ms += (int64_t)fly_rng_below(&w->rng, 3000);
        if (chance(w, 200)) {
            use(w, m);
        } else if (m->folder.there) {
            live(w, m);
            go_wrong(w, m);
        }
        if (chance(w, 5)) {
            lose_log(w);
        } else if (chance(w, 10)) {
            outage(w);
        }
        turn(w);
    }
    w->calm = true;
    for (int i = 0; i < CALM_S; i++) {
        w->now_ms += 1000;
        for (size_t k = 0; k < VMS; k++) {
            live(w, &w->vms[k]);
        }
        turn(w);
    }
    for (size_t i = 0; i < VMS; i++) {
        judge(&w->vms[i]);
    }
}

static int say_seed(void **state)
{
    (void)state;
    if (seed != 0) {
        print_error("world %llu went wrong\n", (unsigned long long)seed);
    }
    return 0;
}

static void test_worlds(void **state)
{
    static struct world w;

    (void)state;
    w.memory = aligned_alloc(64, (agent_core_size() + 63) / 64 * 64);
    assert_non_null(w.memory);
    for (seed = 1; seed <= WORLDS; seed++) {
        play(&w);
    }
    seed = 0;
    free(w.memory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_worlds, say_seed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
