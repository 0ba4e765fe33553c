/* guard_process - the guard's side of guard.h. It writes to no stream, because that could block. */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/command/reserve/descendants.h"
#include "client/command/reserve/guard_parts.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/program.h"

struct guard {
    int socket; /* -1: the client has died */
    struct guard_shared *shared;
    struct hold_timer timer;
    pid_t client;
    pid_t client_group;
    pid_t command; /* 0: it has ended with `status` */
    int status;
    bool suspended_client; /* at some time */
    enum guard_news reported;
};

void hold_guard_set_alarm(int alarm, int64_t at_ms)
{
    /* The added nanosecond keeps a time of zero from disarming the timer. */
    const struct itimerspec when = {
        .it_value = {.tv_sec = at_ms / 1000, .tv_nsec = at_ms % 1000 * 1000000 + 1}};

    FLY_CHECK(timerfd_settime(alarm, TFD_TIMER_ABSTIME, &when, NULL) == 0);
}

static _Noreturn void become_command(char *variables, char *const *program, const sigset_t *mask,
                                     pid_t guard)
{
    static const int changed[] = {SIGINT, SIGTERM, SIGPIPE, SIGXFSZ}; /* by flyrpc's start */
    const struct sigaction standard = {.sa_handler = SIG_DFL};

    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != guard) {
        _exit(GUARD_CANNOT_RUN);
    }
    for (char *at = variables; at[0] != '\0'; at += strlen(at) + 1) {
        FLY_CHECK(putenv(at) == 0);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(changed); i++) {
        (void)sigaction(changed[i], &standard, NULL);
    }
    (void)sigprocmask(SIG_SETMASK, mask, NULL);
    (void)execvp(program[0], program);
    const int error = errno;
    fly_program_say("cannot run %.200s: %s", program[0], strerror(error));
    _exit(error == ENOENT ? GUARD_NOT_FOUND : GUARD_CANNOT_RUN);
}

static void start_command(struct guard *guard, char *const *program, const sigset_t *mask)
{
    static const int typed[] = {SIGINT, SIGQUIT};
    const pid_t self = getpid();
    sigset_t pending;

    guard->command = fork();
    if (guard->command == 0) {
        become_command(guard->shared->variables, program, mask, self);
    }
    if (guard->command < 0) {
        fly_program_say("cannot run %.200s: %s", program[0], strerror(errno));
        guard->command = 0;
        guard->status = W_EXITCODE(GUARD_CANNOT_RUN, 0);
        hold_timer_stop(&guard->timer, HOLD_EXITED, fly_clock_boot_ms());
        return;
    }
    /* Signals for the job must not reach the guard. A mere group of its own would keep the kernel
     * from seeing that the job's group is orphaned. */
    (void)setsid();
    (void)sigpending(&pending);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(typed); i++) {
        if (sigismember(&pending, typed[i]) == 1) { /* typed before the command existed */
            (void)kill(guard->command, typed[i]);
        }
    }
}

static void report(struct guard *guard, enum guard_news news, pid_t process)
{
    const struct guard_report message = {
        .news = news, .cause = guard->timer.cause, .process = process, .status = guard->status};

    if (news > guard->reported && guard->socket >= 0) {
        (void)send(guard->socket, &message, sizeof message, MSG_NOSIGNAL | MSG_DONTWAIT);
        guard->reported = news;
    }
}

static void signal_client(const struct guard *guard, int number)
{
    if (getppid() == guard->client) {
        (void)kill(guard->client, number);
    }
}

static void signal_command(const struct guard *guard, int number)
{
    const bool of_job = number == SIGCONT || number == SIGTSTP;

    if (guard->command != 0) {
        (void)kill(of_job && getpgid(guard->command) == guard->command ? -guard->command
                                                                       : guard->command,
                   number);
    }
}

/* The shell sees only the client, so the client has to follow the command. */
static void follow_command(struct guard *guard, int status)
{
    if (WIFSTOPPED(status)) {
        /* Within the job, SIGSTOP comes from a debugger, or has reached the client too. */
        if (WSTOPSIG(status) != SIGSTOP || getpgid(guard->command) != guard->client_group) {
            guard->suspended_client = true;
            atomic_store(&guard->shared->suspends, true);
            signal_client(guard, SIGTSTP);
        }
        return;
    }
    if (guard->suspended_client) {
        atomic_store(&guard->shared->suspends, false);
        signal_client(guard, SIGCONT);
    }
    if (!WIFCONTINUED(status)) {
        guard->command = 0;
        guard->status = status;
        hold_timer_stop(&guard->timer, HOLD_EXITED, fly_clock_boot_ms());
    }
}

/* Returns whether any process is left. */
static bool reap(struct guard *guard)
{
    for (;;) {
        int status = 0;
        const pid_t pid = waitpid(-1, &status, WNOHANG | WUNTRACED | WCONTINUED);
        if (pid <= 0) {
            return pid == 0;
        }
        if (pid == guard->command) {
            follow_command(guard, status);
        }
    }
}

static void take_orders(struct guard *guard)
{
    while (guard->socket >= 0) {
        struct guard_order order;
        const ssize_t size = recv(guard->socket, &order, sizeof order, MSG_DONTWAIT);
        if (size < 0 && (errno == EAGAIN || errno == EINTR)) {
            return;
        }
        if (size != (ssize_t)sizeof order) {
            guard->socket = -1;
            hold_timer_stop(&guard->timer, HOLD_ABANDONED, fly_clock_boot_ms());
        } else if (order.kind == ORDER_RENEWED) {
            hold_timer_renewed(&guard->timer, &order.grant);
        } else if (order.kind == ORDER_STOP) {
            hold_timer_stop(&guard->timer, order.cause, fly_clock_boot_ms());
        } else if (order.kind == ORDER_SIGNAL) {
            signal_command(guard, order.signal);
        }
    }
}

/* Returns when to act again. */
static int64_t act(struct guard *guard)
{
    int64_t next_ms = 0;
    pid_t refused = 0;
    const enum hold_action action = hold_timer_step(&guard->timer, fly_clock_boot_ms(), &next_ms);

    if (action == HOLD_TERMINATE) {
        (void)descendants_signal(SIGTERM, NULL);
        (void)descendants_signal(SIGCONT, NULL); /* a suspended process could not clean up */
    } else if (action == HOLD_KILL) {
        (void)descendants_signal(SIGKILL, &refused);
    }
    if (action != HOLD_WAIT) {
        report(guard, GUARD_STOPPING, 0);
    }
    if (refused != 0) {
        report(guard, GUARD_STUCK, refused);
    }
    return next_ms;
}

_Noreturn void hold_guard_process_run(int socket, struct guard_shared *shared, char *const *program,
                                      const sigset_t *mask)
{
    const struct sigaction standard = {.sa_handler = SIG_DFL};
    struct guard guard = {
        .socket = socket, .shared = shared, .client = getppid(), .client_group = getpgrp()};
    struct guard_order order;
    sigset_t children;
    int64_t next_ms = 0;

    (void)prctl(PR_SET_NAME, "flyguard");
    (void)sigaction(SIGCHLD, &standard, NULL);
    (void)sigemptyset(&children);
    (void)sigaddset(&children, SIGCHLD);
    const int signals = signalfd(-1, &children, SFD_CLOEXEC | SFD_NONBLOCK);
    const int alarm = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
    FLY_CHECK(signals >= 0 && alarm >= 0 && descendants_adopt());
    do {
        if (recv(socket, &order, sizeof order, 0) != (ssize_t)sizeof order) {
            _exit(0);
        }
    } while (order.kind != ORDER_START);
    hold_timer_init(&guard.timer, &order.grant);
    /* The client may have been suspended since its renewal. */
    if (hold_timer_step(&guard.timer, fly_clock_boot_ms(), &next_ms) == HOLD_WAIT) {
        start_command(&guard, program, mask);
    }
    while (reap(&guard)) {
        struct signalfd_siginfo unused;
        take_orders(&guard);
        hold_guard_set_alarm(alarm, act(&guard));
        struct pollfd fds[] = {{.fd = guard.socket, .events = POLLIN},
                               {.fd = signals, .events = POLLIN},
                               {.fd = alarm, .events = POLLIN}};
        (void)poll(fds, FLY_ARRAY_COUNT(fds), -1);
        (void)!read(signals, &unused, sizeof unused);
    }
    report(&guard, GUARD_FINISHED, 0);
    /* Closing a socket with unread orders would put an error ahead of the last report. */
    (void)shutdown(socket, SHUT_RD);
    while (recv(socket, &order, sizeof order, MSG_DONTWAIT) > 0) {
    }
    _exit(0);
}
