/* Failover: what labels say, the keys of successors, and what an agent does with a lease. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "fly/v1/common.pb-c.h"
#include "node/platform/runtime/agent/agent_core.h"
#include "proto/base/check.h"
#include "proto/model/failover.h"
#include "proto/model/vmid.h"

static void test_labels(void **unused)
{
    static const struct {
        const char *labels;
        uint32_t seconds;
    } rows[] = {{"release=7-3f9a,failover=60", 60},
                {"failover=10,db,release=1-00", 10},
                {"release=7-3f9a,failover=3600", 3600},
                {"", 0},
                {"failover=60", 0},
                {"release=7,failover=60", 0},
                {"release=7-3f9a", 0},
                {"release=7-3f9a,failover=9", 0},
                {"release=7-3f9a,failover=3601", 0},
                {"release=7-3f9a,failover=60s", 0},
                {"release=7-3f9a,no-failover=60", 0},
                {"release=7-3f9a,failover=4294967356", 0}};

    (void)unused;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        assert_int_equal(failover_seconds(rows[i].labels), rows[i].seconds);
    }
    assert_int_equal(failover_release(rows[0].labels), 7);
    assert_true(failover_release_is(rows[0].labels, "3f9a"));
    assert_false(failover_release_is(rows[0].labels, "3f9"));
    assert_false(failover_release_is(rows[0].labels, "3f9a0"));
    assert_true(failover_lease_ms(FAILOVER_MIN_S) + 2000 <= FAILOVER_MIN_S * 1000);
}

static void test_keys(void **unused)
{
    const uint64_t vm = vmid_make(0x123456, VMID_NUMBER_MAX);
    struct fly_key key;

    (void)unused;
    failover_key(vm, 1800000000, &key);
    assert_true(key_valid(&key) && failover_key_is(vm, &key));
    assert_int_equal(key_home(&key, 1), 0x123456);
    assert_false(failover_key_is(vmid_make(0x123456, VMID_NUMBER_MAX >> 1), &key));
    assert_false(failover_key_is(vmid_make(0x123457, VMID_NUMBER_MAX), &key));
}

/* Of the steps that are due, the last one that is not for the log; AGENT_REPORT: there is none. */
static struct agent_step step_at(struct agent_core *c, int64_t now_ms)
{
    struct agent_step last = {.action = AGENT_REPORT};
    struct agent_step step;
    int64_t due_ms = 0;

    while (agent_core_next(c, now_ms, &step, &due_ms)) {
        last = step.action != AGENT_REPORT ? step : last;
    }
    return last;
}

static void test_lease(void **unused)
{
    void *memory = calloc(1, agent_core_size());
    struct agent_core *c = agent_core_init(memory);
    struct agent_vm vm = {
        .id = 5, .want = VM_WANT_RUN, .turn = 1, .seq = 1, .state = VM_CREATING, .lease_ms = 1};
    struct agent_folder folder = {.there = true, .held = true, .turn = 1, .state = VM_STARTED};

    (void)unused;
    assert_true(agent_core_want(c, &vm, 1000));
    assert_int_equal(step_at(c, 1000).action, AGENT_REPORT);
    vm.lease_ms = 9000;
    assert_true(agent_core_want(c, &vm, 1001));
    assert_int_equal(step_at(c, 1001).action, AGENT_START);

    /* one that came while its keeper began is not lost, and is told once */
    vm.lease_ms = 11000;
    struct agent_renewal renewal;
    assert_true(agent_core_want(c, &vm, 3000) && agent_core_next_renewal(c, &renewal));
    assert_true(agent_core_found(c, vm.id, &folder, 3000) && agent_core_next_renewal(c, &renewal));
    assert_true(renewal.vm == vm.id && renewal.until_ms == 11000);
    assert_false(agent_core_next_renewal(c, &renewal));
    assert_int_equal(step_at(c, 4000).action, AGENT_REPORT);

    folder.held = false;
    assert_true(agent_core_found(c, vm.id, &folder, 11000));
    assert_int_equal(step_at(c, 500000).action, AGENT_REPORT);
    vm.lease_ms = 508000;
    assert_true(agent_core_want(c, &vm, 500000));
    assert_int_equal(step_at(c, 500000).action, AGENT_START);
    free(memory);
}

/* Returns the reason of the next report, which the log takes. */
static unsigned log_report(struct agent_core *c, struct agent_vm *vm, enum vm_state state)
{
    struct agent_step step;
    int64_t due_ms = 0;

    do {
        assert_true(agent_core_next(c, 1000, &step, &due_ms));
    } while (step.action != AGENT_REPORT);
    assert_int_equal(step.state, state);
    vm->state = step.state;
    vm->seen = step.seen;
    assert_true(agent_core_want(c, vm, 1000));
    return step.seen.reason;
}

static void test_the_log_learns_of_a_lost_lease(void **unused)
{
    void *memory = calloc(1, agent_core_size());
    struct agent_core *c = agent_core_init(memory);
    struct agent_vm vm = {.id = 5,
                          .want = VM_WANT_RUN,
                          .turn = 1,
                          .seq = 1,
                          .state = VM_STARTED,
                          .seen.healthy = true};
    struct agent_folder ended = {
        .there = true, .lease_ended = true, .turn = 1, .state = VM_STOPPING};
    struct agent_folder next = {.there = true,
                                .held = true,
                                .turn = 1,
                                .state = VM_STARTED,
                                .seen = {.restarts = 1, .healthy = true}};

    (void)unused;
    /* The program runs again before the host reaches its log. */
    assert_true(agent_core_found(c, vm.id, &ended, 1000) && agent_core_want(c, &vm, 1000));
    assert_true(agent_core_found(c, vm.id, &next, 1000));
    assert_int_equal(log_report(c, &vm, VM_CREATING), FLY__V1__VM_REASON__VM_REASON_LEASE_ENDED);
    assert_int_equal(log_report(c, &vm, VM_STARTED), FLY__V1__VM_REASON__VM_REASON_NONE);

    /* The reason lasts for one start, and does not hide a later exit. */
    ended.seen.restarts = 1;
    assert_true(agent_core_found(c, vm.id, &ended, 1000));
    assert_int_equal(log_report(c, &vm, VM_CREATING), FLY__V1__VM_REASON__VM_REASON_LEASE_ENDED);
    next.state = VM_CREATING;
    next.seen = (struct vm_seen){.restarts = 2};
    assert_true(agent_core_found(c, vm.id, &next, 1000));
    assert_int_equal(log_report(c, &vm, VM_CREATING), FLY__V1__VM_REASON__VM_REASON_LEASE_ENDED);
    next.seen.restarts = 3;
    assert_true(agent_core_found(c, vm.id, &next, 1000));
    assert_int_equal(log_report(c, &vm, VM_CREATING), FLY__V1__VM_REASON__VM_REASON_NONE);
    free(memory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_labels),
        cmocka_unit_test(test_keys),
        cmocka_unit_test(test_lease),
        cmocka_unit_test(test_the_log_learns_of_a_lost_lease),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
