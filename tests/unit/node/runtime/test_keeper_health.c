/* When failed health checks restart a program, and how. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/platform/runtime/keeper/base/health_policy.h"
#include "node/platform/runtime/keeper/base/life.h"
#include "proto/base/check.h"

enum { NEVER = -1 };

/* Starts the program and fails one check per second. Returns the second of the restart. */
static int64_t restart_second(const struct health_policy *policy, struct health_record *record,
                              bool passes_first, enum health_result result)
{
    health_policy_start(record, 0);
    if (passes_first) {
        assert_false(health_policy_apply(policy, record, HEALTH_PASSED, 0));
    }
    for (int64_t second = 0; second < 86400; second++) {
        if (health_policy_apply(policy, record, result, second * 1000)) {
            return second;
        }
    }
    assert_false(record->healthy);
    return NEVER;
}

static void test_first_restart(void **state)
{
    static const struct {
        struct health_policy policy;
        bool passes_first;
        enum health_result result;
        int64_t second;
    } rows[] = {
        {{0}, true, HEALTH_FAILED, 30},
        {{0}, false, HEALTH_FAILED, NEVER},
        {{0}, true, HEALTH_BUSY, NEVER},
        {{.stateful = true}, true, HEALTH_FAILED, 300},
        {{.no_restart = true}, true, HEALTH_FAILED, NEVER},
        {{.retries = 100}, true, HEALTH_FAILED, 99},
        {{.start_period_ms = 60000}, true, HEALTH_FAILED, 90},
        {{.start_period_ms = 60000, .restart_after_ms = 5000}, false, HEALTH_BUSY, 65},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct health_record record = {0};
        assert_int_equal(
            restart_second(&rows[i].policy, &record, rows[i].passes_first, rows[i].result),
            rows[i].second);
    }
}

static void test_backoff(void **state)
{
    static const int64_t seconds[] = {30, 60, 120, 240, 480, 960, 960};
    struct health_policy policy = {0};
    struct health_record record = {0};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(seconds); i++) {
        assert_int_equal(restart_second(&policy, &record, i == 0, HEALTH_FAILED), seconds[i]);
    }
    assert_false(health_policy_apply(&policy, &record, HEALTH_PASSED, HEALTH_STABLE_MS));
    assert_int_equal(restart_second(&policy, &record, true, HEALTH_FAILED), 30);
    policy.stateful = true; /* a database may recover for any time after its restart */
    assert_int_equal(restart_second(&policy, &record, false, HEALTH_FAILED), NEVER);
}

static struct life started(enum life_policy restart)
{
    struct life life;

    (void)life_init(&life, restart, true);
    (void)life_running(&life, 0);
    life_health(&life, true, "");
    return life;
}

static void test_restart_is_graceful(void **state)
{
    const struct life_end success = {.known = true};
    struct life life = started(LIFE_NEVER);

    (void)state;
    assert_int_equal(life_unhealthy(&life, 100, 0), LIFE_WAIT);
    assert_int_equal(life.state, LIFE_STARTED);

    life = started(LIFE_ON_FAILURE);
    assert_int_equal(life_unhealthy(&life, 100, 0), LIFE_DRAIN);
    assert_int_equal(life_drained(&life, 0), LIFE_TERM);
    assert_int_equal(life_ended(&life, success, NULL, 0), LIFE_WAIT);
    assert_int_equal(life_tick(&life, LIFE_PAUSE_MIN_MS), LIFE_RUN);
    assert_int_equal(life.restarts, 1);

    life = started(LIFE_ALWAYS); /* a stop cancels the restart */
    assert_int_equal(life_unhealthy(&life, 100, 0), LIFE_DRAIN);
    assert_int_equal(life_stop(&life, 100, 0), LIFE_WAIT);
    assert_int_equal(life_ended(&life, success, NULL, 0), LIFE_WAIT);
    assert_int_equal(life.state, LIFE_STOPPED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_first_restart),
        cmocka_unit_test(test_backoff),
        cmocka_unit_test(test_restart_is_graceful),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
