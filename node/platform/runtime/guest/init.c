/*
 * flyinit - process 1 of a VM: runs one program, passes signals on to it, waits for what it leaves
 * behind, and ends with it.
 *
 *   flyinit [OPTION...] PROGRAM [ARGUMENT...]
 *                                started by flykeeper, with descriptors 3 and 4 (told.h); options.h
 *   flyinit --guard              outside the VM: guard.h
 *   flyinit --exec-in, --copy-files   for an exec session: helper.h
 *
 * As any other process of the VM it stands over one more program there: session.h.
 *
 * The kernel ignores signals to a process 1 that has no handler for them, so a program that runs as
 * one could not be stopped. Linked statically: the VM's libraries may be of another kind.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/guest/guard.h"
#include "node/platform/runtime/guest/helper.h"
#include "node/platform/runtime/guest/options.h"
#include "node/platform/runtime/guest/session.h"
#include "node/platform/runtime/guest/stop.h"
#include "node/platform/runtime/guest/terminal.h"
#include "node/platform/runtime/guest/told.h"
#include "node/platform/runtime/guest/user.h"

enum { EXIT_REFUSED = 127 };

/* Not at all, if the runtime did not hand the descriptor on. */
static void wait_until_let_go(void)
{
    struct pollfd keeper = {.fd = LET_GO_FD};

    (void)poll(&keeper, 1, -1);
    (void)close(LET_GO_FD);
}

/* The VM ends when its keeper does, killed or not. */
static void end_with_keeper(void)
{
    struct pollfd keeper = {.fd = TOLD_FD};

    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (poll(&keeper, 1, 0) > 0 && (keeper.revents & POLLERR) != 0) {
        _exit(EXIT_REFUSED); /* it was gone before that */
    }
}

/* The child tells errno if it cannot become the program; nothing if it can. */
static pid_t start(char **argv, const sigset_t *before)
{
    int failed[2];
    int reason = 0;

    if (pipe2(failed, O_CLOEXEC) != 0) {
        told_refuse(errno);
    }
    pid_t pid = fork();
    if (pid < 0) {
        told_refuse(errno);
    }
    if (pid == 0) {
        session_detach();
        (void)sigprocmask(SIG_SETMASK, before, NULL);
        (void)execvp(argv[0], argv);
        reason = errno;
        _exit(write(failed[1], &reason, sizeof reason) > 0 ? EXIT_REFUSED : EXIT_FAILURE);
    }
    (void)close(failed[1]);
    if (read(failed[0], &reason, sizeof reason) == (ssize_t)sizeof reason) {
        told_refuse(reason);
    }
    (void)close(failed[0]);
    return pid;
}

/* By the user or the image; 0: none. */
static int chosen_stop_signal(void)
{
    const char *text = getenv("FLY_STOP_SIGNAL");

    text = text != NULL ? text : getenv("FLYLIGHT_STOP_SIGNAL");
    const long number = text != NULL ? strtol(text, NULL, 10) : 0;
    return number > 0 && number < NSIG ? (int)number : 0;
}

static struct stop plan_stop(pid_t program)
{
    const int chosen = chosen_stop_signal();
    struct stop stop = {.program = program, .signal = chosen != 0 ? chosen : SIGTERM};

    stop.rule = chosen != 0 ? STOP_MAIN_THEN_GROUP : STOP_GROUP;
    if (getenv("FLY_STOP_MAIN") != NULL) {
        stop.rule = STOP_PARENTS_FIRST;
    }
    return stop;
}

/* Ends with the program. If it was asked to, then with the last of its group: a shell ends at once,
 * and what it started may still have to store something. */
static void reap(pid_t program, struct stop *stop)
{
    static int ended = -1; /* its status */
    int status = 0;
    pid_t pid;

    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        ended = pid == program ? status : ended;
    }
    if (ended != -1 && !stop_continue(stop)) {
        told_say(ended);
        told_end(ended);
    }
}

/* A change of user hides /proc/1/fd, through which programs write to the log. */
static void become(const struct user *user)
{
    if (user != NULL && !user_become(user)) {
        told_refuse(errno);
    }
    (void)prctl(PR_SET_DUMPABLE, 1);
}

/* Some servers exit when their input is a pipe that has ended. The keeper cannot pass /dev/null,
 * because the runtime would change its owner. */
static void read_from_null(void)
{
    const int fd = open("/dev/null", O_RDWR | O_CLOEXEC);

    if (fd > STDIN_FILENO) {
        (void)dup2(fd, STDIN_FILENO);
        (void)close(fd);
    }
}

/* Returns -1 if no signal has arrived. A negative limit is none. */
static int await_signal(const sigset_t *signals, int limit_ms)
{
    const struct timespec limit = {.tv_sec = limit_ms / 1000,
                                   .tv_nsec = limit_ms % 1000 * 1000000L};

    return sigtimedwait(signals, NULL, limit_ms >= 0 ? &limit : NULL);
}

int main(int argc, char **argv)
{
    static struct options options;
    sigset_t all;
    sigset_t before;

    if (argc < 2) {
        (void)fputs("Usage: flyinit PROGRAM [ARGUMENT...] (started by flykeeper)\n", stderr);
        return EXIT_FAILURE;
    }
    if (argc == 2 && strcmp(argv[1], GUARD_OPTION) == 0) {
        return guard_run();
    }
    if (argc > 3 && strcmp(argv[1], HELPER_EXEC_OPTION) == 0) {
        return helper_exec(argv[2], argv + 3);
    }
    if (strcmp(argv[1], HELPER_COPY_OPTION) == 0) {
        return helper_copy(argv + 2);
    }
    (void)fcntl(TOLD_FD, F_SETFD, FD_CLOEXEC);
    if (getpid() != 1) {
        terminal_enter();
    }
    options_take(argv + 1, &options);
    if (getpid() != 1) {
        session_run(options.command, options.user);
    }
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, &before); /* what comes from now on is heard below */
    wait_until_let_go();
    become(options.user);
    end_with_keeper();
    if (options.null_input) {
        read_from_null();
    }
    if (options.pid1) {
        (void)sigprocmask(SIG_SETMASK, &before, NULL);
        (void)execvp(options.command[0], options.command);
        told_refuse(errno);
    }
    pid_t program = start(options.command, &before);
    struct stop stop = plan_stop(program);
    for (;;) {
        const int signal = await_signal(&all, stop_signal_orphans(&stop));
        if (signal < 0) {
            continue;
        }
        if (signal == SIGCHLD) {
            reap(program, &stop);
        } else if (signal == SIGTERM) {
            stop_ask(&stop);
        } else {
            (void)kill(-program, signal);
        }
    }
}
