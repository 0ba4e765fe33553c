/* apps: a host retries the replicas of the current release that it could not start. */
#include "node/platform/apps/core/decide/host.h"
#include "tests/unit/node/apps/fixture.h"

static enum app_stock stored(void *user, const Fly__V1__AppProcess *p)
{
    (void)user;
    (void)p;
    return APP_STOCK_STORED;
}

static const struct app_actions *step(bool retries, bool standby)
{
    static struct app_actions actions;
    const struct app_share share = {.app = x.app,
                                    .slice = x.app->slots[0]->slice,
                                    .replicas = x.replica_pointers,
                                    .replica_count = x.view.replica_count,
                                    .standby = standby,
                                    .retries = retries,
                                    .stock = stored};

    app_host_step(&share, &actions);
    return &actions;
}

static void test_which_replicas_are_retried(void **state)
{
    static const struct {
        const char *what;
        bool retried, crashed, standby, one_off, stopped;
    } rows[] = {
        {"the host could not start it", .retried = true},
        {"its program has exited", .crashed = true},
        {"its host is absent", .standby = true},
        {"its service must not restart", .one_off = true},
        {"a user has stopped it", .stopped = true},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        reset();
        prepare(CHANGE(DEPLOY));
        deploy();
        x.app->current->processes[0]->one_off = rows[i].one_off;
        x.vms[0].state = FLY__V1__VM_STATE__VM_STATE_FAILED;
        x.vms[0].reason = rows[i].crashed ? FLY__V1__VM_REASON__VM_REASON_NONE
                                          : FLY__V1__VM_REASON__VM_REASON_RUNTIME;
        x.vms[0].want =
            rows[i].stopped ? FLY__V1__VM_WANT__VM_WANT_STOP : FLY__V1__VM_WANT__VM_WANT_RUN;
        const struct app_actions *actions = step(false, rows[i].standby);
        if (actions->refused != rows[i].retried || actions->count != 0) {
            fail_msg("%s: during the pause", rows[i].what);
        }
        actions = step(true, rows[i].standby);
        if (actions->count != (rows[i].retried ? 1 : 0) ||
            (rows[i].retried && actions->list[0].kind != APP_RESTART)) {
            fail_msg("%s: after the pause", rows[i].what);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_which_replicas_are_retried)};

    return cmocka_run_group_tests(tests, NULL, free_fixture);
}
