/* For how long a rollout observes its new replicas, and which failures nobody has watched. */
#include "tests/unit/node/apps/fixture.h"

enum { STEP_MS = 250, GIVE_UP_MS = 300000, NEVER = GIVE_UP_MS };

static Fly__V1__Service services[2];

/* Prepares a deploy of `web`, which has a health check, and of `worker`, which has none. */
static void prepare_deploy(bool is_project)
{
    prepare(CHANGE(DEPLOY));
    x.release.n_processes = 2;
    x.web.checked = true;
    x.worker.digest = x.app != NULL ? TEXT("cc") : x.worker.digest;
    for (size_t i = 0; i < 2 && is_project; i++) {
        fly__v1__service__init(x.processes[i]->service = &services[i]);
        services[i].app = TEXT("shop");
        services[i].process = x.processes[i]->name;
    }
}

static void prepare_second_deploy(bool is_project)
{
    reset();
    prepare_deploy(is_project);
    deploy();
    prepare_deploy(is_project);
}

/* Lets at most `limit_ms` pass, in which the new worker exits with code 1 at `crash_ms`. Returns
 * the time that has passed. */
static int64_t run(int64_t limit_ms, int64_t crash_ms)
{
    int64_t ms = 0;

    while (ms < limit_ms) {
        for (size_t i = 0; i < x.view.replica_count && ms >= crash_ms; i++) {
            if (strcmp(x.replicas[i].digest, x.worker.digest) == 0) {
                x.vms[i].state = FLY__V1__VM_STATE__VM_STATE_FAILED;
                x.vms[i].exit_code = 1;
            }
        }
        (void)plan();
        if (x.app->rollout == NULL) {
            break;
        }
        ms += STEP_MS;
        x.view.boot_ms += STEP_MS;
    }
    return ms;
}

static bool has_failed(void)
{
    assert_null(x.app->rollout);
    return x.app->history[0]->failure == FLY__V1__APP_FAILURE__APP_FAILURE_CRASH;
}

static void test_who_is_observed(void **state)
{
    static const struct {
        const char *what;
        bool is_first;
        bool is_project;
        bool checked;
        bool one_off;
        uint32_t min_uptime_ms;
        int64_t observed_ms;
    } rows[] = {
        {"a worker", .observed_ms = 5000},
        {"a service", .is_project = true, .observed_ms = 5000},
        {"a longer time", .min_uptime_ms = 120000, .observed_ms = 120000},
        {"a shorter time", .min_uptime_ms = 1000, .observed_ms = 1000},
        {"a first deploy", .is_first = true, .min_uptime_ms = 9000, .observed_ms = 1000},
        {"a health check", .checked = true, .min_uptime_ms = 9000, .observed_ms = 1000},
        {"a one-shot service", .is_project = true, .one_off = true, .observed_ms = 1000},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        for (int crashes = 0; crashes < 2; crashes++) {
            const int64_t crash_ms = rows[i].observed_ms + (crashes ? -STEP_MS : 4 * STEP_MS);
            reset();
            prepare_deploy(rows[i].is_project);
            if (!rows[i].is_first) {
                prepare_second_deploy(rows[i].is_project);
            }
            x.worker.checked = rows[i].checked;
            x.worker.one_off = rows[i].one_off;
            x.rollout.min_uptime_ms = rows[i].min_uptime_ms;
            assert_true(submit());
            const int64_t ms = run(GIVE_UP_MS, crash_ms);
            if (has_failed() != (crashes != 0)) {
                fail_msg("%s: '%s' after %lld ms", rows[i].what, x.app->history[0]->text,
                         (long long)ms);
            }
        }
    }
}

/* The restart policy of a service may start it again. */
static void test_a_worker_may_exit_with_code_0(void **state)
{
    static const struct {
        int64_t exit_ms;
        bool restarts;
        uint32_t exit_code;
        bool fails;
    } rows[] = {{.exit_ms = 2000},
                {.exit_ms = 500, .fails = true},
                {.exit_ms = 2000, .restarts = true},
                {.exit_ms = 2000, .restarts = true, .exit_code = 1, .fails = true}};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        prepare_second_deploy(rows[i].restarts);
        assert_true(submit());
        for (int64_t ms = 0; x.app->rollout != NULL && ms < GIVE_UP_MS; ms += rows[i].exit_ms) {
            (void)run(rows[i].exit_ms, NEVER);
            for (size_t k = 0; k < x.view.replica_count; k++) {
                if (strcmp(x.replicas[k].digest, x.worker.digest) != 0) {
                    continue;
                }
                x.vms[k].exit_code = rows[i].exit_code;
                if (rows[i].restarts) {
                    x.vms[k].restarts++;
                } else {
                    x.vms[k].state = FLY__V1__VM_STATE__VM_STATE_STOPPED;
                }
            }
        }
        assert_int_equal(has_failed(), rows[i].fails);
        assert_int_equal(strstr(x.app->history[0]->warning, "with code 0") != NULL,
                         !rows[i].fails && !rows[i].restarts);
    }
}

static void test_a_new_coordinator_observes_again(void **state)
{
    (void)state;
    prepare_second_deploy(false);
    assert_true(submit());
    (void)run(4000, NEVER);
    x.timers = (struct app_timers){.generation = 0};
    x.view.boot_ms += 60000;
    (void)run(GIVE_UP_MS, 4000);
    assert_true(has_failed());
}

/* The replica's log shows it as starting for a moment, as after a restart of its host. */
static void test_a_long_uptime_leaves_the_timeout(void **state)
{
    (void)state;
    prepare_second_deploy(false);
    x.rollout.min_uptime_ms = 120000;
    assert_true(submit());
    (void)run(100000, NEVER);
    for (int healthy = 0; healthy < 2; healthy++) {
        for (size_t i = 0; i < x.view.replica_count; i++) {
            x.vms[i].healthy = healthy;
        }
        (void)run(STEP_MS, NEVER);
    }
    assert_true(run(GIVE_UP_MS, NEVER) > 100000);
    assert_int_equal(x.app->current->number, 2);
}

static void test_invalid_times(void **state)
{
    (void)state;
    reset();
    x.rollout.min_uptime_ms = 999;
    expect("too short", FLY_INVALID_ARGUMENT, "minimum uptime");
    x.rollout.min_uptime_ms = 3600001;
    expect("too long", FLY_INVALID_ARGUMENT, "minimum uptime");
}

static void test_unwatched_failures(void **state)
{
    (void)state;
    for (int unwatched = 0; unwatched < 2; unwatched++) {
        prepare_second_deploy(false);
        x.rollout.unwatched = unwatched;
        assert_true(submit());
        (void)run(GIVE_UP_MS, 0);
        assert_true(has_failed());
        assert_int_equal(x.app->history[0]->unwatched, unwatched);
    }
    prepare(CHANGE(CONFIRM_FAILURE));
    x.request.number = 1;
    expect("a release that has not failed", FLY_FAILED_PRECONDITION, "no failure of release 1");
    x.request.number = 2;
    assert_true(submit());
    assert_false(x.app->history[0]->unwatched);

    prepare_deploy(false);
    x.rollout.unwatched = true;
    assert_true(submit());
    prepare(CHANGE(CANCEL));
    assert_true(submit());
    assert_false(x.app->history[0]->unwatched);

    const uint64_t revision = x.app->revision;
    prepare(CHANGE(REPORT_FAILURE));
    expect("no cause", FLY_INVALID_ARGUMENT, "needs its cause");
    x.request.failure = TEXT("the build failed");
    assert_true(submit());
    assert_true(x.app->history[0]->unwatched);
    assert_string_equal(x.app->history[0]->text, "a deploy failed: the build failed");
    assert_int_equal(x.app->revision, revision);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_who_is_observed),
        cmocka_unit_test(test_a_worker_may_exit_with_code_0),
        cmocka_unit_test(test_a_new_coordinator_observes_again),
        cmocka_unit_test(test_a_long_uptime_leaves_the_timeout),
        cmocka_unit_test(test_invalid_times),
        cmocka_unit_test(test_unwatched_failures),
    };

    return cmocka_run_group_tests(tests, NULL, free_fixture);
}
