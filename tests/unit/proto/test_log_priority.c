/* log_priority: the journal stores a failed check as an error. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "proto/base/check.h"
#include "proto/base/log_priority.h"

/* The child writes to a pipe, and takes `stream` for the journal; NULL stands for that pipe. */
static void expect_line(const char *stream, const char *expected)
{
    char own[48];
    char line[128] = "";
    struct stat st;
    int ends[2];
    int status = 0;

    assert_int_equal(pipe(ends), 0);
    assert_int_equal(fstat(ends[1], &st), 0);
    (void)snprintf(own, sizeof own, "%llu:%llu", (unsigned long long)st.st_dev,
                   (unsigned long long)st.st_ino);
    const pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
        (void)setenv("JOURNAL_STREAM", stream != NULL ? stream : own, 1);
        (void)dup2(ends[1], STDERR_FILENO);
        (void)fprintf(stderr, "%sslow\n", fly_warning_priority());
        fly_check_failed("a.c", 7, "x > 0");
    }
    assert_int_equal(close(ends[1]), 0);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
    /* An emulator may add its own line about the signal. */
    assert_true(read(ends[0], line, strlen(expected)) > 0);
    assert_string_equal(line, expected);
    assert_int_equal(close(ends[0]), 0);
}

static void test_journal(void **state)
{
    (void)state;
    expect_line(NULL, "<4>slow\n<3>a.c:7: check failed: x > 0\n");
}

static void test_other_stream(void **state)
{
    (void)state;
    expect_line("0:0", "slow\na.c:7: check failed: x > 0\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_journal),
                                       cmocka_unit_test(test_other_stream)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
