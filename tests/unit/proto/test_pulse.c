/* pulse: a table of what it wants when, and a wire that is cut and joined under virtual time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "proto/base/check.h"
#include "proto/wire/pulse.h"

/* What happens at a time; `want` is what pulse_next says right after it. */
struct step {
    int64_t at_ms;
    enum { NOTHING, CONNECTED, HEARD, LOST } what;
    enum pulse_want want;
};

static void test_steps(void **state)
{
    static const struct {
        const char *what;
        struct step steps[10];
    } rows[] = {
        {"a host that does not answer is dialled again at once",
         {{0, NOTHING, PULSE_DIAL},
          {PULSE_DIAL_MS - 1, NOTHING, PULSE_NOTHING},
          {PULSE_DIAL_MS, NOTHING, PULSE_HANG_UP},
          {PULSE_DIAL_MS, NOTHING, PULSE_DIAL}}},
        {"who was heard is missed soon",
         {{0, NOTHING, PULSE_DIAL},
          {900, CONNECTED, PULSE_NOTHING},
          {1000, HEARD, PULSE_NOTHING},
          {2000, HEARD, PULSE_NOTHING},
          {1999 + PULSE_SILENT_MS, NOTHING, PULSE_NOTHING},
          {2000 + PULSE_SILENT_MS, NOTHING, PULSE_HANG_UP},
          {2000 + PULSE_SILENT_MS, NOTHING, PULSE_DIAL}}},
        {"who never spoke may have nothing to say",
         {{0, NOTHING, PULSE_DIAL},
          {1, CONNECTED, PULSE_NOTHING},
          {PULSE_MUTE_MS, NOTHING, PULSE_NOTHING},
          {PULSE_MUTE_MS + 1, NOTHING, PULSE_HANG_UP}}},
        {"and so after each connection",
         {{0, NOTHING, PULSE_DIAL},
          {1, CONNECTED, PULSE_NOTHING},
          {2, HEARD, PULSE_NOTHING},
          {3, LOST, PULSE_NOTHING},
          {3 + PULSE_PAUSE_MS, NOTHING, PULSE_DIAL},
          {104, CONNECTED, PULSE_NOTHING},
          {PULSE_MUTE_MS, NOTHING, PULSE_NOTHING}}},
        {"one that refuses gets pauses that grow, to a bound",
         {{0, NOTHING, PULSE_DIAL},
          {0, LOST, PULSE_NOTHING},
          {PULSE_PAUSE_MS, NOTHING, PULSE_DIAL},
          {PULSE_PAUSE_MS, LOST, PULSE_NOTHING},
          {PULSE_PAUSE_MS * 2 - 1, NOTHING, PULSE_NOTHING},
          {PULSE_PAUSE_MS * 3, NOTHING, PULSE_DIAL},
          {1000, LOST, PULSE_NOTHING},
          {1000 + PULSE_PAUSE_MAX_MS, NOTHING, PULSE_DIAL},
          {2000, LOST, PULSE_NOTHING},
          {2000 + PULSE_PAUSE_MAX_MS, NOTHING, PULSE_DIAL}}},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct pulse p;
        pulse_init(&p, i, 0);
        for (size_t s = 0; s < FLY_ARRAY_COUNT(rows[i].steps); s++) {
            const struct step *step = &rows[i].steps[s];
            if (s > 0 && step->at_ms == 0 && step->what == NOTHING) {
                break;
            }
            if (step->what == CONNECTED) {
                pulse_connected(&p, step->at_ms);
            } else if (step->what == HEARD) {
                pulse_heard(&p, step->at_ms);
            } else if (step->what == LOST) {
                pulse_lost(&p, step->at_ms);
            }
            enum pulse_want want = pulse_next(&p, step->at_ms);
            if (want != step->want || pulse_deadline(&p) < step->at_ms) {
                fail_msg("%s: step %zu: %d, not %d", rows[i].what, s, (int)want, (int)step->want);
            }
        }
    }
}

/* --- a wire --- */

enum { STEP_MS = 10, HEARTBEAT_MS = 1000, KEEPALIVE_MS = 3000, LIVE_MS = 3000 };

struct wire {
    struct pulse pulse;
    struct fly_rng rng;
    int64_t now_ms;
    int64_t change_ms; /* the next cut or joint */
    int64_t since_ms;  /* of the last one */
    int64_t heard_ms;
    int64_t mend_ms; /* TCP repeats what was lost, after as long again as it was away */
    bool whole;
    bool connected;
    bool refuses; /* the cut wire answers a dial: no route to host */
};

static void change(struct wire *w)
{
    if (!w->whole) {
        w->mend_ms = w->now_ms + (w->now_ms - w->since_ms);
    }
    w->whole = !w->whole;
    w->since_ms = w->now_ms;
    w->refuses = fly_rng_chance(&w->rng, 500);
    w->change_ms = w->now_ms + (w->whole ? LIVE_MS + HEARTBEAT_MS : STEP_MS) +
                   (int64_t)fly_rng_below(&w->rng, fly_rng_chance(&w->rng, 300) ? 90000 : 6000);
}

static void dial(struct wire *w)
{
    if (w->whole) {
        w->connected = true;
        w->mend_ms = 0;
        pulse_connected(&w->pulse, w->now_ms);
    } else if (w->refuses) {
        pulse_lost(&w->pulse, w->now_ms);
    }
}

static void step(struct wire *w)
{
    enum pulse_want want = PULSE_NOTHING;

    if (w->now_ms >= w->change_ms) {
        change(w);
    }
    if (!w->whole && w->connected && w->now_ms - w->since_ms >= KEEPALIVE_MS) {
        w->connected = false; /* the kernel's word, for who was never heard */
        pulse_lost(&w->pulse, w->now_ms);
    }
    if (w->whole && w->connected && w->now_ms >= w->mend_ms && w->now_ms % HEARTBEAT_MS == 0) {
        w->heard_ms = w->now_ms;
        pulse_heard(&w->pulse, w->now_ms);
    }
    while ((want = pulse_next(&w->pulse, w->now_ms)) != PULSE_NOTHING) {
        w->connected = false;
        if (want == PULSE_DIAL) {
            dial(w);
        }
    }
    w->now_ms += STEP_MS;
}

/* However long it was cut, not twice within seconds: once it has been whole for 3 s, the other end
 * was heard lately. */
static void test_wire(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 50; seed++) {
        struct wire w = {.whole = true, .change_ms = 5000};
        pulse_init(&w.pulse, seed, 0);
        fly_rng_seed(&w.rng, seed);
        while (w.now_ms < 3600 * 1000) {
            step(&w);
            if (w.whole && w.now_ms - w.since_ms > LIVE_MS && w.now_ms - w.heard_ms > LIVE_MS) {
                fail_msg("seed %u: at %lld ms not heard since %lld, whole since %lld",
                         (unsigned)seed, (long long)w.now_ms, (long long)w.heard_ms,
                         (long long)w.since_ms);
            }
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_steps),
        cmocka_unit_test(test_wire),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
