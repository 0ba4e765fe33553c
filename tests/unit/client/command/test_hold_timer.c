/* hold_timer: the times of the signals, and that no process outlives the owner's lifetime. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/command/reserve/hold_timer.h"
#include "proto/base/check.h"
#include "proto/base/rng.h"

enum { LEASE = 60000, NEVER = -1 };

struct event {
    int64_t at_ms;
    int64_t held_until_ms; /* of a renewal */
    enum hold_cause cause; /* of a stop */
    int64_t asleep_ms;     /* of a suspended computer */
};

/* The reservation is held until LEASE at first. */
static const struct story {
    const char *what;
    bool is_last;
    struct event events[2];
    int64_t terminate_ms;
    int64_t kill_ms;
    enum hold_cause cause;
} stories[] = {
    {"no renewal", false, {{0}}, 45000, 55000, HOLD_UNRENEWED},
    {"a renewal", false, {{10100, .held_until_ms = 70000}}, 55000, 65000, HOLD_UNRENEWED},
    {"a slow answer gains nothing",
     false,
     {{44000, .held_until_ms = 70000}},
     55000,
     65000,
     HOLD_UNRENEWED},
    {"an older renewal shortens nothing",
     false,
     {{20000, .held_until_ms = 80000}, {21000, .held_until_ms = 70000}},
     65000,
     75000,
     HOLD_UNRENEWED},
    {"a renewal after SIGTERM",
     false,
     {{46000, .held_until_ms = 105000}},
     45000,
     55000,
     HOLD_UNRENEWED},
    {"the total time", true, {{0}}, 45000, 55000, HOLD_TIME_UP},
    {"an extended total time",
     true,
     {{10000, .held_until_ms = 70000}},
     55000,
     65000,
     HOLD_UNRENEWED},
    {"a destroy", false, {{20000, .cause = HOLD_DESTROYED}}, 20000, 30000, HOLD_DESTROYED},
    {"a destroy during a stop",
     false,
     {{50000, .cause = HOLD_DESTROYED}},
     45000,
     55000,
     HOLD_UNRENEWED},
    {"an end leaves a second", false, {{20000, .cause = HOLD_ENDED}}, 20000, 21000, HOLD_ENDED},
    {"an end cuts the grace short",
     false,
     {{20000, .cause = HOLD_DESTROYED}, {22000, .cause = HOLD_ENDED}},
     20000,
     23000,
     HOLD_DESTROYED},
    {"a dead client", false, {{5000, .cause = HOLD_ABANDONED}}, 5000, 15000, HOLD_ABANDONED},
    {"leftovers linger", false, {{5000, .cause = HOLD_EXITED}}, 6000, 16000, HOLD_EXITED},
    {"leftovers do not linger into the margin",
     false,
     {{44500, .cause = HOLD_EXITED}},
     45000,
     55000,
     HOLD_EXITED},
    {"a short sleep", false, {{1000, .asleep_ms = 30000}}, 45000, 55000, HOLD_UNRENEWED},
    {"a sleep shortens the grace",
     false,
     {{1000, .asleep_ms = 52000}},
     53000,
     55000,
     HOLD_UNRENEWED},
    {"a long sleep leaves no grace",
     false,
     {{1000, .asleep_ms = 3600000}},
     NEVER,
     3601000,
     HOLD_UNRENEWED},
};

/* Steps only when the timer asks for it or something happens, as the guard does. */
static void follow(const struct story *story)
{
    const struct event *event = story->events;
    const struct event *end = event + (event[0].at_ms != 0) + (event[1].at_ms != 0);
    struct hold_timer timer;
    int64_t terminate_ms = NEVER;
    int64_t now_ms = 0;
    int64_t next_ms = 0;
    enum hold_action action;

    hold_timer_init(&timer, &(struct hold_grant){LEASE, LEASE, story->is_last, false});
    while ((action = hold_timer_step(&timer, now_ms, &next_ms)) != HOLD_KILL) {
        if (action == HOLD_TERMINATE) {
            assert_int_equal(terminate_ms, NEVER);
            terminate_ms = now_ms;
        }
        assert_true(next_ms > now_ms);
        now_ms = next_ms;
        if (event < end && event->at_ms <= next_ms) {
            now_ms = event->at_ms + event->asleep_ms;
            hold_timer_renewed(&timer,
                               &(struct hold_grant){event->held_until_ms, LEASE, false, false});
            if (event->cause != HOLD_RUNNING) {
                hold_timer_stop(&timer, event->cause, now_ms);
            }
            event++;
        }
    }
    if (terminate_ms != story->terminate_ms || now_ms != story->kill_ms ||
        timer.cause != story->cause) {
        fail_msg("%s: SIGTERM at %lld, SIGKILL at %lld, cause %d", story->what,
                 (long long)terminate_ms, (long long)now_ms, (int)timer.cause);
    }
    hold_timer_renewed(&timer, &(struct hold_grant){now_ms + LEASE, LEASE, false, false});
    assert_int_equal(hold_timer_step(&timer, next_ms, &next_ms), HOLD_KILL);
}

static void test_stories(void **state)
{
    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(stories); i++) {
        follow(&stories[i]);
    }
}

/* Returns the first action up to this time, which is then in *now_ms. */
static enum hold_action run_until(struct hold_timer *timer, int64_t *now_ms, int64_t until_ms,
                                  enum hold_action wanted)
{
    int64_t next_ms = 0;

    while (hold_timer_step(timer, *now_ms, &next_ms) < wanted) {
        if (next_ms > until_ms) {
            *now_ms = until_ms;
            return HOLD_WAIT;
        }
        *now_ms = next_ms;
    }
    return wanted;
}

/* Requests and answers are late or lost, and the owner's clock runs fast. The owner is credited
 * only with the renewals whose answers arrive, which is the worst case. */
static void test_killed_before_the_owner_ends_it(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20000; seed++) {
        struct fly_rng rng;
        struct hold_timer timer;
        fly_rng_seed(&rng, seed);
        const int64_t lease_ms =
            1000 *
            (HOLD_LEASE_MIN_S + (int64_t)fly_rng_below(&rng, seed % 2 ? 100 : HOLD_LEASE_MAX_S));
        const int64_t owners_lease_ms = lease_ms - lease_ms / 1000;
        int64_t owners_end_ms = owners_lease_ms;
        int64_t now_ms = 0;
        struct hold_grant grant = hold_grant_of(0, lease_ms, lease_ms, 0);
        hold_timer_init(&timer, &grant);
        for (;;) {
            const int64_t sent_ms = now_ms + hold_interval_ms(&grant);
            const int64_t applied_ms = sent_ms + (int64_t)fly_rng_below(&rng, 100);
            const int64_t answered_ms =
                applied_ms + (int64_t)fly_rng_below(&rng, (uint64_t)lease_ms / 2);
            if (run_until(&timer, &now_ms, answered_ms, HOLD_KILL) == HOLD_KILL) {
                break;
            }
            if (fly_rng_below(&rng, 4) != 0) {
                owners_end_ms = applied_ms + owners_lease_ms;
                grant = hold_grant_of(sent_ms, lease_ms, lease_ms, 0);
                hold_timer_renewed(&timer, &grant);
            }
        }
        if (now_ms > owners_end_ms - 400) {
            fail_msg("seed %llu: SIGKILL at %lld, the end at %lld", (unsigned long long)seed,
                     (long long)now_ms, (long long)owners_end_ms);
        }
    }
}

/* Even one that begins just before a renewal is due. */
static void test_outlasts_an_outage_of_half_the_lease(void **state)
{
    (void)state;
    for (int64_t lease_s = HOLD_LEASE_MIN_S; lease_s <= HOLD_LEASE_MAX_S; lease_s++) {
        const int64_t lease_ms = lease_s * 1000;
        struct hold_timer timer;
        int64_t now_ms = 0;
        struct hold_grant grant = hold_grant_of(0, lease_ms, lease_ms, 0);
        hold_timer_init(&timer, &grant);
        assert_int_equal(
            run_until(&timer, &now_ms, hold_interval_ms(&grant) + lease_ms / 2, HOLD_TERMINATE),
            HOLD_WAIT);
    }
}

static void test_stopping_takes_little_of_the_total_time(void **state)
{
    (void)state;
    for (int64_t total_ms = 1000; total_ms <= 600000; total_ms += 1000) {
        const int64_t left_ms = total_ms < LEASE ? total_ms : LEASE - 1;
        const struct hold_grant grant = hold_grant_of(total_ms - left_ms, left_ms, LEASE, total_ms);
        assert_true(grant.is_last);
        assert_in_range(hold_notice_ms(&grant), total_ms * 87 / 100, total_ms - 100);
    }
    assert_false(hold_grant_of(0, LEASE, LEASE, 600000).is_last);
    assert_true(hold_grant_of(0, INT64_MAX, LEASE, 0).until_ms <= LEASE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_stories),
        cmocka_unit_test(test_killed_before_the_owner_ends_it),
        cmocka_unit_test(test_stopping_takes_little_of_the_total_time),
        cmocka_unit_test(test_outlasts_an_outage_of_half_the_lease),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
