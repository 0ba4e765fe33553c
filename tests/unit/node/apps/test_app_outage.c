/* How long absent hosts are expected after an outage. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/platform/apps/core/outage.h"

static void test_the_wait_after_an_outage(void **state)
{
    /* Each digit is the number of four hosts that serve in one second, and "w" marks a wait. */
    static const char *const rows[][2] = {
        {"4333333333333333334", "..................."}, /* one host is lost */
        {"4000033333", ".........."},                   /* an election */
        {"4111111111111111111", "..................."}, /* nobody returns */
        {"4000000122333333", ".......wwwwww..."},       /* the quorum returns */
        {"41111112121212121", ".......wwwwww...."},     /* a host comes and goes */
        {"40000000000000000002222222222222222", "...................wwwwwwwwwwwwwww."},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct outage outage = {0};
        char waits[64] = "";
        for (size_t k = 0; rows[i][0][k] != '\0'; k++) {
            const int64_t now_ms = (int64_t)(k + 1) * 1000;
            outage_observe(&outage, (size_t)(rows[i][0][k] - '0'), 4, now_ms);
            waits[k] = outage_is_ending(&outage, now_ms) ? 'w' : '.';
        }
        assert_string_equal(waits, rows[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_the_wait_after_an_outage)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
