/* The end of a crashing program's log, as a failed deploy shows it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "client/lib/output/log_tail.h"

enum { TEXT_SIZE = 1024, LINES_MAX = 32 };

#define ENDS(delay) "T fly creating: exited with 1; starts again in " delay " s\n"
#define BEGINS "T fly creating: exited with 1\n"
#define ENDED(delay) "T fly exited with 1; starts again in " delay " s\n"

static void append(void *user, const char *line)
{
    char *text = user;

    (void)snprintf(text + strlen(text), TEXT_SIZE - strlen(text), "%s\n", line);
}

static void test_tails(void **state)
{
    static const struct {
        const char *what;
        const char *log;
        const char *shown;
        size_t omitted;
    } cases[] = {
        {"no lines", "", "", 0},
        {"one run", "T fly creating\nT out a\nT fly failed: exited with 1\n",
         "T out a\nT fly failed: exited with 1\n", 0},
        {"equal runs at other times",
         "T fly creating\nT err a\n" ENDS("1") BEGINS "U err a\n" ENDS("2") BEGINS
         "V err a\n" ENDS("16") BEGINS,
         "T err a\n" ENDED("1"), 2},
        {"the first run has the cause",
         "T err cause\n" ENDS("1") BEGINS "T err locked\n" ENDS("2") BEGINS
         "T err locked\n" ENDS("4"),
         "T err cause\n" ENDED("1") "T err locked\n" ENDED("2"), 1},
        {"another exit code",
         ENDS("1") BEGINS "T fly creating: exited with 12; starts again in 2 s\n",
         ENDED("1") "T fly exited with 12; starts again in 2 s\n", 0},
        {"a program that prints the keeper's words",
         "T out fly creating\nT out fly creating\nbare\n",
         "T out fly creating\nT out fly creating\nbare\n", 0},
        {"a failing health check", "T fly creating\nT fly creating: nothing listens\n",
         "T fly nothing listens\n", 0},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char log[TEXT_SIZE];
        char shown[TEXT_SIZE] = "";
        char *lines[LINES_MAX];
        char *rest = NULL;
        size_t count = 0;
        (void)snprintf(log, sizeof log, "%s", cases[i].log);
        for (char *line = strtok_r(log, "\n", &rest); line != NULL;
             line = strtok_r(NULL, "\n", &rest)) {
            lines[count++] = line;
        }
        const size_t omitted = log_tail_put(lines, count, append, shown);
        if (omitted != cases[i].omitted || strcmp(shown, cases[i].shown) != 0) {
            fail_msg("%s: omitted %zu, and showed:\n%s", cases[i].what, omitted, shown);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_tails)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
