#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/etcd/core/rival.h"

static void test_which_log_continues(void **state)
{
    static const struct {
        const char *what;
        struct rival_logs logs;
        bool keeps_own;
    } rows[] = {
        {"a lost peer has launched", {.served = true, .own_recent = 1}, true},
        {"as often as the stand-in", {.served = true, .own_recent = 2, .stored = 2}, true},
        {"less than the stand-in", {.served = true, .own_recent = 1, .stored = 2}, false},
        {"a lost peer has only old VMs", {.served = true}, false},
        {"a lost peer has had no quorum", {.own_recent = 9}, false},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (rival_keeps_own(&rows[i].logs) != rows[i].keeps_own) {
            fail_msg("%s", rows[i].what);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_which_log_continues)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
