/* Changes that start nothing: presets, and deploys that leave an app stopped. */
#include "proto/model/app/app_life.h"
#include "tests/unit/node/apps/fixture.h"

static Fly__V1__AppPreset preset;

static void prepare_preset(uint32_t number)
{
    prepare(CHANGE(PRESET));
    fly__v1__app_preset__init(&preset);
    preset.number = number;
    preset.digest = TEXT("abc");
    x.request.preset = &preset;
    x.request.any_revision = false;
}

static void test_refusals(void **state)
{
    (void)state;
    reset();
    prepare_preset(1);
    preset.digest = TEXT("no digest");
    expect("a bad digest", FLY_INVALID_ARGUMENT, "valid preset");
    prepare_preset(0);
    expect("no number", FLY_ABORTED, "already been used");
    prepare_preset(1);
    x.caller.subject = "eve";
    expect("another user", FLY_PERMISSION_DENIED, "belongs to ada");
    reset();
    prepare_preset(1);
    x.caller.name_taken = "an app of the user eve";
    expect("a name in use", FLY_ALREADY_EXISTS, "belongs to");
    reset();
    deploy();
    prepare_preset(2);
    expect("a live app", FLY_FAILED_PRECONDITION, "already has a release");
}

static void test_a_preset_lasts_until_a_release_is_live(void **state)
{
    (void)state;
    reset();
    for (uint32_t number = 1; number <= 2; number++) {
        prepare_preset(number);
        assert_true(submit());
    }
    assert_false(app_has_release(x.app));
    assert_int_equal(x.app->discarded[0], 1);
    prepare(CHANGE(DEPLOY));
    expect("a deploy without the preset", FLY_FAILED_PRECONDITION, "would drop");
    x.request.preset = &preset;
    assert_true(submit());
    prepare(CHANGE(CANCEL));
    assert_true(submit());
    assert_non_null(x.app->preset);
    assert_int_equal(x.app->destroyed_ms, 0); /* hosts would drop the preset */
    prepare(CHANGE(DEPLOY));
    x.request.preset = &preset;
    deploy();
    assert_null(x.app->preset);
    assert_int_equal(x.app->discarded[0], 2);
}

static void test_a_failed_deploy_alone_holds_no_name(void **state)
{
    (void)state;
    reset();
    prepare(CHANGE(DEPLOY));
    assert_true(submit());
    prepare(CHANGE(CANCEL));
    assert_true(submit());
    assert_true(app_is_pending(x.app) && !app_holds_name(x.app));
    assert_true(app_logs_begin_ms(x.app) < x.app->destroyed_ms);
    prepare(CHANGE(CREATE));
    assert_true(submit());
    assert_true(app_is_pending(x.app) && app_holds_name(x.app) && app_is_listed(x.app));
    prepare(CHANGE(CREATE));
    expect("a second time", FLY_ALREADY_EXISTS, "exists already");
    prepare(CHANGE(START));
    expect("a start", FLY_NOT_FOUND, "no release yet");
    prepare(CHANGE(DESTROY));
    assert_true(submit());
    assert_false(app_is_pending(x.app) || app_holds_name(x.app));
}

static void test_values_under_a_name_that_was_taken_stay_changeable(void **state)
{
    (void)state;
    reset();
    prepare_preset(1);
    assert_true(submit());
    x.caller.name_taken = "an app of the user eve";
    prepare_preset(2);
    assert_true(submit());
    prepare(CHANGE(DEPLOY));
    x.request.preset = &preset;
    expect("a deploy", FLY_ALREADY_EXISTS, "belongs to");
    prepare(CHANGE(DESTROY));
    assert_true(submit());
}

static void test_a_stopped_app_gets_a_release_without_replicas(void **state)
{
    (void)state;
    reset();
    deploy();
    prepare(CHANGE(STOP));
    assert_true(submit());
    prepare(CHANGE(DEPLOY));
    x.request.stays_stopped = true;
    assert_true(submit());
    assert_true(app_is_stopped(x.app, x.app->rollout->release->processes[0]));
    for (int step = 0; step < 5 && x.app->rollout != NULL; step++) {
        x.view.replica_count = 0;
        (void)plan();
    }
    assert_int_equal(x.app->current->number, 2);
    assert_true(x.app->stopped);
    prepare(CHANGE(START));
    assert_true(submit());
    assert_false(app_is_stopped(x.app, x.app->current->processes[0]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_a_failed_deploy_alone_holds_no_name),
        cmocka_unit_test(test_values_under_a_name_that_was_taken_stay_changeable),
        cmocka_unit_test(test_a_preset_lasts_until_a_release_is_live),
        cmocka_unit_test(test_a_stopped_app_gets_a_release_without_replicas),
    };

    return cmocka_run_group_tests(tests, NULL, free_fixture);
}
