/*
 * What agent_core reports of a healthy VM whose keeper is gone.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "fly/v1/common.pb-c.h"
#include "node/platform/runtime/agent/agent_core.h"

static const struct agent_vm healthy = {
    .id = 1, .want = VM_WANT_RUN, .turn = 1, .seq = 1, .state = VM_STARTED, .seen.healthy = true};
static const struct agent_folder abandoned = {.there = true, .turn = 1, .state = VM_STOPPING};

static int set_up(void **state)
{
    *state = agent_core_init(calloc(1, agent_core_size()));
    return *state != NULL && agent_core_want(*state, &healthy, 0) ? 0 : -1;
}

static int tear_down(void **state)
{
    free(*state);
    return 0;
}

static struct agent_step expect_step(struct agent_core *core, enum agent_action action,
                                     int64_t now_ms)
{
    struct agent_step step;
    int64_t due_ms = 0;

    assert_true(agent_core_next(core, now_ms, &step, &due_ms));
    assert_int_equal(step.action, action);
    return step;
}

static void test_is_not_healthy_while_its_next_keeper_starts(void **state)
{
    assert_true(agent_core_found(*state, healthy.id, &abandoned, 0));
    (void)expect_step(*state, AGENT_START, 0);
    const struct agent_step report = expect_step(*state, AGENT_REPORT, 0);
    assert_int_equal(report.state, VM_CREATING);
    assert_false(report.seen.healthy);
}

static void test_dependent_service_is_lost_only_after_the_shutdown(void **state)
{
    struct agent_folder folder = abandoned;

    folder.once = true;
    folder.awaits_boot = true;
    assert_true(agent_core_found(*state, healthy.id, &folder, 0));
    assert_int_equal(expect_step(*state, AGENT_REPORT, 0).state, VM_CREATING);

    folder.awaits_boot = false;
    assert_true(agent_core_found(*state, healthy.id, &folder, AGENT_PAUSE_MIN_MS));
    const struct agent_step report = expect_step(*state, AGENT_REPORT, AGENT_PAUSE_MIN_MS);
    assert_int_equal(report.state, VM_FAILED);
    assert_int_equal(report.seen.reason, FLY__V1__VM_REASON__VM_REASON_LOST);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_is_not_healthy_while_its_next_keeper_starts, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_dependent_service_is_lost_only_after_the_shutdown,
                                        set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
