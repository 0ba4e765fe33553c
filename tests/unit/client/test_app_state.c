/* The state that `flyrpc apps` shows for a replica, depending on what is known of its host. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/health/app_state.h"

static void test_a_lost_host_hides_the_last_state(void **state)
{
    Fly__V1__Vm vm = FLY__V1__VM__INIT;

    (void)state;
    vm.state = FLY__V1__VM_STATE__VM_STATE_STARTED;
    vm.healthy = true;
    const unsigned healthy = 1U << app_state_of_replica(&vm);
    vm.reason = FLY__V1__VM_REASON__VM_REASON_HOST;
    const unsigned lost = 1U << app_state_of_replica(&vm);
    assert_string_equal(app_state_name(healthy, false), "running");
    assert_string_equal(app_state_name(healthy | lost, false), "degraded");
    assert_string_equal(app_state_name(lost, true), "unknown");
    assert_string_equal(app_state_name(lost | 1U << REPLICA_FAILED, false), "unknown");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_lost_host_hides_the_last_state)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
