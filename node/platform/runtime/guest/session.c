#include "node/platform/runtime/guest/session.h"

#include <dirent.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/guest/stop.h"
#include "node/platform/runtime/guest/told.h"

enum {
    EXIT_NOT_RUN = 126,
    EXIT_NOT_FOUND = 127,
    EXIT_HUNG_UP = 129,
    TICK_NS = 100000000,
    PATIENCE_TICKS = 20, /* for a program that was hung up */
    LOOK_FIRST_MS = 25,
    LOOK_LAST_MS = 12800,
};

/* The pause until the next look for suspended processes; -1: none follows. */
static int look_ms = -1;

/* flyinit leads the terminal's session: the program is its foreground. */
void session_detach(void)
{
    if (isatty(STDIN_FILENO) == 1) {
        (void)setpgid(0, 0);
        (void)tcsetpgrp(STDIN_FILENO, getpid());
    } else {
        (void)setsid();
    }
}

static _Noreturn void become(char **argv, const struct user *user, const sigset_t *before)
{
    session_detach();
    (void)sigprocmask(SIG_SETMASK, before, NULL);
    if (user == NULL || user_become(user)) {
        (void)execvp(argv[0], argv);
    }
    int reason = errno;
    (void)fprintf(stderr, "%s: %s\n", argv[0], strerror(reason));
    _exit(reason == ENOENT ? EXIT_NOT_FOUND : EXIT_NOT_RUN);
}

static void kill_children(void)
{
    DIR *all = opendir("/proc");
    const struct dirent *entry = NULL;

    while (all != NULL && (entry = readdir(all)) != NULL) {
        const pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        if (stop_parent_of(pid) == getpid()) {
            (void)kill(pid, SIGKILL);
        }
    }
    if (all != NULL) {
        (void)closedir(all);
    }
}

/* Whoever loses its parent becomes our child, so in the end there is none left. */
static _Noreturn void hang_up(pid_t program)
{
    const struct timespec tick = {.tv_nsec = TICK_NS};
    sigset_t child;
    pid_t pid = 0;
    int ticks = kill(program, 0) == 0 ? 0 : PATIENCE_TICKS;

    (void)sigemptyset(&child);
    (void)sigaddset(&child, SIGCHLD);
    (void)kill(-program, SIGHUP);
    (void)kill(-program, SIGCONT);
    for (;;) {
        while ((pid = waitpid(-1, NULL, WNOHANG)) > 0) {
            ticks = pid == program ? PATIENCE_TICKS : ticks;
        }
        if (pid < 0) {
            _exit(EXIT_HUNG_UP);
        }
        if (ticks >= PATIENCE_TICKS) {
            kill_children();
        }
        ticks += sigtimedwait(&child, NULL, &tick) < 0 ? 1 : 0;
    }
}

/* It may have ended because whoever read its output has gone. */
static _Noreturn void leave(pid_t program, int status)
{
    struct session_order order = {.signal = 1};

    told_say(status);
    while (order.signal != 0 || order.rows != 0) {
        if (recv(TOLD_FD, &order, sizeof order, 0) <= 0) {
            hang_up(program);
        }
    }
    told_end(status);
}

/* No shell stands above the program to continue it after Ctrl-Z. Editors catch that key's signal,
 * restore the terminal, and may then stop themselves with SIGSTOP. */
static bool is_suspended(int status)
{
    return WSTOPSIG(status) == SIGTSTP ||
           (WSTOPSIG(status) == SIGSTOP && isatty(STDIN_FILENO) == 1);
}

/* A child that restores the terminal first may stop after the program has been continued. Only its
 * parent hears of that, so we look for a while. A process that runs gets no signal, because an
 * editor would redraw its screen each time. */
static void continue_latecomers(pid_t program)
{
    DIR *all = opendir("/proc");
    const struct dirent *entry = NULL;

    while (all != NULL && (entry = readdir(all)) != NULL) {
        const pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        if (pid > 0 && getpgid(pid) == program && stop_is_suspended(pid)) {
            (void)kill(pid, SIGCONT);
        }
    }
    if (all != NULL) {
        (void)closedir(all);
    }
    look_ms = look_ms < LOOK_LAST_MS ? 2 * look_ms : -1;
}

/* After a stop signal, the shell may exit before the command that it started. */
static void reap(struct stop *stop)
{
    static int ended = -1; /* the program's status */
    int status = 0;
    pid_t pid;

    while ((pid = waitpid(-1, &status, WNOHANG | WUNTRACED)) > 0) {
        if (pid == stop->program && !WIFSTOPPED(status)) {
            ended = status;
        } else if (pid == stop->program && is_suspended(status)) {
            (void)kill(-pid, SIGCONT);
            look_ms = LOOK_FIRST_MS;
        }
    }
    if (ended != -1 && !stop_continue(stop)) {
        leave(stop->program, ended);
    }
}

/* False: the other end is closed. */
static bool obey(struct stop *stop)
{
    struct session_order order;
    ssize_t size = recv(TOLD_FD, &order, sizeof order, MSG_DONTWAIT);

    if (size == (ssize_t)sizeof order && order.signal < 0) {
        stop->signal = -order.signal;
        stop_ask(stop);
    } else if (size == (ssize_t)sizeof order && order.signal != 0) {
        (void)kill(-stop->program, order.signal);
    } else if (size == (ssize_t)sizeof order) {
        const struct winsize window = {.ws_row = order.rows, .ws_col = order.columns};
        (void)ioctl(STDIN_FILENO, TIOCSWINSZ, &window);
    }
    return size > 0 || (size < 0 && errno == EAGAIN);
}

void session_run(char **argv, const struct user *user)
{
    struct signalfd_siginfo signal;
    sigset_t all;
    sigset_t before;

    (void)prctl(PR_SET_CHILD_SUBREAPER, 1);
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, &before);
    struct pollfd heard[] = {{.fd = TOLD_FD, .events = POLLIN},
                             {.fd = signalfd(-1, &all, SFD_CLOEXEC), .events = POLLIN}};
    pid_t program = fork();
    if (program < 0 || heard[1].fd < 0) {
        told_refuse(errno);
    }
    if (program == 0) {
        become(argv, user, &before);
    }
    struct stop stop = {.program = program, .rule = STOP_PARENTS_FIRST};
    for (;;) {
        const int limit_ms = stop_signal_orphans(&stop);
        if (poll(heard, 2, limit_ms >= 0 ? limit_ms : look_ms) == 0 && look_ms >= 0) {
            continue_latecomers(program);
        }
        if (heard[0].revents != 0 && !obey(&stop)) {
            hang_up(program);
        }
        if (heard[1].revents == 0 || read(heard[1].fd, &signal, sizeof signal) < 0) {
            continue;
        }
        if (signal.ssi_signo == SIGCHLD) {
            reap(&stop);
        } else if (signal.ssi_signo == SIGHUP || signal.ssi_signo == SIGTERM) {
            hang_up(program);
        }
    }
}
