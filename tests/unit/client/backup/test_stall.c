/* A child that only waits is ended, and a child that works is left alone. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "client/backup/stall.h"

enum { STEP_MS = 10, IDLE_MS = 100, RESETS = 5 };

static pid_t start(void (*on_interrupt)(int), bool works)
{
    const struct sigaction action = {.sa_handler = on_interrupt};
    struct sigaction before;

    assert_int_equal(sigaction(SIGINT, &action, &before), 0);
    const pid_t child = fork();
    if (child == 0) {
        for (;;) {
            (void)(works ? getppid() : pause());
        }
    }
    assert_int_equal(sigaction(SIGINT, &before, NULL), 0);
    assert_true(child > 0);
    return child;
}

static int ending_signal(pid_t child)
{
    int status = 0;

    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status));
    return WTERMSIG(status);
}

static bool is_long_idle(void *user, int64_t idle_ms)
{
    (void)user;
    return idle_ms >= IDLE_MS;
}

static void test_idle_child_is_killed_if_it_ignores_the_interrupt(void **state)
{
    struct stall stall = {
        .child = start(SIG_IGN, false), .step_ms = STEP_MS, .is_stalled = is_long_idle};

    (void)state;
    stall_await_exit(&stall);
    assert_true(stall.stalled);
    assert_int_equal(ending_signal(stall.child), SIGKILL);
}

struct work {
    pid_t child;
    int resets;
};

/* Ends the child once its work has reset the idle time several times. */
static bool count_resets(void *user, int64_t idle_ms)
{
    struct work *work = user;

    if (idle_ms == 0 && ++work->resets == RESETS) {
        assert_int_equal(kill(work->child, SIGTERM), 0);
    }
    return idle_ms >= 60000;
}

static void test_working_child_runs_until_it_exits(void **state)
{
    struct work work = {.child = start(SIG_DFL, true)};
    struct stall stall = {
        .child = work.child, .step_ms = STEP_MS, .is_stalled = count_resets, .user = &work};

    (void)state;
    stall_await_exit(&stall);
    assert_false(stall.stalled);
    assert_int_equal(ending_signal(work.child), SIGTERM);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_idle_child_is_killed_if_it_ignores_the_interrupt),
        cmocka_unit_test(test_working_child_runs_until_it_exits)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
