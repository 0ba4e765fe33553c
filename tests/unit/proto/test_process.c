/* What a started program inherits, and what it does not. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "proto/base/process.h"

static char printed[256];

/* Runs the script with its stdout in `printed`. */
static int run(struct fly_process process, const char *script)
{
    const char *const argv[] = {"sh", "-c", script, NULL};
    const int output = memfd_create("output", MFD_CLOEXEC);
    pid_t pid = 0;

    process.argv = argv;
    process.files[STDOUT_FILENO] = FLY_FILE_COPY(output);
    assert_int_equal(fly_process_start(&process, &pid), 0);
    const int code = fly_process_wait(pid);
    const ssize_t size = pread(output, printed, sizeof printed - 1, 0);
    assert_true(size >= 0);
    printed[size] = '\0';
    (void)close(output);
    return code;
}

static void test_exit_codes_and_errors(void **state)
{
    const char *const missing[] = {"flylight-has-no-such-program", NULL};
    const char *const present[] = {"true", NULL};
    pid_t pid = -7;

    (void)state;
    assert_int_equal(run((struct fly_process){0}, "exit 3"), 3);
    assert_int_equal(run((struct fly_process){0}, "kill -KILL $$"), -1);
    assert_int_equal(fly_process_start(&(struct fly_process){.argv = missing}, &pid), ENOENT);
    const struct fly_process closed = {.argv = present, .files = {FLY_FILE_COPY(-1)}};
    assert_int_equal(fly_process_start(&closed, &pid), EBADF);
    assert_int_equal(pid, -7);
    const struct fly_process renamed = {.argv = missing, .program = "/bin/sh", .directory = "/"};
    assert_int_equal(run(renamed, "pwd -P"), 0);
    assert_string_equal(printed, "/\n");
}

static void test_environment(void **state)
{
    char variable[] = "B=own";
    char *const environment[] = {variable, NULL};

    (void)state;
    assert_int_equal(setenv("A", "inherited", 1), 0);
    assert_int_equal(run((struct fly_process){0}, "echo $A"), 0);
    assert_string_equal(printed, "inherited\n");
    assert_int_equal(run((struct fly_process){.environment = environment}, "echo $A$B"), 0);
    assert_string_equal(printed, "own\n");
}

static void test_descriptors(void **state)
{
    static const char script[] = "echo said >&2; head -c 5 <&4; test -e /proc/$$/fd/40";
    const int directory = open("/proc/sys/kernel", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct fly_process process = {.directory_fd = &directory,
                                  .files = {[STDERR_FILENO] = FLY_FILE_COPY(STDOUT_FILENO),
                                            [4] = FLY_FILE_OPEN("ostype", O_RDONLY)}};

    (void)state;
    assert_int_equal(dup2(directory, 40), 40);
    assert_int_equal(run(process, script), 0);
    assert_string_equal(printed, "said\nLinux");
    process.closes_others = true;
    assert_int_equal(run(process, script), 1);
    assert_string_equal(printed, "said\nLinux");
    (void)close(40);
    (void)close(directory);
}

/* Starts a program that waits for its input to end. */
static void expect_leader(enum fly_process_group group, bool of_group, bool of_session)
{
    const char *const argv[] = {"cat", NULL};
    int ends[2];
    pid_t pid = 0;

    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    const struct fly_process cat = {
        .argv = argv, .files = {FLY_FILE_COPY(ends[0])}, .group = group};
    assert_int_equal(fly_process_start(&cat, &pid), 0);
    assert_int_equal(getpgid(pid) == pid, of_group);
    assert_int_equal(getsid(pid) == pid, of_session);
    (void)close(ends[0]);
    (void)close(ends[1]);
    assert_int_equal(fly_process_wait(pid), 0);
}

static void test_groups(void **state)
{
    (void)state;
    expect_leader(FLY_GROUP_INHERITED, false, false);
    expect_leader(FLY_GROUP_OWN, true, false);
    expect_leader(FLY_GROUP_OWN_SESSION, true, true);
}

static bool survives(enum fly_process_signals signals, int number)
{
    const char *const argv[] = {"cat", NULL};
    int ends[2];
    pid_t pid = 0;

    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    const struct fly_process cat = {
        .argv = argv, .files = {FLY_FILE_COPY(ends[0])}, .signals = signals};
    assert_int_equal(fly_process_start(&cat, &pid), 0);
    assert_int_equal(kill(pid, number), 0);
    (void)close(ends[0]);
    (void)close(ends[1]);
    return fly_process_wait(pid) == 0;
}

static void test_signals(void **state)
{
    const struct sigaction ignore = {.sa_handler = SIG_IGN};
    sigset_t blocked;

    (void)state;
    (void)sigemptyset(&blocked);
    (void)sigaddset(&blocked, SIGUSR1);
    assert_int_equal(pthread_sigmask(SIG_BLOCK, &blocked, NULL), 0);
    assert_int_equal(sigaction(SIGUSR2, &ignore, NULL), 0);
    assert_true(survives(FLY_SIGNALS_INHERITED, SIGUSR1));
    assert_false(survives(FLY_SIGNALS_UNBLOCKED, SIGUSR1));
    assert_true(survives(FLY_SIGNALS_UNBLOCKED, SIGUSR2));
    assert_false(survives(FLY_SIGNALS_RESET, SIGUSR1));
    assert_false(survives(FLY_SIGNALS_RESET, SIGUSR2));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_exit_codes_and_errors),
        cmocka_unit_test(test_environment),
        cmocka_unit_test(test_descriptors),
        cmocka_unit_test(test_groups),
        cmocka_unit_test(test_signals),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
