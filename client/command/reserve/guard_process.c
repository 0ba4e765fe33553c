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
#include "client/command/reserve/guard_witness.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/program.h"

enum {
    REMINDER_MS = 1000, /* before SIGKILL */
    TWIN_DELAY_MS = 50, /* spares short commands the fork */
    WORDS_SIZE = 4096,
};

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
    int signals; /* a signalfd */
    struct witness witness;
    struct witness twin;
    int64_t twin_ms; /* when to start it */
    struct relay relay;
    bool passed_suspension; /* so the next SIGCONT must follow it */
    int cancellation;       /* the last SIGHUP, SIGINT or SIGTERM for the job's group */
    int64_t cancelled_ms;
    int match; /* the last of these for the twin */
    int64_t matched_ms;
    char words[WORDS_SIZE]; /* of the command */
    struct descendants_reached spared;
    int64_t reminder_ms; /* when the spared processes get SIGTERM after all */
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
    static const int changed[] = {SIGINT, SIGTERM, SIGPIPE, SIGXFSZ, SIGCHLD}; /* by us */

    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != guard) {
        _exit(GUARD_CANNOT_RUN);
    }
    for (char *at = variables; at[0] != '\0'; at += strlen(at) + 1) {
        FLY_CHECK(putenv(at) == 0);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(changed); i++) {
        const struct sigaction original = {
            .sa_handler = fly_program_was_ignored(changed[i]) ? SIG_IGN : SIG_DFL};
        (void)sigaction(changed[i], &original, NULL);
    }
    (void)sigprocmask(SIG_SETMASK, mask, NULL);
    (void)execvp(program[0], program);
    const int error = errno;
    fly_program_say("cannot run %.200s: %s", program[0], strerror(error));
    _exit(error == ENOENT ? GUARD_NOT_FOUND : GUARD_CANNOT_RUN);
}

static void start_command(struct guard *guard, char *const *program, const sigset_t *mask)
{
    const pid_t self = getpid();
    struct relay_signal early;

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
    for (size_t i = 0, size = 0; program[i] != NULL; i++) {
        fly_text_append(guard->words, sizeof guard->words, &size, "%s ", program[i]);
    }
    descendants_rename_self("flyguard");
    /* After the command, so that the witness sees no signal that the command has missed. A sender
     * that waits for each process in turn then also comes to the command first. */
    witness_start(&guard->witness, 0);
    /* Signals for the job must not reach the guard. A mere group of its own would keep the kernel
     * from seeing that the job's group is orphaned. */
    (void)setsid();
    while (witness_read_signal(guard->signals, &early)) { /* these came to it as a member */
    }
    guard->twin_ms = fly_clock_boot_ms() + TWIN_DELAY_MS;
}

static void start_twin_when_due(struct guard *guard)
{
    if (fly_clock_boot_ms() >= guard->twin_ms) {
        guard->twin_ms = INT64_MAX;
        if (guard->timer.cause == HOLD_RUNNING) {
            witness_start(&guard->twin, guard->command);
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

static void pass_signal(struct guard *guard, int number, enum relay_reach reach)
{
    const pid_t group = getpgid(guard->command);
    const bool has_it =
        reach == RELAY_EACH || (reach == RELAY_GROUP && group == guard->client_group);
    const bool of_job = reach == RELAY_GROUP || number == SIGCONT || number == SIGTSTP;

    if (has_it && !(number == SIGCONT && guard->passed_suspension)) {
        return;
    }
    if (number == SIGCONT || number == SIGTSTP) {
        guard->passed_suspension = number == SIGTSTP;
    }
    (void)kill(of_job && group == guard->command ? -group : guard->command, number);
}

static bool cancels(int number)
{
    return number == SIGHUP || number == SIGINT || number == SIGTERM;
}

static void note_match(struct guard *guard, int number)
{
    if (cancels(number)) {
        guard->match = number;
        guard->matched_ms = fly_clock_boot_ms();
    }
}

static void take_sightings(struct guard *guard)
{
    struct relay_signal signal;

    while (witness_read_signal(guard->signals, &signal)) {
        relay_seen(&guard->relay, RELAY_GUARD, signal, fly_clock_boot_ms());
    }
    while (witness_next(&guard->twin, &signal)) {
        relay_seen(&guard->relay, RELAY_TWIN, signal, fly_clock_boot_ms());
        note_match(guard, signal.number);
    }
    while (witness_next(&guard->witness, &signal)) {
        relay_seen(&guard->relay, RELAY_WITNESS, signal, fly_clock_boot_ms());
        if (cancels(signal.number)) {
            guard->cancellation = signal.number;
            guard->cancelled_ms = fly_clock_boot_ms();
        }
    }
}

/* Returns when to call it again. */
static int64_t relay_signals(struct guard *guard)
{
    while (guard->command != 0 && relay_due_ms(&guard->relay) != INT64_MAX) {
        const int64_t now_ms = fly_clock_boot_ms();
        const int64_t witness_ms =
            witness_ask(&guard->witness, relay_due_ms(&guard->relay), now_ms);
        const int64_t twin_ms = witness_ask(&guard->twin, relay_due_ms(&guard->relay), now_ms);
        const int64_t next_ms = witness_ms > twin_ms ? witness_ms : twin_ms;
        int number = 0;
        if (next_ms > now_ms) {
            return next_ms;
        }
        const enum relay_reach reach = relay_take(&guard->relay, &number);
        pass_signal(guard, number, reach);
    }
    return INT64_MAX;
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
        witness_dismiss(&guard->witness);
        witness_dismiss(&guard->twin);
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
        } else if (WIFEXITED(status) || WIFSIGNALED(status)) {
            witness_reaped(&guard->witness, pid);
            witness_reaped(&guard->twin, pid);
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
            relay_add(&guard->relay, order.signal, fly_clock_boot_ms());
        }
    }
}

/* A second signal would end the clean-up of a cancelled job. A command that has outlived SIGINT or
 * SIGHUP may have gone back to work, however, and so may the children of one that has not. */
static void terminate(struct guard *guard, int64_t now_ms)
{
    const int64_t recent_ms = now_ms - HOLD_GRACE_MAX_S * 1000LL;
    const int64_t half_ms = (guard->timer.kill_ms - now_ms) / 2;

    /* The twin can end with the command before the sender comes to it. The client's own signal is
     * then still waiting. */
    if (guard->command == 0 && WIFSIGNALED(guard->status) &&
        relay_due_ms(&guard->relay) != INT64_MAX) {
        note_match(guard, WTERMSIG(guard->status));
    }
    if (guard->cancellation != 0 && guard->cancelled_ms > recent_ms &&
        (guard->command == 0 || guard->cancellation == SIGTERM)) {
        guard->spared = (struct descendants_reached){.signal = guard->cancellation,
                                                     .group = guard->client_group};
    } else if (guard->matched_ms > recent_ms && guard->command == 0) {
        /* The pattern is unknown, so this is a guess, which the reminder makes safe. */
        guard->spared = (struct descendants_reached){.signal = guard->match, .words = guard->words};
    }
    descendants_terminate(DESCENDANTS_OTHERS, &guard->spared);
    (void)descendants_signal(SIGCONT, NULL); /* a suspended process could not clean up */
    if (guard->spared.signal != 0 &&
        (guard->spared.signal != SIGTERM || guard->spared.words != NULL)) {
        guard->reminder_ms = guard->timer.kill_ms - (half_ms < REMINDER_MS ? half_ms : REMINDER_MS);
    }
}

static void kill_witness(const struct witness *witness)
{
    if (witness->pid > 0) {
        (void)kill(witness->pid, SIGKILL);
    }
}

/* Returns when to act again. */
static int64_t act(struct guard *guard)
{
    int64_t next_ms = 0;
    pid_t refused = 0;
    const int64_t now_ms = fly_clock_boot_ms();
    const enum hold_action action = hold_timer_step(&guard->timer, now_ms, &next_ms);

    /* On a busy computer the witnesses can outlast the wait, but they are not the job's. */
    if (action != HOLD_WAIT && descendants_only_children(guard->witness.pid, guard->twin.pid)) {
        kill_witness(&guard->witness);
        kill_witness(&guard->twin);
        return next_ms;
    }
    if (now_ms >= guard->reminder_ms) {
        guard->reminder_ms = INT64_MAX;
        descendants_terminate(DESCENDANTS_HANDLING, &guard->spared);
    }
    if (action == HOLD_TERMINATE) {
        terminate(guard, now_ms);
    } else if (action == HOLD_KILL) {
        (void)descendants_signal(SIGKILL, &refused);
    }
    if (action != HOLD_WAIT) {
        report(guard, GUARD_STOPPING, 0);
    }
    if (refused != 0) {
        report(guard, GUARD_STUCK, refused);
    }
    return guard->reminder_ms < next_ms ? guard->reminder_ms : next_ms;
}

_Noreturn void hold_guard_process_run(int socket, struct guard_shared *shared, char *const *program,
                                      const sigset_t *mask)
{
    const struct sigaction standard = {.sa_handler = SIG_DFL};
    struct guard guard = {.socket = socket,
                          .shared = shared,
                          .client = getppid(),
                          .client_group = getpgrp(),
                          .witness = {.socket = -1},
                          .twin = {.socket = -1},
                          .twin_ms = INT64_MAX,
                          .reminder_ms = INT64_MAX};
    struct guard_order order;
    sigset_t all;
    int64_t next_ms = 0;

    (void)prctl(PR_SET_NAME, "flyguard");
    (void)sigaction(SIGCHLD, &standard, NULL);
    (void)sigfillset(&all);
    guard.signals = signalfd(-1, &all, SFD_CLOEXEC | SFD_NONBLOCK);
    const int alarm = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
    FLY_CHECK(guard.signals >= 0 && alarm >= 0 && descendants_adopt());
    do {
        if (recv(socket, &order, sizeof order, 0) != (ssize_t)sizeof order) {
            _exit(0);
        }
        if (order.kind == ORDER_SIGNAL) {
            relay_add(&guard.relay, order.signal, fly_clock_boot_ms());
        }
    } while (order.kind != ORDER_START);
    hold_timer_init(&guard.timer, &order.grant);
    /* The client may have been suspended since its renewal. */
    if (hold_timer_step(&guard.timer, fly_clock_boot_ms(), &next_ms) == HOLD_WAIT) {
        start_command(&guard, program, mask);
    }
    while (reap(&guard)) {
        take_orders(&guard);
        start_twin_when_due(&guard);
        const int64_t relay_ms = relay_signals(&guard);
        next_ms = act(&guard);
        next_ms = guard.twin_ms < next_ms ? guard.twin_ms : next_ms;
        hold_guard_set_alarm(alarm, relay_ms < next_ms ? relay_ms : next_ms);
        struct pollfd fds[] = {{.fd = guard.socket, .events = POLLIN},
                               {.fd = guard.signals, .events = POLLIN},
                               {.fd = guard.witness.socket, .events = POLLIN},
                               {.fd = guard.twin.socket, .events = POLLIN},
                               {.fd = alarm, .events = POLLIN}};
        (void)poll(fds, FLY_ARRAY_COUNT(fds), -1);
        take_sightings(&guard);
    }
    report(&guard, GUARD_FINISHED, 0);
    /* Closing a socket with unread orders would put an error ahead of the last report. */
    (void)shutdown(socket, SHUT_RD);
    while (recv(socket, &order, sizeof order, MSG_DONTWAIT) > 0) {
    }
    _exit(0);
}
