/* agent_core: the rules that a random world (test_agent_core.c) could miss, one by one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "node/platform/runtime/agent/agent_core.h"

static struct agent_core *make(void)
{
    void *memory = calloc(1, agent_core_size());

    assert_non_null(memory);
    return agent_core_init(memory);
}

static void test_settled(void **state)
{
    struct agent_core *core = make();
    const struct agent_folder folder = {.there = true, .held = true, .turn = 1};
    struct agent_step step;
    int64_t due_ms = 0;

    (void)state;
    assert_true(agent_core_found(core, 7, &folder, 0));
    assert_true(agent_core_found(core, 8, &folder, 0));
    assert_false(agent_core_next(core, 0, &step, &due_ms)); /* their VMs may still be told */
    agent_core_gone(core, 8, 0);
    assert_true(agent_core_next(core, 0, &step, &due_ms));
    assert_int_equal(step.vm.id, 8);
    agent_core_settle(core);
    assert_true(agent_core_next(core, 0, &step, &due_ms));
    assert_int_equal(step.action, AGENT_STOP);
    assert_int_equal(step.vm.id, 7);
    assert_false(agent_core_next(core, 1, &step, &due_ms));
    assert_int_equal(due_ms, AGENT_PATIENCE_MS);
    free(core);
}

static void test_reports(void **state)
{
    const struct agent_vm vm = {.id = 7, .want = VM_WANT_RUN, .turn = 1, .state = VM_CREATING};
    struct agent_folder folder = {.there = true, .held = true, .turn = 1, .state = VM_STARTED};
    struct agent_core *core = make();
    struct agent_step step;
    int64_t due_ms = 0;

    (void)state;
    assert_true(agent_core_want(core, &vm, 0));
    assert_true(agent_core_found(core, 7, &folder, 0));
    for (int64_t now_ms = 0; now_ms < 8000; now_ms = due_ms) {
        assert_true(agent_core_next(core, now_ms, &step, &due_ms)); /* again and again … */
        assert_int_equal(step.action, AGENT_REPORT);
        assert_false(agent_core_next(core, now_ms, &step, &due_ms)); /* … not at once */
    }
    folder.state = VM_STOPPED;
    assert_true(agent_core_found(core, 7, &folder, 7001));
    assert_true(agent_core_next(core, 7001, &step, &due_ms));
    assert_int_equal(step.state, VM_STOPPED);
    free(core);
}

static void test_restarts(void **state)
{
    const struct agent_vm vm = {.id = 7, .want = VM_WANT_RUN, .turn = 1, .state = VM_STARTED};
    struct agent_folder folder = {
        .there = true, .turn = 1, .state = VM_STARTED, .seen = {.restarts = 4}};
    struct agent_step step;
    int64_t due_ms = 0;

    (void)state;
    for (int past = 0; past < 2; past++) {
        struct agent_core *core = make();
        folder.past = past != 0;
        assert_true(agent_core_found(core, 7, &folder, 0));
        assert_true(agent_core_want(core, &vm, 0));
        assert_true(agent_core_next(core, 0, &step, &due_ms));
        assert_int_equal(step.action, AGENT_START);
        assert_int_equal(step.seen.restarts, past != 0 ? 4 : 5); /* a new boot is no fault of it */
        free(core);
    }
}

/* Who serves requests is stopped when no more come. */
static void test_drains(void **state)
{
    struct agent_vm vm = {.id = 7, .want = VM_WANT_RUN, .turn = 1, .state = VM_STARTED};
    struct agent_folder folder = {.there = true, .held = true, .turn = 1, .state = VM_STARTED};
    struct agent_step step;
    int64_t due_ms = 0;

    (void)state;
    for (uint16_t port = 0; port < 2; port++) {
        struct agent_core *core = make();
        const int64_t wait_ms = port != 0 ? AGENT_DRAIN_MS : 0;
        vm.seen.port = folder.seen.port = port;
        vm.want = VM_WANT_RUN;
        vm.turn = 1;
        assert_true(agent_core_found(core, 7, &folder, 0));
        assert_true(agent_core_want(core, &vm, 0));
        vm.want = VM_WANT_STOP;
        vm.turn = 2;
        assert_true(agent_core_want(core, &vm, 1000));
        assert_true(port == 0 || !agent_core_next(core, 1000, &step, &due_ms));
        assert_true(agent_core_next(core, 1000 + wait_ms, &step, &due_ms));
        assert_int_equal(step.action, AGENT_STOP);
        agent_core_gone(core, 7, 5000);
        assert_true(port == 0 || !agent_core_next(core, 5000, &step, &due_ms));
        assert_true(agent_core_next(core, 5000 + wait_ms, &step, &due_ms));
        assert_int_equal(step.action, AGENT_STOP);
        free(core);
    }
}

static void expect_step(struct agent_core *core, const struct agent_folder *folder, int64_t now_ms,
                        enum agent_action action)
{
    struct agent_step step;
    int64_t due_ms = 0;

    assert_true(agent_core_found(core, 7, folder, now_ms));
    assert_true(agent_core_next(core, now_ms + AGENT_PAUSE_MIN_MS, &step, &due_ms));
    assert_int_equal(step.action, action);
}

static void test_restart_replaces_an_outdated_keeper(void **state)
{
    const struct agent_vm vm = {.id = 7, .want = VM_WANT_RUN, .turn = 2, .state = VM_CREATING};
    struct agent_folder folder = {
        .there = true, .held = true, .outdated = true, .turn = 1, .state = VM_STARTED};
    struct agent_core *core = make();

    (void)state;
    assert_true(agent_core_want(core, &vm, 0));
    expect_step(core, &folder, 0, AGENT_STOP);
    folder.state = VM_STOPPED;
    expect_step(core, &folder, 2000, AGENT_END);
    folder.held = false;
    expect_step(core, &folder, 4000, AGENT_START);
    free(core);
}

static void test_old(void **state)
{
    const struct agent_vm vm = {
        .id = 7, .want = VM_WANT_RUN, .turn = 1, .state = VM_STARTED, .age_ms = 4000};
    const struct agent_folder folder = {
        .there = true, .held = true, .ttl_s = 10, .turn = 1, .state = VM_STARTED};
    struct agent_core *core = make();
    struct agent_step step;
    int64_t due_ms = 0;

    (void)state;
    assert_true(agent_core_want(core, &vm, 500));
    assert_true(agent_core_want(core, &vm, 1000)); /* no younger for that */
    assert_true(agent_core_found(core, 7, &folder, 1000));
    assert_false(agent_core_next(core, 1000, &step, &due_ms));
    assert_int_equal(due_ms, 6500);
    for (int64_t now_ms = due_ms; now_ms < 20000; now_ms = due_ms) {
        assert_true(agent_core_next(core, now_ms, &step, &due_ms));
        assert_int_equal(step.action, AGENT_DESTROY);
        assert_false(agent_core_next(core, now_ms, &step, &due_ms));
    }
    free(core);
}

/* Who starts each time is never given up, however often its keeper is killed. */
static void test_keeps_on(void **state)
{
    const struct agent_vm vm = {.id = 7, .want = VM_WANT_RUN, .turn = 1, .state = VM_STARTED};
    struct agent_folder folder = {.there = true, .turn = 1, .state = VM_STARTED};
    struct agent_core *core = make();
    struct agent_step step;
    int64_t due_ms = 0;

    (void)state;
    assert_true(agent_core_want(core, &vm, 0));
    for (int64_t now_ms = 0; now_ms < 60000; now_ms = due_ms) {
        folder.held = true;
        assert_true(agent_core_found(core, 7, &folder, now_ms));
        folder.held = false;
        assert_true(agent_core_found(core, 7, &folder, now_ms));
        assert_false(agent_core_next(core, now_ms, &step, &due_ms));
        assert_int_equal(due_ms - now_ms, AGENT_PAUSE_MIN_MS);
        assert_true(agent_core_next(core, due_ms, &step, &now_ms));
        assert_int_equal(step.action, AGENT_START);
    }
    free(core);
}

static void test_gives_up(void **state)
{
    const struct agent_vm vm = {.id = 7, .want = VM_WANT_RUN, .turn = 1, .state = VM_CREATING};
    struct agent_core *core = make();
    struct agent_step step;
    int64_t due_ms = 0;
    int64_t now_ms = 0;

    (void)state;
    assert_true(agent_core_want(core, &vm, 0));
    for (int i = 0; i < AGENT_TRIES_MAX; i++) {
        assert_true(agent_core_next(core, now_ms, &step, &due_ms));
        assert_int_equal(step.action, AGENT_START);
        agent_core_failed(core, 7, "crun is not installed", now_ms);
        if (i < AGENT_TRIES_MAX - 1) {
            assert_false(agent_core_next(core, now_ms, &step, &due_ms));
            assert_int_equal(due_ms - now_ms, AGENT_PAUSE_MIN_MS << i);
            now_ms = due_ms;
        }
    }
    assert_true(agent_core_next(core, now_ms, &step, &due_ms));
    assert_int_equal(step.action, AGENT_REPORT);
    assert_int_equal(step.state, VM_FAILED);
    assert_string_equal(step.text, "crun is not installed");
    free(core);
}

static void test_full(void **state)
{
    struct agent_core *core = make();
    struct agent_vm vm = {.want = VM_WANT_RUN, .turn = 1, .state = VM_CREATING};
    const struct agent_folder folder = {.there = true};

    (void)state;
    for (vm.id = 1; vm.id <= AGENT_VMS_MAX; vm.id++) {
        assert_true(agent_core_want(core, &vm, 0));
    }
    assert_false(agent_core_want(core, &vm, 0));
    assert_false(agent_core_found(core, vm.id, &folder, 0));
    agent_core_gone(core, 1, 0);
    assert_true(agent_core_want(core, &vm, 0));
    free(core);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_settled),  cmocka_unit_test(test_reports),
        cmocka_unit_test(test_restarts), cmocka_unit_test(test_restart_replaces_an_outdated_keeper),
        cmocka_unit_test(test_old),      cmocka_unit_test(test_keeps_on),
        cmocka_unit_test(test_gives_up), cmocka_unit_test(test_full),
        cmocka_unit_test(test_drains),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
