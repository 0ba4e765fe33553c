/* life: what a keeper does about a VM, told as a story of events and steps. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/platform/runtime/keeper/base/life.h"
#include "node/platform/runtime/keeper/net/requests.h"

static struct life begun(enum life_policy restart, bool asked)
{
    struct life l;

    assert_int_equal(life_init(&l, restart, asked), LIFE_RUN);
    assert_int_equal(l.state, LIFE_CREATING);
    return l;
}

static struct life_end with_code(int code)
{
    return (struct life_end){.known = true, .code = code};
}

/* What becomes of a program that ends by itself. */
static void test_ends(void **state)
{
    static const struct {
        enum life_policy restart;
        int code;
        enum life_state state;
    } rows[] = {
        {LIFE_NEVER, 0, LIFE_STOPPED},      {LIFE_NEVER, 3, LIFE_FAILED},
        {LIFE_ON_FAILURE, 0, LIFE_STOPPED}, {LIFE_ON_FAILURE, 3, LIFE_CREATING},
        {LIFE_ALWAYS, 0, LIFE_CREATING},    {LIFE_ALWAYS, 3, LIFE_CREATING},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct life l = begun(rows[i].restart, false);
        assert_int_equal(life_running(&l, 5), LIFE_WAIT);
        assert_int_equal(l.state, LIFE_STARTED);
        assert_int_equal(life_ended(&l, with_code(rows[i].code), NULL, 100), LIFE_WAIT);
        assert_int_equal(l.state, rows[i].state);
        assert_int_equal(l.due_ms, rows[i].state == LIFE_CREATING ? 100 + LIFE_PAUSE_MIN_MS : -1);
        assert_int_equal(l.end.code, rows[i].code);
        assert_non_null(strstr(l.reason, "exited with"));
    }
}

static void test_pauses(void **state)
{
    static const int64_t pauses[] = {1000, 2000, 4000, 8000, 16000, 32000, 60000, 60000};
    struct life l = begun(LIFE_ON_FAILURE, false);
    int64_t now = 0;

    (void)state;
    for (uint32_t i = 0; i < sizeof pauses / sizeof pauses[0]; i++) {
        (void)life_running(&l, now);
        now += 50;
        assert_int_equal(life_ended(&l, with_code(1), NULL, now), LIFE_WAIT);
        assert_int_equal(l.due_ms, now + pauses[i]);
        assert_int_equal(l.wait_ms, pauses[i]);
        assert_int_equal(life_tick(&l, l.due_ms - 1), LIFE_WAIT);
        now = l.due_ms;
        assert_int_equal(life_tick(&l, now), LIFE_RUN);
        assert_int_equal(l.restarts, i + 1);
    }
    (void)life_running(&l, now);
    now += LIFE_GOOD_MS;
    (void)life_ended(&l, with_code(1), NULL, now);
    assert_int_equal(l.due_ms, now + LIFE_PAUSE_MIN_MS);
}

static void test_service_pause(void **state)
{
    static const struct {
        int64_t ran_ms;
        bool service, evicted, unhealthy, never_ran;
        int64_t pause_ms; /* the third */
    } rows[] = {
        {LIFE_SERVICE_GOOD_MS, .service = true, .pause_ms = 1000},
        {LIFE_SERVICE_GOOD_MS - 1, .service = true, .pause_ms = 4000},
        {LIFE_SERVICE_GOOD_MS, .pause_ms = 4000},
        {LIFE_SERVICE_GOOD_MS, .service = true, .evicted = true, .pause_ms = 4000},
        {LIFE_SERVICE_GOOD_MS, .service = true, .unhealthy = true, .pause_ms = 4000},
        {LIFE_SERVICE_GOOD_MS / 2, .service = true, .never_ran = true, .pause_ms = 4000},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct life l = begun(LIFE_ALWAYS, false);
        struct life_end end = with_code(1);
        int64_t now = 0;
        l.service = rows[i].service;
        end.evicted = rows[i].evicted;
        for (int run = 0; run < 3; run++) {
            if (run > 0) {
                now = l.due_ms;
                assert_int_equal(life_tick(&l, now), LIFE_RUN);
            }
            if (!rows[i].never_ran) {
                (void)life_running(&l, now);
            }
            now += rows[i].ran_ms;
            if (rows[i].unhealthy) {
                (void)life_unhealthy(&l, 0, now);
            }
            (void)life_ended(&l, end, NULL, now);
        }
        assert_int_equal(l.wait_ms, rows[i].pause_ms);
    }
}

static void test_stop(void **state)
{
    struct life l = begun(LIFE_ALWAYS, false);

    (void)state;
    (void)life_running(&l, 0);
    assert_int_equal(life_stop(&l, 300, 900), LIFE_DRAIN);
    assert_int_equal(life_drained(&l, 1000), LIFE_TERM);
    assert_int_equal(life_stop(&l, 300, 1100), LIFE_WAIT); /* no second signal, and no more time */
    assert_int_equal(l.state, LIFE_STOPPING);
    assert_int_equal(life_tick(&l, 1299), LIFE_WAIT);
    assert_int_equal(life_tick(&l, 1300), LIFE_KILL);
    assert_int_equal(life_ended(&l, (struct life_end){.known = true, .signal = 9}, NULL, 1301),
                     LIFE_WAIT);
    assert_int_equal(l.state, LIFE_STOPPED);

    /* asked while it is being made, it hears of it as soon as it can; without grace it is killed */
    assert_int_equal(life_start(&l), LIFE_RUN);
    assert_int_equal(life_stop(&l, 300, 2000), LIFE_TERM);
    assert_int_equal(life_running(&l, 2001), LIFE_TERM);
    (void)life_ended(&l, with_code(0), NULL, 2002);
    assert_int_equal(life_start(&l), LIFE_RUN);
    assert_int_equal(life_stop(&l, 0, 3000), LIFE_KILL);
    assert_int_equal(life_running(&l, 3001), LIFE_KILL);
    (void)life_ended(&l, with_code(0), NULL, 3002);

    /* in a pause there is nothing to ask */
    (void)life_start(&l);
    (void)life_running(&l, 4000);
    (void)life_ended(&l, with_code(1), NULL, 4001);
    assert_int_equal(life_stop(&l, 300, 4002), LIFE_WAIT);
    assert_int_equal(l.state, LIFE_STOPPED);
    assert_int_equal(l.due_ms, -1);
}

static void test_drain_is_limited(void **state)
{
    struct life l = begun(LIFE_ALWAYS, false);

    (void)state;
    (void)life_running(&l, 0);
    assert_int_equal(life_stop(&l, 300, 1000), LIFE_DRAIN);
    assert_int_equal(life_tick(&l, 1299), LIFE_WAIT);
    assert_int_equal(life_tick(&l, 1300), LIFE_TERM);
    assert_int_equal(life_drained(&l, 1400), LIFE_WAIT);
    assert_int_equal(life_tick(&l, 1599), LIFE_WAIT);
    assert_int_equal(life_tick(&l, 1600), LIFE_KILL);

    /* an expired lease does not wait for the drain */
    l = begun(LIFE_ALWAYS, false);
    (void)life_running(&l, 0);
    assert_int_equal(life_stop(&l, 300, 1000), LIFE_DRAIN);
    assert_int_equal(life_stop(&l, 0, 1001), LIFE_KILL);
    assert_int_equal(life_drained(&l, 1002), LIFE_WAIT);
}

static void test_requests_in_flight(void **state)
{
    static const struct {
        const char *what;
        struct connection_activity activity;
        bool in_flight;
    } rows[] = {
        {"never used", {-1, -1, false}, false},
        {"only greeted", {-1, 10, false}, false},
        {"first request", {9000, -1, false}, true},
        {"slow query of a pool", {3000, 9000, false}, true},
        {"slow upload", {10, 9000, false}, true},
        {"download", {9000, 10, false}, true},
        {"download to a slow client", {9000, 5000, true}, true},
        {"idle in a pool", {9000, 8990, false}, false},
        {"busy pool, waiting", {5, 10, false}, false},
        {"busy pool, answered", {10, 5, false}, false},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (request_in_flight(&rows[i].activity, 2000) != rows[i].in_flight) {
            fail_msg("%s", rows[i].what);
        }
    }
}

static void test_unanswered_requests(void **state)
{
    static const struct {
        const char *what;
        struct connection_activity activity;
        bool unanswered;
    } rows[] = {
        {"never used", {-1, -1, false}, false},
        {"first request", {9000, -1, false}, true},
        {"slow query of a pool", {3000, 9000, false}, true},
        {"upload after 100 Continue", {10, 9000, false}, true},
        {"event stream", {9000, 10, false}, false},
        {"silent event stream", {9000, 9000, false}, false},
        {"download to a slow client", {9000, 5000, true}, false},
        {"busy pool", {5, 10, false}, false},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (request_unanswered(&rows[i].activity, 2000) != rows[i].unanswered) {
            fail_msg("%s", rows[i].what);
        }
    }
}

static void test_start_and_restart(void **state)
{
    struct life l = begun(LIFE_NEVER, false);

    (void)state;
    (void)life_running(&l, 0);
    assert_int_equal(life_start(&l), LIFE_WAIT); /* it runs */
    assert_int_equal(life_restart(&l, 300, 10), LIFE_DRAIN);
    assert_int_equal(life_ended(&l, with_code(0), NULL, 20), LIFE_RUN);
    assert_int_equal(l.state, LIFE_CREATING);
    (void)life_running(&l, 30);

    /* a start overtakes a stop, and a stop a restart */
    (void)life_stop(&l, 300, 40);
    assert_int_equal(life_start(&l), LIFE_WAIT);
    assert_int_equal(life_ended(&l, with_code(0), NULL, 50), LIFE_RUN);
    (void)life_running(&l, 60);
    (void)life_restart(&l, 300, 70);
    (void)life_stop(&l, 300, 80);
    assert_int_equal(life_ended(&l, with_code(0), NULL, 90), LIFE_WAIT);
    assert_int_equal(l.state, LIFE_STOPPED);
    assert_int_equal(life_restart(&l, 300, 100), LIFE_RUN);
}

static void test_refused(void **state)
{
    struct life l = begun(LIFE_ALWAYS, false);

    (void)state;
    assert_int_equal(life_refused(&l, "no such program"), LIFE_WAIT);
    assert_int_equal(l.state, LIFE_FAILED);
    assert_string_equal(l.reason, "no such program");
    assert_int_equal(life_start(&l), LIFE_RUN);
    assert_string_equal(l.reason, "");
    (void)life_stop(&l, 0, 10);
    (void)life_refused(&l, "killed while it was made");
    assert_int_equal(l.state, LIFE_STOPPED);
}

static void test_health(void **state)
{
    struct life l = begun(LIFE_NEVER, true);

    (void)state;
    (void)life_running(&l, 0);
    assert_int_equal(l.state, LIFE_CREATING);
    life_health(&l, false, "nothing answers");
    assert_int_equal(l.state, LIFE_CREATING);
    assert_string_equal(l.reason, "nothing answers");
    life_health(&l, true, "");
    assert_int_equal(l.state, LIFE_STARTED);
    assert_true(l.healthy);
    life_health(&l, false, "nothing answers");
    assert_int_equal(l.state, LIFE_STARTED); /* once started, it stays so */
    assert_false(l.healthy);
    (void)life_stop(&l, 300, 10);
    life_health(&l, true, "");
    assert_int_equal(l.state, LIFE_STOPPING);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ends),
        cmocka_unit_test(test_pauses),
        cmocka_unit_test(test_service_pause),
        cmocka_unit_test(test_stop),
        cmocka_unit_test(test_drain_is_limited),
        cmocka_unit_test(test_requests_in_flight),
        cmocka_unit_test(test_unanswered_requests),
        cmocka_unit_test(test_start_and_restart),
        cmocka_unit_test(test_refused),
        cmocka_unit_test(test_health),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
