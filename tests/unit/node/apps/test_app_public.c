/* Which changes make an app public, and which end that. */
#include "tests/unit/node/apps/fixture.h"

#define PUBLIC(name) FLY__V1__APP_PUBLIC__APP_PUBLIC_##name

static void prepare_public(Fly__V1__AppChange change, Fly__V1__AppPublic wanted)
{
    prepare(change);
    x.request.public_ports = wanted;
}

static void begin(Fly__V1__AppPublic wanted)
{
    reset();
    x.request.public_ports = wanted;
    deploy();
}

static void end_rollout(bool succeeds)
{
    begin_draft();
    if (succeeds) {
        rollout_succeed(&x.draft, &x.view);
    } else {
        rollout_abort(&x.draft, &x.view, FLY__V1__APP_FAILURE__APP_FAILURE_CRASH, "", "a crash");
    }
    draft_sign_step(&x.draft, x.view.step_id);
    commit();
    run_slots();
}

static void a_deploy_opens_late_and_closes_early(void **state)
{
    (void)state;
    for (int succeeds = 0; succeeds < 2; succeeds++) {
        begin(PUBLIC(KEEP));
        prepare_public(CHANGE(DEPLOY), PUBLIC(ON));
        assert_true(submit());
        assert_false(x.app->public_ports);
        end_rollout(succeeds);
        assert_int_equal(x.app->public_ports, succeeds);

        begin(PUBLIC(ON));
        prepare_public(CHANGE(DEPLOY), PUBLIC(OFF));
        assert_true(submit());
        assert_false(x.app->public_ports);
        end_rollout(succeeds);
        assert_false(x.app->public_ports);
    }
}

static void a_later_decision_prevails_over_a_rollout(void **state)
{
    (void)state;
    begin(PUBLIC(KEEP));
    prepare_public(CHANGE(DEPLOY), PUBLIC(ON));
    assert_true(submit());
    prepare_public(CHANGE(PUBLIC), PUBLIC(OFF));
    assert_true(submit());
    end_rollout(true);
    assert_false(x.app->public_ports);
}

/* A client cannot set the cluster's own. */
static void a_deploy_without_the_field_changes_nothing(void **state)
{
    (void)state;
    for (int is_public = 0; is_public < 2; is_public++) {
        begin(is_public ? PUBLIC(ON) : PUBLIC(KEEP));
        prepare(CHANGE(DEPLOY));
        x.request.rollout->becomes_public = true;
        deploy();
        assert_int_equal(x.app->public_ports, is_public);
    }
}

static void a_collaborator_only_closes(void **state)
{
    static char *bob[] = {TEXT("bob")};

    (void)state;
    begin(PUBLIC(ON));
    prepare(CHANGE(COLLABORATORS));
    x.request.add = bob;
    x.request.n_add = 1;
    assert_true(submit());
    x.caller.subject = "bob";
    prepare_public(CHANGE(PUBLIC), PUBLIC(OFF));
    assert_true(submit());
    prepare_public(CHANGE(PUBLIC), PUBLIC(ON));
    expect("the change itself", FLY_PERMISSION_DENIED, "collaborator");
    prepare_public(CHANGE(DEPLOY), PUBLIC(ON));
    expect("a deploy", FLY_PERMISSION_DENIED, "collaborator");
    prepare_public(CHANGE(STOP), PUBLIC(OFF));
    expect("a change that takes no such field", FLY_INVALID_ARGUMENT, "public_ports");
    assert_false(x.app->public_ports);
}

static void a_new_app_of_the_same_name_is_not_public(void **state)
{
    (void)state;
    begin(PUBLIC(ON));
    prepare(CHANGE(DESTROY));
    assert_true(submit());
    prepare(CHANGE(DEPLOY));
    deploy();
    assert_false(x.app->public_ports);
}

static void a_rollback_does_not_end_private(void **state)
{
    static const struct {
        const char *what;
        bool stays_private;
        bool accepted;
    } rows[] = {{"rollback to release 1", false, false},
                {"rollback to release 1", true, true},
                {"", false, true}};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        begin(PUBLIC(KEEP));
        prepare(CHANGE(DEPLOY));
        x.web.web = x.web.unpublished = true;
        deploy();
        prepare(CHANGE(DEPLOY));
        x.rollout.what = (char *)(uintptr_t)rows[i].what;
        x.web.web = true;
        x.web.unpublished = rows[i].stays_private;
        assert_int_equal(submit(), rows[i].accepted);
        assert_int_equal(x.refusal.status, rows[i].accepted ? FLY_OK : FLY_FAILED_PRECONDITION);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_deploy_opens_late_and_closes_early),
        cmocka_unit_test(a_later_decision_prevails_over_a_rollout),
        cmocka_unit_test(a_deploy_without_the_field_changes_nothing),
        cmocka_unit_test(a_collaborator_only_closes),
        cmocka_unit_test(a_rollback_does_not_end_private),
        cmocka_unit_test(a_new_app_of_the_same_name_is_not_public),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
