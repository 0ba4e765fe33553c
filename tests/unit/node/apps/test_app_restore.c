/* app_change: an app whose restore is unfinished, and what a restore leaves as it is. */
#include "tests/unit/node/apps/fixture.h"

static Fly__V1__AppRestore progress;
static Fly__V1__Service services[2];
static char *worker[] = {TEXT("worker")};

static void prepare_project(void)
{
    prepare(CHANGE(DEPLOY));
    x.release.n_processes = 2;
    for (size_t i = 0; i < 2; i++) {
        fly__v1__service__init(&services[i]);
        services[i].app = TEXT("shop");
        services[i].process = x.processes[i]->name;
        x.processes[i]->service = &services[i];
    }
}

static void prepare_progress(void)
{
    prepare(CHANGE(RESTORE));
    fly__v1__app_restore__init(&progress);
    progress.backup = TEXT("91dc35ac");
    progress.pending = data_volume;
    progress.n_pending = 1;
    x.request.restoring = &progress;
    x.request.restore_stops = true;
}

static void begin_restore(void)
{
    reset();
    prepare_project();
    deploy();
    prepare(CHANGE(STOP));
    x.request.services = worker;
    x.request.n_services = 1;
    assert_true(submit());
    prepare_progress();
    expect("the owner", FLY_PERMISSION_DENIED, "a restore needs the scope admin");
    x.caller.admin = true;
    assert_true(submit());
    assert_true(x.app->stopped);
}

static void test_nothing_starts_the_app(void **state)
{
    static const Fly__V1__AppChange changes[] = {CHANGE(START), CHANGE(RESTART), CHANGE(SCALE),
                                                 CHANGE(DEPLOY)};

    (void)state;
    begin_restore();
    for (size_t i = 0; i < FLY_ARRAY_COUNT(changes); i++) {
        prepare(changes[i]);
        expect("a start", FLY_FAILED_PRECONDITION, "backup 91dc35ac has not finished");
    }
    prepare(CHANGE(DESTROY));
    assert_true(submit());
    prepare(CHANGE(DEPLOY));
    give_volume(&x.web);
    expect("a new app on its volumes", FLY_FAILED_PRECONDITION, "has not finished");
    prepare(CHANGE(DEPLOY));
    expect("a new app without them", FLY_OK, NULL);
    assert_null(x.app->restoring);
}

static void test_end(void **state)
{
    static const struct {
        const char *what;
        bool user_stops;
        bool abandons;
    } cases[] = {
        {"the app starts again", false, false},
        {"a user stops it meanwhile", true, false},
        {"an abandoned restore starts nothing", false, true},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        begin_restore();
        prepare(CHANGE(STOP));
        assert_true(!cases[i].user_stops || submit());
        prepare_progress();
        assert_true(submit());
        prepare(CHANGE(RESTORE));
        x.request.restore_stops = cases[i].abandons;
        expect(cases[i].what, FLY_OK, NULL);
        assert_null(x.app->restoring);
        assert_int_equal(x.app->stopped, cases[i].user_stops || cases[i].abandons);
        assert_false(x.app->current->processes[0]->stopped);
        assert_true(x.app->current->processes[1]->stopped);
    }
}

static void test_release_keeps_access(void **state)
{
    static char *bob[] = {TEXT("bob")};
    Fly__V1__App saved = FLY__V1__APP__INIT;
    Fly__V1__AppFollow follow = FLY__V1__APP_FOLLOW__INIT;

    (void)state;
    saved.collaborators = bob;
    saved.n_collaborators = 1;
    saved.follow = &follow;
    begin_restore();
    prepare_project();
    x.request.restore = &saved;
    x.request.restoring = &progress;
    expect("a volume is pending", FLY_FAILED_PRECONDITION, "has not finished");
    progress.n_pending = 0;
    assert_true(submit());
    assert_null(x.app->restoring);
    assert_false(x.app->stopped);
    assert_int_equal(x.app->n_collaborators, 0);
    assert_null(x.app->follow);

    reset();
    x.caller.admin = true;
    x.request.restore = &saved;
    assert_true(submit());
    assert_int_equal(x.app->n_collaborators, 1);
    assert_non_null(x.app->follow);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_nothing_starts_the_app),
        cmocka_unit_test(test_end),
        cmocka_unit_test(test_release_keeps_access),
    };
    return cmocka_run_group_tests(tests, NULL, free_fixture);
}
