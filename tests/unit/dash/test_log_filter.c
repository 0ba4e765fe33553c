/* log_filter: periods and searches. */
#include "client/lib/log_filter.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static void test_lines(void **state)
{
    static const char line[] = "2026-11-21T09:30:00.123Z err Disk\0is FULL";
    static const struct {
        const char *what;
        struct log_filter filter;
        bool passes;
    } cases[] = {
        {"no filter", {.search = NULL}, true},
        {"the start is included", {.since = "2026-11-21T09:30:00.123"}, true},
        {"before the start", {.since = "2026-11-21T09:31"}, false},
        {"the end is excluded", {.until = "2026-11-21T09:30"}, false},
        {"before the end", {.until = "2026-11-21T09:30:00.124Z"}, true},
        {"any case, after a NUL", {.search = "is full"}, true},
        {"the source is not text", {.search = "err"}, false},
        {"the time is not text", {.search = "2026"}, false},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        if (log_filter_passes(&cases[i].filter, line, sizeof line - 1) != cases[i].passes) {
            fail_msg("%s", cases[i].what);
        }
    }
}

static void test_cut_lines(void **state)
{
    char line[] = "2026-11-21T09:30:00.123Z out x";
    const struct log_filter filter = {.search = "x"};

    (void)state;
    for (size_t size = strlen(line); size-- > 0;) {
        line[size] = '\0';
        assert_in_range(log_filter_text_offset(line, size), 0, size);
        assert_false(log_filter_passes(&filter, line, size));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_lines),
                                       cmocka_unit_test(test_cut_lines)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
