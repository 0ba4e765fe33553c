#include "client/command/reserve/guard.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include "client/command/reserve/descendants.h"
#include "client/command/reserve/guard_parts.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/program.h"

enum { SWEEP_AGAIN_MS = 100 };

/* The client ignores the last two. They stop the command, and the client then follows it. */
static const int taken[] = {SIGHUP,  SIGINT,   SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2,
                            SIGALRM, SIGWINCH, SIGCONT, SIGTSTP, SIGTTIN, SIGTTOU};

/* Static, because signal handlers use it. */
static struct {
    pid_t pid;
    int socket;
    int alarm;
    struct guard_shared *shared;
    size_t variables_size;
    const char *suspension_note;
    atomic_bool is_shielded;
    atomic_bool was_cancelled;
    _Atomic int64_t echo_until_ms;
    void (*interrupt[2])(int); /* the program's handlers of SIGINT and SIGTERM */
    struct sigaction before[FLY_ARRAY_COUNT(taken)];
    int terminal; /* -1: the command did not start in the foreground of one */
    struct termios modes;
} guard;

static bool interrupts(int number)
{
    return number == SIGINT || number == SIGTERM;
}

/* Before and after the command. `timeout` sends its one signal to the client and to the group. */
static void on_interrupt(int number)
{
    static const char note[] = "flyrpc: giving the machine back first; a second signal gives up\n";
    const int saved = errno;
    const int64_t now_ms = fly_clock_boot_ms();
    const bool is_echo = now_ms < atomic_load(&guard.echo_until_ms);

    atomic_store(&guard.was_cancelled, true);
    if (is_echo) {
        return;
    }
    atomic_store(&guard.echo_until_ms, now_ms + RELAY_ECHO_MS);
    if (atomic_exchange(&guard.is_shielded, false)) {
        (void)!write(STDERR_FILENO, note, sizeof note - 1);
    } else if (guard.interrupt[number == SIGTERM] != SIG_DFL) {
        guard.interrupt[number == SIGTERM](number);
    } else {
        (void)sigaction(number, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
        (void)raise(number);
    }
    errno = saved;
}

static void take_interrupts(void)
{
    static const int numbers[] = {SIGINT, SIGTERM};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(numbers); i++) {
        struct sigaction before;
        (void)sigaction(numbers[i], NULL, &before);
        guard.interrupt[i] = before.sa_handler;
        const bool ignores = before.sa_handler == SIG_IGN || fly_program_was_ignored(numbers[i]);
        (void)sigaction(numbers[i],
                        &(struct sigaction){.sa_handler = ignores ? SIG_IGN : on_interrupt}, NULL);
    }
}

enum fly_status hold_guard_create(char *const *program, struct fly_error *error)
{
    int ends[2];
    sigset_t all;
    sigset_t mask;

    if (!descendants_adopt()) {
        return fly_error_set(
            error, FLY_FAILED_PRECONDITION,
            "/proc does not show this process, so the command could not be stopped");
    }
    guard.shared =
        mmap(NULL, sizeof *guard.shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    guard.alarm = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
    if (guard.shared == MAP_FAILED || guard.alarm < 0 ||
        socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
        return fly_error_set(error, FLY_RESOURCE_EXHAUSTED, "cannot prepare the command: %s",
                             strerror(errno));
    }
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_SETMASK, &all, &mask);
    take_interrupts();
    guard.pid = fork();
    if (guard.pid == 0) {
        (void)close(ends[0]);
        (void)close(guard.alarm);
        hold_guard_process_run(ends[1], guard.shared, program, &mask);
    }
    const int fork_error = errno;
    (void)sigprocmask(SIG_SETMASK, &mask, NULL);
    (void)close(ends[1]);
    guard.socket = ends[0];
    return guard.pid > 0 ? FLY_OK
                         : fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                                         "cannot start a process: %s", strerror(fork_error));
}

void hold_guard_set_variable(const char *name, const char *value)
{
    const size_t room = GUARD_VARIABLES_SIZE - 1 - guard.variables_size;
    const int size =
        snprintf(guard.shared->variables + guard.variables_size, room, "%s=%s", name, value);

    FLY_CHECK(size > 0 && (size_t)size < room);
    guard.variables_size += (size_t)size + 1;
}

/* Async-signal-safe. If the guard has died, hold_guard_wait finds that out. */
static void send_order(const struct guard_order *order)
{
    while (send(guard.socket, order, sizeof *order, MSG_NOSIGNAL) < 0 && errno == EINTR) {
    }
}

static void suspend(void)
{
    const struct sigaction standard = {.sa_handler = SIG_DFL};
    struct sigaction ours;

    (void)!write(STDERR_FILENO, guard.suspension_note, strlen(guard.suspension_note));
    (void)sigaction(SIGTSTP, &standard, &ours);
    (void)raise(SIGTSTP);
    (void)sigaction(SIGTSTP, &ours, NULL);
}

static void on_signal(int number, siginfo_t *info, void *context)
{
    const int saved = errno;
    const bool from_guard = info->si_code == SI_USER && info->si_pid == guard.pid;

    (void)context;
    if (number == SIGTSTP && atomic_exchange(&guard.shared->suspends, false)) {
        suspend();
    } else if (!from_guard) {
        send_order(&(struct guard_order){.kind = ORDER_SIGNAL,
                                         .signal = {.number = number, .sender = info->si_pid}});
    }
    if (interrupts(number) || number == SIGHUP) {
        atomic_store(&guard.was_cancelled, true);
    }
    errno = saved;
}

void hold_guard_start(const struct hold_grant *grant, const char *suspension_note)
{
    const struct sigaction pass = {.sa_sigaction = on_signal,
                                   .sa_flags = SA_SIGINFO | SA_RESTART | SA_NODEFER};
    const struct sigaction ignore = {.sa_handler = SIG_IGN};

    guard.suspension_note = suspension_note;
    guard.terminal = open("/dev/tty", O_RDWR | O_CLOEXEC | O_NONBLOCK);
    if (guard.terminal >= 0 &&
        (tcgetpgrp(guard.terminal) != getpgrp() || tcgetattr(guard.terminal, &guard.modes) != 0)) {
        (void)close(guard.terminal);
        guard.terminal = -1;
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(taken); i++) {
        (void)sigaction(taken[i], NULL, &guard.before[i]);
        if (guard.before[i].sa_handler != SIG_IGN) { /* as under nohup */
            (void)sigaction(taken[i], taken[i] == SIGTTIN || taken[i] == SIGTTOU ? &ignore : &pass,
                            NULL);
        }
    }
    send_order(&(struct guard_order){.kind = ORDER_START, .grant = *grant});
}

void hold_guard_shield(void)
{
    atomic_store(&guard.is_shielded, true);
}

bool hold_guard_was_cancelled(void)
{
    return atomic_load(&guard.was_cancelled);
}

void hold_guard_renewed(const struct hold_grant *grant)
{
    send_order(&(struct guard_order){.kind = ORDER_RENEWED, .grant = *grant});
}

void hold_guard_stop(enum hold_cause cause)
{
    send_order(&(struct guard_order){.kind = ORDER_STOP, .cause = cause});
}

int hold_guard_fd(void)
{
    return guard.socket;
}

/* A shell or an editor that was killed has left the terminal to a dead group, or in raw mode. */
static void restore_terminal(const struct guard_report *last)
{
    const pid_t foreground = tcgetpgrp(guard.terminal);

    if (foreground > 0 && kill(-foreground, 0) != 0 && errno == ESRCH) {
        (void)tcsetpgrp(guard.terminal, getpgrp());
    }
    if (last->cause != HOLD_EXITED && tcgetpgrp(guard.terminal) == getpgrp()) {
        (void)tcsetattr(guard.terminal, TCSANOW, &guard.modes);
    }
    (void)close(guard.terminal);
}

/* The client has inherited the processes of its dead guard. */
static struct guard_report sweep(void)
{
    while (descendants_signal(SIGKILL, NULL) > 0) {
        (void)poll(NULL, 0, SWEEP_AGAIN_MS);
    }
    return (struct guard_report){.news = GUARD_FINISHED, .cause = HOLD_ABANDONED};
}

struct guard_report hold_guard_wait(int64_t until_ms)
{
    struct pollfd fds[] = {{.fd = guard.socket, .events = POLLIN},
                           {.fd = guard.alarm, .events = POLLIN}};
    struct guard_report report = {.news = GUARD_NOTHING};

    hold_guard_set_alarm(guard.alarm, until_ms);
    if (poll(fds, FLY_ARRAY_COUNT(fds), -1) <= 0 || fds[0].revents == 0) {
        return report;
    }
    const bool has_died = recv(guard.socket, &report, sizeof report, 0) != (ssize_t)sizeof report;
    if (!has_died && report.news != GUARD_FINISHED) {
        return report;
    }
    while (waitpid(guard.pid, NULL, 0) < 0 && errno == EINTR) {
    }
    report = has_died ? sweep() : report;
    if (guard.terminal >= 0) {
        restore_terminal(&report);
    }
    hold_guard_shield();
    /* The other signals must not prevent the release. A hangup often comes twice. */
    for (size_t i = 0; i < FLY_ARRAY_COUNT(taken); i++) {
        if (interrupts(taken[i]) || taken[i] == SIGTSTP) {
            (void)sigaction(taken[i], &guard.before[i], NULL);
        }
    }
    return report;
}
