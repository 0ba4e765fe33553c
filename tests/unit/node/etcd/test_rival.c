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
        {"two rescues, launches on both sides", {.same_era = true, .own = 1, .stored = 9}, true},
        {"two rescues, no launches", {.same_era = true}, true},
        {"two rescues, only the stand-in has launched", {.same_era = true, .stored = 1}, false},
        {"a lost peer has launched", {.served = true, .own = 1, .own_recent = 1}, true},
        {"as often as the stand-in",
         {.served = true, .own = 2, .own_recent = 2, .stored = 2},
         true},
        {"less than the stand-in", {.served = true, .own = 9, .own_recent = 1, .stored = 2}, false},
        {"a lost peer has only old VMs", {.served = true, .own = 9}, false},
        {"a lost peer has had no quorum", {.own = 9, .own_recent = 9}, false},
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
