/* What a command can reach from inside an edge's sandbox. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <fcntl.h>
#include <linux/landlock.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/lib/scratch.h"
#include "client/worker/sandbox.h"
#include "proto/base/check.h"
#include "proto/base/host_features.h"
#include "proto/model/edge_worker.h"
#include "tests/unit/support/skip.h"

enum { OPENED, DENIED, BROKEN };

static int open_in_sandbox(const char *root, const char *path, int flags)
{
    int status = 0;
    const pid_t child = fork();

    assert_true(child >= 0);
    if (child == 0) {
        if (chdir(root) != 0 || !sandbox_enter("own")) {
            _exit(BROKEN);
        }
        _exit(open(path, flags | O_CLOEXEC, 0600) >= 0 ? OPENED : DENIED);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    return WIFEXITED(status) ? WEXITSTATUS(status) : BROKEN;
}

static void test_only_its_directory_and_the_system(void **state)
{
    char root[SCRATCH_PATH_SIZE];
    char environment[64];
    const struct {
        const char *what;
        const char *path;
        int flags;
        int expected;
    } cases[] = {
        {"its own file", "own/new", O_RDWR | O_CREAT, OPENED},
        {"a program", "/bin/sh", O_RDONLY, OPENED},
        {"a file beside its directory", "key", O_RDONLY, DENIED},
        {"that file through a symlink", "own/link", O_RDONLY, DENIED},
        {"a new file beside its directory", "new", O_WRONLY | O_CREAT, DENIED},
        {"the parent's environment", environment, O_RDONLY, DENIED},
    };

    (void)state;
    if (!host_has_landlock()) {
        skip_because("needs a kernel with Landlock");
    }
    (void)snprintf(environment, sizeof environment, "/proc/%d/environ", (int)getpid());
    assert_true(scratch_folder(root));
    const int directory = open(root, O_PATH | O_CLOEXEC);
    assert_int_equal(mkdirat(directory, "own", 0700), 0);
    assert_int_equal(close(openat(directory, "key", O_WRONLY | O_CREAT | O_CLOEXEC, 0600)), 0);
    assert_int_equal(symlinkat("../key", directory, "own/link"), 0);
    (void)close(directory);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        const int got = open_in_sandbox(root, cases[i].path, cases[i].flags);
        if (got != cases[i].expected) {
            fail_msg("%s: got %d, expected %d", cases[i].what, got, cases[i].expected);
        }
    }
    scratch_remove(root);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_only_its_directory_and_the_system)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
