/* sleep: a seeded simulation of callers that race with a program that stops, starts and fails. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/platform/runtime/keeper/base/sleep.h"
#include "proto/base/rng.h"
#include "proto/base/sleep_time.h"

enum {
    SEEDS = 400,
    STEP_MS = 50,
    BUSY_MS = 200000, /* callers and faults come for so long */
    IDLE_MS = 1000,
    GRACE_MS = 3000,
    STAGE_MAX_MS = 500, /* for each stage of a start or of an exit */
};

enum mode {
    CALM,    /* only callers */
    DEPLOYS, /* graceful stops, starts and restarts too */
    FAULTS,  /* kills, crashes, refusals and hangs too */
};

enum stage { NONE, MOUNTING, CREATING, BOOTING, SERVING, EXITING };

struct world {
    uint64_t seed;
    struct fly_rng rng;
    enum mode mode;
    int64_t now_ms;
    struct life life;
    struct sleep sleep;

    enum stage stage;
    int64_t stage_ends_ms;
    int64_t drained_ms; /* -1: no drain */
    bool wanted;        /* by the last command of a user */
    bool was_healthy;

    unsigned held;
    int64_t held_since_ms;
    int64_t used_until_ms; /* the last connection closes then */
    unsigned starts;
    unsigned sleeps;
    unsigned races;
    unsigned late_stops;
    unsigned refusals;
};

static void check(const struct world *w, bool holds, const char *what)
{
    if (!holds) {
        fail_msg("seed %llu, mode %d, at %lld ms: %s", (unsigned long long)w->seed, (int)w->mode,
                 (long long)w->now_ms, what);
    }
}

static bool is_faulty(struct world *w, unsigned per_mille)
{
    return w->mode == FAULTS && w->now_ms < BUSY_MS && fly_rng_chance(&w->rng, per_mille);
}

static void enter(struct world *w, enum stage stage)
{
    const bool hangs = (stage == BOOTING || stage == EXITING) && is_faulty(w, 30);

    w->stage = stage;
    w->stage_ends_ms =
        w->now_ms + (hangs ? 2 * SLEEP_WAKE_MS : (int64_t)fly_rng_below(&w->rng, STAGE_MAX_MS));
}

static void connect_caller(struct world *w)
{
    const int64_t until_ms =
        w->now_ms + (fly_rng_chance(&w->rng, 100) ? (int64_t)fly_rng_below(&w->rng, 5000) : 0);

    w->used_until_ms = until_ms > w->used_until_ms ? until_ms : w->used_until_ms;
}

/* What the keeper does after every event. */
static void obey(struct world *w, enum life_step step)
{
    step = sleep_follow(&w->sleep, &w->life, step, w->now_ms);
    if (w->sleep.refuses) {
        check(w, w->held == 0 || w->mode == FAULTS, "a held caller was refused");
        w->refusals += w->held > 0;
        w->sleep.refuses = false;
        w->held = 0;
    }
    if (w->sleep.phase == SLEEP_AWAKE && w->held > 0) {
        check(w, w->stage == SERVING && step != LIFE_TERM, "callers were released to no program");
        w->late_stops += step == LIFE_DRAIN;
        w->held = 0;
        connect_caller(w);
    }
    w->drained_ms = step == LIFE_DRAIN ? w->now_ms + STEP_MS
                    : w->life.draining ? w->drained_ms
                                       : -1;
    if (step == LIFE_RUN) {
        check(w, w->stage == NONE, "a second program was started");
        enter(w, MOUNTING);
    } else if (step == LIFE_KILL || (step == LIFE_TERM && w->stage != CREATING)) {
        check(w, w->stage != NONE, "no program got the signal");
        enter(w, EXITING);
        w->stage_ends_ms = step == LIFE_KILL ? w->now_ms : w->stage_ends_ms;
    }
}

static void end_program(struct world *w, int code)
{
    w->stage = NONE;
    obey(w, life_ended(&w->life, (struct life_end){.known = true, .code = code}, NULL, w->now_ms));
}

static void advance_program(struct world *w)
{
    if ((w->stage == BOOTING || w->stage == SERVING) && is_faulty(w, 3)) {
        end_program(w, 1);
    } else if (w->stage == NONE || w->stage == SERVING || w->now_ms < w->stage_ends_ms) {
        return;
    } else if (w->stage == MOUNTING) {
        enter(w, sleep_prepared(&w->sleep, &w->life, w->now_ms) ? CREATING : NONE);
        w->starts += w->stage == CREATING;
        obey(w, LIFE_WAIT);
    } else if (w->stage == CREATING && w->sleep.phase == SLEEP_WAKING && is_faulty(w, 50)) {
        w->stage = NONE;
        obey(w, sleep_refused(&w->sleep, &w->life, "no memory", w->now_ms));
    } else if (w->stage == CREATING) {
        enter(w, BOOTING);
        obey(w, life_running(&w->life, w->now_ms));
    } else if (w->stage == BOOTING) {
        w->stage = SERVING;
        life_health(&w->life, true, "");
        obey(w, LIFE_WAIT);
    } else {
        end_program(w, 0);
    }
}

static void tick(struct world *w)
{
    const bool was_awake = w->sleep.phase == SLEEP_AWAKE;
    const bool in_use = sleep_asks(&w->sleep) && w->now_ms < w->used_until_ms;
    const enum life_step step = sleep_tick(&w->sleep, &w->life, in_use, GRACE_MS, w->now_ms);

    if (was_awake && w->sleep.phase != SLEEP_AWAKE) {
        check(w, w->now_ms >= w->used_until_ms + IDLE_MS, "the program slept too early");
        w->sleeps++;
    }
    obey(w, step);
    obey(w, life_tick(&w->life, w->now_ms));
    if (w->drained_ms >= 0 && w->now_ms >= w->drained_ms) {
        obey(w, life_drained(&w->life, w->now_ms));
    }
}

static void call(struct world *w)
{
    if (w->sleep.phase != SLEEP_AWAKE) {
        w->races += w->sleep.phase == SLEEP_FALLING;
        w->held_since_ms = w->held++ == 0 ? w->now_ms : w->held_since_ms;
    } else if (w->stage == SERVING) {
        connect_caller(w);
    }
    if (sleep_arrive(&w->sleep, w->now_ms)) {
        obey(w, LIFE_WAIT);
    }
}

static void command(struct world *w)
{
    const int64_t grace_ms = is_faulty(w, 300) ? 0 : GRACE_MS;
    const uint64_t which = fly_rng_below(&w->rng, 3);

    w->wanted = which != 0;
    obey(w, which == 0   ? sleep_stop(&w->sleep, &w->life, grace_ms, w->now_ms)
            : which == 1 ? sleep_start(&w->sleep, &w->life, w->now_ms)
                         : sleep_restart(&w->sleep, &w->life, grace_ms, w->now_ms));
}

static void check_moment(struct world *w)
{
    const struct life seen = sleep_view(&w->sleep, &w->life);
    const bool healthy = seen.state == LIFE_STARTED && seen.healthy;

    check(w, w->mode != CALM || healthy || !w->was_healthy, "sleep was visible as a stop");
    check(w, w->mode == FAULTS || seen.restarts == 0, "a wake counted as a restart");
    check(w, w->wanted || !healthy, "a stopped VM counts as healthy");
    check(w, w->sleep.phase != SLEEP_ASLEEP || (w->stage == NONE && w->held == 0),
          "a sleeping VM has a program or a caller");
    check(w, w->mode == FAULTS || w->held == 0 || w->now_ms - w->held_since_ms < SLEEP_WAKE_MS / 4,
          "a caller waits too long");
    check(w, w->sleep.phase != SLEEP_WAKING || w->sleep.due_ms >= 0, "a wake has no time limit");
    w->was_healthy = w->was_healthy || healthy;
}

static struct world simulate(uint64_t seed, enum mode mode)
{
    struct world w = {.seed = seed, .mode = mode, .wanted = true, .drained_ms = -1};
    const bool asleep = seed % 2 == 0;

    fly_rng_seed(&w.rng, seed);
    sleep_init(&w.sleep, IDLE_MS, asleep);
    obey(&w, life_init(&w.life, LIFE_ON_FAILURE, true));
    for (; w.now_ms < BUSY_MS + 4 * SLEEP_WAKE_MS; w.now_ms += STEP_MS) {
        for (int turn = 0; turn < 4; turn++) { /* in any order within a moment */
            const uint64_t what = fly_rng_below(&w.rng, 1000);
            if (what < 8 && w.now_ms < BUSY_MS) {
                call(&w);
            } else if (what < 10 && w.now_ms < BUSY_MS && mode != CALM) {
                command(&w);
            } else if (what < 500) {
                advance_program(&w);
            } else {
                tick(&w);
            }
            check_moment(&w);
        }
    }
    check(&w, w.held == 0 && w.stage == NONE, "the VM did not come to rest");
    check(&w, w.wanted ? w.sleep.sleeping : w.life.state == LIFE_STOPPED, "the wrong final state");
    check(&w, mode != CALM || w.starts == w.sleeps, "a wake caused several starts");
    return w;
}

static void test_simulation(void **state)
{
    unsigned races = 0;
    unsigned late_stops = 0;
    unsigned refusals = 0;

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        const struct world w = simulate(seed, (enum mode)(seed % 3));
        races += w.races;
        late_stops += w.late_stops;
        refusals += w.refusals;
    }
    assert_true(races > SEEDS && late_stops > 10 && refusals > 10);
}

static void test_times(void **state)
{
    static const struct {
        const char *text;
        int64_t ms; /* -1: invalid */
    } rows[] = {{"5m", 300000}, {"1s", 1000},  {"7d", 604800000}, {"off", 0},
                {"0", 0},       {"999ms", -1}, {"8d", -1},        {"", -1},
                {"-5m", -1},    {"soon", -1},  {"300", -1},       {"true", -1}};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        uint32_t ms = 1;
        if ((sleep_time_parse(rows[i].text, &ms) ? (int64_t)ms : -1) != rows[i].ms) {
            fail_msg("'%s' gave %u", rows[i].text, ms);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_simulation),
                                       cmocka_unit_test(test_times)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
