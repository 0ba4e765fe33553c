/* The cache of VM records: its stored form, and which VMs start from it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "node/platform/runtime/agent/agent_core_cache.h"

enum { WALL_MS = 100000 };

static const struct vm shop = {.id = 7,
                               .name = "shop",
                               .machine = "host",
                               .subject = "ada",
                               .workload = {{1}},
                               .cores = 1,
                               .memory_bytes = 1000000,
                               .want = VM_WANT_RUN,
                               .state = VM_STARTED,
                               .turn = 2,
                               .seq = 9,
                               .seen = {.port = 20000, .healthy = true}};

static void test_stored_form(void **state)
{
    static struct agent_cache cache;
    static uint8_t bytes[AGENT_CACHE_BYTES_MAX];
    struct vm other = shop;

    (void)state;
    other.id++;
    assert_true(agent_cache_put(&cache, &other) && agent_cache_put(&cache, &shop));
    assert_false(cache.vms[0].seen.healthy);
    other.seen.healthy = false;
    assert_false(agent_cache_put(&cache, &other)); /* a change of health causes no write */
    other.state = VM_DESTROYED;
    assert_true(agent_cache_put(&cache, &other));
    assert_false(agent_cache_put(&cache, &other));

    const size_t size = agent_cache_encode(&cache, bytes);
    for (size_t length = 0; length <= size + 1; length++) {
        assert_int_equal(agent_cache_decode(&cache, (struct fly_bytes){bytes, length}),
                         length == size);
        assert_int_equal(cache.count, length == size);
    }
    assert_true(agent_cache_decode(&cache, (struct fly_bytes){bytes, size}));
    assert_false(agent_cache_put(&cache, &shop));
    assert_null(agent_cache_find(&cache, other.id));
}

static bool starts(const struct vm *vm, uint32_t ttl_s)
{
    const struct agent_vm record = agent_cache_record(vm, WALL_MS);
    const struct agent_folder folder = {
        .there = true, .past = true, .turn = 2, .state = VM_STARTED, .ttl_s = ttl_s};
    void *memory = calloc(1, agent_core_size());
    struct agent_core *core = agent_core_init(memory);
    struct agent_step step;
    int64_t due_ms = 0;

    assert_true(agent_core_found(core, vm->id, &folder, 1000) &&
                agent_core_want(core, &record, 1000));
    const bool started = agent_core_next(core, 1000, &step, &due_ms) && step.action == AGENT_START;
    free(memory);
    return started;
}

static void test_expired_and_leased_vms_stay_down(void **state)
{
    struct vm vm = shop;

    (void)state;
    assert_true(starts(&vm, WALL_MS / 1000 + 1));
    assert_false(starts(&vm, WALL_MS / 1000));
    vm.ends_ms = WALL_MS;
    assert_false(starts(&vm, 0));
    vm.ends_ms++;
    assert_true(starts(&vm, 0));
    assert_true(fly_copy_string(vm.labels, sizeof vm.labels, "failover=60,release=1-abcdef"));
    assert_false(starts(&vm, 0));
}

static void test_which_hosts_use_it(void **state)
{
    struct agent_cache_host host = {.log_in_etcd = false};

    (void)state;
    assert_int_equal(agent_cache_wait_ms(&host), -1);
    host.log_in_etcd = true;
    assert_int_equal(agent_cache_wait_ms(&host), AGENT_CACHE_WAIT_MS);
    host.standby_leads = true;
    assert_int_equal(agent_cache_wait_ms(&host), AGENT_CACHE_STANDBY_WAIT_MS);
    host.quarantined = true;
    assert_int_equal(agent_cache_wait_ms(&host), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_stored_form),
        cmocka_unit_test(test_expired_and_leased_vms_stay_down),
        cmocka_unit_test(test_which_hosts_use_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
