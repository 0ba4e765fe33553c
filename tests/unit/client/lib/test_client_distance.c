/* A session's timeouts follow the distance, but neither on a LAN nor beyond the user's deadline. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/lib/session/session_distance.h"
#include "proto/base/check.h"

static void test_allowance(void **state)
{
    (void)state;
    assert_int_equal(session_allowance_ms(3, 0), 0);
    assert_int_equal(session_allowance_ms(100, 30), 0);
    assert_int_equal(session_allowance_ms(1200, 0), 2400);
    assert_int_equal(session_allowance_ms(3, 400), 9600);
    /* An edge cannot make a command wait for ever. */
    assert_int_equal(session_allowance_ms(INT64_MAX, UINT32_MAX), 30000);
}

static void test_deadline(void **state)
{
    static const struct {
        int64_t allowance_ms;
        int64_t user_until_ms;
        int64_t limit_ms;
        int64_t until_ms;
        int64_t expected_ms;
    } rows[] = {
        {0, 0, 0, 5000, 5000},       {2400, 0, 0, 5000, 7400},
        {2400, 5000, 0, 5000, 5000}, {2400, 6000, 0, 5000, 6000},
        {2400, 9000, 0, 2000, 4400}, {2400, 1000, 0, 5000, 5000},
        {2400, 0, 6500, 5000, 6500}, {2400, 0, 0, INT64_MAX, INT64_MAX},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const struct session session = {
            .allowance_ms = rows[i].allowance_ms,
            .user_until_ms = rows[i].user_until_ms,
            .limits = {.time_ms = rows[i].limit_ms, .until_ms = rows[i].limit_ms}};
        assert_int_equal(session_deadline(&session, rows[i].until_ms), rows[i].expected_ms);
    }
}

static void test_further_session(void **state)
{
    struct session session;

    (void)state;
    session_set_user_deadline(6000);
    session_init(&session, "", "");
    session.allowance_ms = 2400;
    assert_int_equal(session_deadline(&session, 5000), 6000);
    session_fini(&session);
    session_set_user_deadline(0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_allowance),
                                       cmocka_unit_test(test_deadline),
                                       cmocka_unit_test(test_further_session)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
