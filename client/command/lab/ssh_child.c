#include "client/command/lab/ssh_child.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/command/lab/ssh_remote.h"
#include "client/command/reserve/guard.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/parent_death.h"
#include "proto/base/program.h"

enum { STOP_MS = 1000, POLL_MAX_MS = 60000, LINGER_STEP_MS = 200 };

static const int passed[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM};

/* Static, because signal handlers use it. */
static struct {
    volatile sig_atomic_t pid; /* 0: it has ended with `status` */
    volatile sig_atomic_t was_signalled;
    int wake[2];
    int status;
} child;

static void on_signal(int number)
{
    const int saved = errno;

    if (number == SIGCHLD) {
        (void)!write(child.wake[1], "", 1);
    } else if (child.pid > 0) {
        child.was_signalled = 1;
        (void)kill(child.pid, number);
    }
    errno = saved;
}

static _Noreturn void become_ssh(const char *const *argv, pid_t parent, const sigset_t *mask)
{
    static const int changed[] = {SIGINT, SIGTERM, SIGPIPE, SIGXFSZ}; /* by flyrpc's start */

    if (!parent_death_signal(parent, SIGTERM)) {
        _exit(GUARD_CANNOT_RUN);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(changed); i++) {
        const bool stays_ignored = changed[i] != SIGTERM && fly_program_was_ignored(changed[i]);
        (void)sigaction(changed[i],
                        &(struct sigaction){.sa_handler = stays_ignored ? SIG_IGN : SIG_DFL}, NULL);
    }
    (void)sigprocmask(SIG_SETMASK, mask, NULL);
    (void)execvp(argv[0], (char *const *)(uintptr_t)argv);
    const int error = errno;
    fly_program_say("cannot run OpenSSH's %s: %s", argv[0], strerror(error));
    _exit(error == ENOENT ? GUARD_NOT_FOUND : GUARD_CANNOT_RUN);
}

int ssh_child_start(const char *const *argv)
{
    const struct sigaction ours = {.sa_handler = on_signal, .sa_flags = SA_RESTART};
    const struct sigaction ignore = {.sa_handler = SIG_IGN}; /* as under nohup */
    const pid_t self = getpid();
    struct sigaction before;
    sigset_t all;
    sigset_t mask;

    if (pipe2(child.wake, O_CLOEXEC | O_NONBLOCK) != 0) {
        return errno;
    }
    (void)sigaction(SIGCHLD, &ours, NULL);
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &mask);
    const pid_t pid = fork();
    if (pid == 0) {
        become_ssh(argv, self, &mask);
    }
    const int error = pid < 0 ? errno : 0;
    child.pid = pid;
    for (size_t i = 0; pid > 0 && i < FLY_ARRAY_COUNT(passed); i++) {
        (void)sigaction(passed[i], NULL, &before);
        const bool ignores = before.sa_handler == SIG_IGN || fly_program_was_ignored(passed[i]);
        (void)sigaction(passed[i], ignores ? &ignore : &ours, NULL);
    }
    (void)pthread_sigmask(SIG_SETMASK, &mask, NULL);
    return error;
}

int ssh_child_fd(void)
{
    return child.wake[0];
}

static bool has_ended(void)
{
    char unused[64];

    (void)!read(child.wake[0], unused, sizeof unused);
    if (child.pid > 0 && waitpid(child.pid, &child.status, WNOHANG | WUNTRACED) > 0) {
        if (!WIFSTOPPED(child.status)) {
            child.pid = 0;
        } else if (WSTOPSIG(child.status) == SIGTSTP) {
            (void)raise(SIGTSTP); /* ssh's ~^Z stops only ssh, and the shell sees only us */
        }
    }
    return child.pid == 0;
}

bool ssh_child_wait(int64_t until_ms)
{
    while (!has_ended()) {
        struct pollfd wake = {.fd = child.wake[0], .events = POLLIN};
        const int64_t left_ms = until_ms - fly_clock_boot_ms();
        if (left_ms <= 0) {
            return false;
        }
        (void)poll(&wake, 1, left_ms < POLL_MAX_MS ? (int)left_ms : POLL_MAX_MS);
    }
    return true;
}

void ssh_child_stop(void)
{
    on_signal(SIGTERM); /* ssh then restores the terminal */
    if (!ssh_child_wait(fly_clock_boot_ms() + STOP_MS)) {
        on_signal(SIGKILL);
        (void)ssh_child_wait(INT64_MAX);
    }
}

int ssh_child_code(void)
{
    return WIFSIGNALED(child.status) ? 128 + WTERMSIG(child.status) : WEXITSTATUS(child.status);
}

/* The machine is released when the guarded command's last process has ended, so we stay until the
 * remote processes have. */
int ssh_child_follow(bool has_terminal)
{
    (void)ssh_child_wait(INT64_MAX);
    const int64_t until_ms = fly_clock_boot_ms() + SSH_REMOTE_END_MS;
    while (child.was_signalled != 0 && !has_terminal && fly_clock_boot_ms() < until_ms) {
        (void)poll(NULL, 0, LINGER_STEP_MS);
    }
    return ssh_child_code();
}
