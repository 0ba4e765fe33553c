/* out_of_memory: a refusal of memory ends a node with a reason, and hides no failed check. */
#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

#include <cmocka.h>

#include "node/slice/out_of_memory.h"
#include "proto/base/check.h"

static char output[1024];

/* Returns the wait status of a child whose check fails after a refusal. */
static int fail_check(bool forgets)
{
    FILE *file = tmpfile();
    int status = 0;

    assert_non_null(file);
    const pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
        (void)dup2(fileno(file), STDERR_FILENO);
        out_of_memory_catch();
        errno = ENOMEM;
        if (forgets) {
            out_of_memory_forget();
        }
        fly_check_failed("a.c", 7, "p != NULL");
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(fseek(file, 0, SEEK_SET), 0);
    output[fread(output, 1, sizeof output - 1, file)] = '\0';
    assert_int_equal(fclose(file), 0);
    return status;
}

static void test_refusal_is_logged_with_the_check(void **state)
{
    const int status = fail_check(false);

    (void)state;
    assert_true(WIFEXITED(status) && WEXITSTATUS(status) == EX_OSERR);
    assert_non_null(strstr(output, "node.out_of_memory"));
    assert_non_null(strstr(output, "p != NULL"));
}

static void test_survived_refusal_explains_nothing(void **state)
{
    const int status = fail_check(true);

    (void)state;
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
    assert_null(strstr(output, "node.out_of_memory"));
    assert_non_null(strstr(output, "a.c:7: check failed: p != NULL"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_refusal_is_logged_with_the_check),
                                       cmocka_unit_test(test_survived_refusal_explains_nothing)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
