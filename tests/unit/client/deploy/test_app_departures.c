/* app_departures: how long a command waits for a replica that the app's status omits. */
#include "client/apps/app_departures.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void advance(struct app_departures *d, const char *id)
{
    json_t *since = json_object_get(d->absent, id);

    assert_int_equal(json_integer_set(since, json_integer_value(since) - APP_SILENT_MS), 0);
}

static void test_lost_host_is_not_awaited(void **state)
{
    static struct command command = {.timeout_ms = 1};
    char id[] = "0123456789ab";
    char host[] = "b";
    char *hosts[] = {host};
    Fly__V1__Vm vm = FLY__V1__VM__INIT;
    Fly__V1__AppStatus status = FLY__V1__APP_STATUS__INIT;
    struct app_departures d = {0};

    (void)state;
    session_init(&command.session, "", "");
    session_interrupt(); /* every call fails, and none is sent */
    vm.id = id;
    vm.machine = host;
    vm.state = FLY__V1__VM_STATE__VM_STATE_STARTED;
    app_departures_see_vm(&d, &vm);
    status.unreachable = hosts;
    status.n_unreachable = 1;
    app_departures_see(&d, &status);
    advance(&d, id);
    app_departures_see(&d, &status);
    assert_true(app_departures_confirm(&d, &command, &status));

    status.n_unreachable = 0; /* the host is back, but omits the replica */
    app_departures_see(&d, &status);
    assert_false(app_departures_confirm(&d, &command, &status));
    app_departures_fini(&d);
    session_fini(&command.session);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_lost_host_is_not_awaited)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
