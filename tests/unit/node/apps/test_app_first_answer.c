/* Which answers to GET / let an app's first release go live. */
#include "proto/model/first_answer.h"
#include "tests/unit/node/apps/fixture.h"

enum { STEP_MS = 500, GIVE_UP_MS = 50000 };

/* The replica answers `early` for 3 s, and then `status`. Returns how long the rollout took. */
static int64_t roll_out(uint32_t early, uint32_t status)
{
    int64_t ms = 0;

    x.web.probe = x.web.checked = true;
    assert_true(submit());
    for (; x.app->rollout != NULL && ms < GIVE_UP_MS; ms += STEP_MS) {
        for (size_t i = 0; i < x.view.replica_count && app_probed(x.app) != NULL; i++) {
            x.replicas[i].http_status = ms < 3000 ? early : status;
        }
        (void)plan();
        x.view.boot_ms += STEP_MS;
    }
    assert_null(x.app->rollout);
    return ms;
}

static void test_answers(void **state)
{
    static const struct {
        const char *what;
        enum first_answer test;
        uint32_t early;
        uint32_t status;
        const char *failure; /* NULL: the release goes live */
        bool warns;
    } rows[] = {
        {"a page", FIRST_ANSWER_NO_ERROR, 200, 200, NULL, false},
        {"an API without a page", FIRST_ANSWER_NO_ERROR, 404, 404, NULL, false},
        {"a login", FIRST_ANSWER_KNOWN_HOST, 401, 401, NULL, false},
        {"an API that wants parameters", FIRST_ANSWER_NO_ERROR, 400, 400, NULL, true},
        {"a server without GET", FIRST_ANSWER_NO_ERROR, 501, 501, NULL, false},
        {"another protocol", FIRST_ANSWER_NO_ERROR, 1, 1, NULL, false},
        {"a host that reports nothing", FIRST_ANSWER_NO_ERROR, 0, 0, NULL, false},
        {"errors while it starts", FIRST_ANSWER_NO_ERROR, 500, 200, NULL, false},
        {"an image", FIRST_ANSWER_UNTESTED, 500, 500, NULL, false},
        {"only errors", FIRST_ANSWER_NO_ERROR, 500, 500, "GET / with 500", false},
        {"a late error", FIRST_ANSWER_KNOWN_HOST, 0, 503, "GET / with 503", false},
        {"a rejected host name", FIRST_ANSWER_KNOWN_HOST, 400, 400, "GET / with 400", false},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        reset();
        x.rollout.baseline = rows[i].test;
        (void)roll_out(rows[i].early, rows[i].status);
        const Fly__V1__AppEvent *event = x.app->history[0];
        const bool fails = rows[i].failure != NULL;
        if ((x.app->current == NULL) != fails || (event->warning[0] != '\0') != rows[i].warns ||
            (event->failure == FLY__V1__APP_FAILURE__APP_FAILURE_HTTP) != fails ||
            (fails && strstr(event->text, rows[i].failure) == NULL)) {
            fail_msg("%s: '%s', warning '%s'", rows[i].what, event->text, event->warning);
        }
    }
}

static void test_the_start_period_adds_time(void **state)
{
    (void)state;
    reset();
    x.rollout.baseline = FIRST_ANSWER_NO_ERROR;
    x.web.start_period_ms = 20000;
    assert_true(roll_out(503, 503) >= 30000);
}

static void test_a_later_release_is_only_compared(void **state)
{
    (void)state;
    reset();
    (void)roll_out(500, 500);
    prepare(CHANGE(DEPLOY));
    x.web.digest = TEXT("cc");
    x.rollout.baseline = FIRST_ANSWER_KNOWN_HOST;
    (void)roll_out(500, 500);
    assert_int_equal(x.app->current->number, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_answers),
        cmocka_unit_test(test_the_start_period_adds_time),
        cmocka_unit_test(test_a_later_release_is_only_compared),
    };

    return cmocka_run_group_tests(tests, NULL, free_fixture);
}
