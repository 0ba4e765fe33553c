/*
 * flyinit - process 1 of a VM: runs one program, passes signals on to it, waits for what it leaves
 * behind, and ends with it.
 *
 *   flyinit [--user=USER] PROGRAM [ARGUMENT...]
 *                                started by flykeeper, with descriptors 3 and 4 (told.h); user.h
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

#include "node/guest/env.h"
#include "node/guest/session.h"
#include "node/guest/told.h"
#include "node/guest/user.h"

#define USER_OPTION "--user="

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
static pid_t start(char **argv, const struct user *user, const sigset_t *before)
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
        (void)setsid();
        (void)sigprocmask(SIG_SETMASK, before, NULL);
        if (user == NULL || user_become(user)) {
            (void)execvp(argv[0], argv);
        }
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

/* Ends with the program. If it was asked to, then with the last of its group: a shell ends at once,
 * and what it started may still have to store something. */
static void reap(pid_t program, bool asked)
{
    static int ended = -1; /* its status */
    int status = 0;
    pid_t pid;

    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        ended = pid == program ? status : ended;
    }
    if (ended != -1 && !(asked && kill(-program, 0) == 0)) {
        told_say(ended);
        told_end(ended);
    }
}

int main(int argc, char **argv)
{
    sigset_t all;
    sigset_t before;
    int signal = 0;
    bool asked = false;
    struct user found;
    const struct user *user = NULL;

    if (argc < 2) {
        (void)fputs("flyinit PROGRAM [ARGUMENT...]: flykeeper starts it\n", stderr);
        return EXIT_FAILURE;
    }
    (void)fcntl(TOLD_FD, F_SETFD, FD_CLOEXEC);
    if (!env_take()) {
        told_refuse(errno);
    }
    if (argc > 2 && strncmp(argv[1], USER_OPTION, strlen(USER_OPTION)) == 0) {
        user = &found;
        if (!user_take(argv[1] + strlen(USER_OPTION), &found)) {
            (void)fprintf(stderr, "the image has no user '%s'\n", argv[1] + strlen(USER_OPTION));
            told_no_user();
        }
        argv++;
    }
    if (getpid() != 1) {
        session_run(argv + 1, user);
    }
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, &before); /* what comes from now on is heard below */
    wait_until_let_go();
    end_with_keeper();
    const char *wish = getenv("FLYLIGHT_STOP_SIGNAL");
    const long stop = wish != NULL ? strtol(wish, NULL, 10) : 0;
    pid_t program = start(argv + 1, user, &before);
    for (;;) {
        if (sigwait(&all, &signal) != 0) {
            continue;
        }
        if (signal == SIGCHLD) {
            reap(program, asked);
        } else {
            asked = asked || signal == SIGTERM;
            /* a program with a signal of its own tells its children itself */
            const bool own = signal == SIGTERM && stop > 0 && stop < NSIG;
            (void)kill(own ? program : -program, own ? (int)stop : signal);
        }
    }
}
