#include "client/command/reserve/guard_witness.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "client/command/reserve/descendants.h"
#include "proto/base/check.h"

#define TITLE_PREFIX "flyguard: "

enum { SILENCE_MS = 2000 }; /* SIGSTOP stops the witness too */
enum { LOOK_FIRST_MS = 4, LOOK_MAX_MS = 1000, TITLE_SIZE = 4096 };

bool witness_read_signal(int signals, struct relay_signal *out)
{
    struct signalfd_siginfo info;

    if (read(signals, &info, sizeof info) != (ssize_t)sizeof info) {
        return false;
    }
    *out = (struct relay_signal){.number = (int)info.ssi_signo, .sender = (pid_t)info.ssi_pid};
    return true;
}

/* Returns whether the process's arguments have changed since the last call, as after an exec. */
static bool copy_arguments(pid_t process)
{
    static char last[TITLE_SIZE];
    char title[TITLE_SIZE] = TITLE_PREFIX;
    char *words = title + strlen(TITLE_PREFIX);
    char path[32];

    (void)snprintf(path, sizeof path, "/proc/%d/cmdline", (int)process);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const ssize_t size = fd >= 0 ? read(fd, words, sizeof title - sizeof TITLE_PREFIX) : 0;
    if (fd >= 0) {
        (void)close(fd);
    }
    for (ssize_t i = 0; i < size - 1; i++) {
        words[i] = words[i] == '\0' ? ' ' : words[i];
    }
    if (strcmp(title, last) == 0) {
        return false;
    }
    memcpy(last, title, sizeof last);
    descendants_set_arguments(title);
    return true;
}

/* Signal 0 answers a question. */
static _Noreturn void run(int socket, pid_t guard, pid_t twin_of)
{
    int look_ms = twin_of != 0 ? LOOK_FIRST_MS : -1;
    sigset_t all;

    (void)sigfillset(&all);
    const int signals = signalfd(-1, &all, SFD_NONBLOCK);
    /* This hides our program's path from `pidof flyrpc`, whose list lacks the command. */
    (void)prctl(PR_SET_DUMPABLE, 0);
    if (signals < 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != guard) {
        _exit(0);
    }
    for (;;) {
        struct pollfd fds[] = {{.fd = socket, .events = POLLIN}, {.fd = signals, .events = POLLIN}};
        struct relay_signal signal;
        char question;
        (void)poll(fds, FLY_ARRAY_COUNT(fds), look_ms);
        /* A pattern that matched outdated arguments may have missed the command. */
        const bool was_outdated = twin_of != 0 && copy_arguments(twin_of);
        if (twin_of != 0) {
            look_ms += look_ms / 4;
            look_ms = was_outdated ? LOOK_FIRST_MS : look_ms < LOOK_MAX_MS ? look_ms : LOOK_MAX_MS;
        }
        const bool is_dismissed = fds[0].revents != 0 && recv(socket, &question, 1, 0) != 1;
        while (witness_read_signal(signals, &signal)) {
            if (!was_outdated) {
                (void)send(socket, &signal, sizeof signal, MSG_NOSIGNAL);
            }
        }
        if (is_dismissed) {
            _exit(0);
        }
        if (fds[0].revents != 0) {
            (void)send(socket, &(struct relay_signal){0}, sizeof signal, MSG_NOSIGNAL);
        }
    }
}

void witness_start(struct witness *witness, pid_t twin_of)
{
    const pid_t guard = getpid();
    int ends[2];

    *witness = (struct witness){.socket = -1};
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
        return;
    }
    witness->pid = fork();
    if (witness->pid == 0) {
        (void)close(ends[0]);
        run(ends[1], guard, twin_of);
    }
    (void)close(ends[1]);
    witness->socket = ends[0];
}

static void hang_up(struct witness *witness)
{
    if (witness->socket >= 0) {
        (void)close(witness->socket);
    }
    witness->socket = -1;
}

void witness_dismiss(struct witness *witness)
{
    if (witness->socket >= 0 && witness->pid > 0) {
        (void)shutdown(witness->socket, SHUT_WR);
        (void)kill(witness->pid, SIGCONT);
    }
}

void witness_reaped(struct witness *witness, pid_t pid)
{
    witness->pid = pid == witness->pid ? 0 : witness->pid;
}

bool witness_next(struct witness *witness, struct relay_signal *out)
{
    while (witness->socket >= 0) {
        const ssize_t size = recv(witness->socket, out, sizeof *out, MSG_DONTWAIT);
        if (size < 0 && errno == EAGAIN) {
            break;
        }
        if (size != (ssize_t)sizeof *out) {
            hang_up(witness);
        } else if (out->number != 0) {
            return true;
        } else {
            witness->is_asked = false;
            witness->told_ms = witness->asked_ms;
        }
    }
    return false;
}

int64_t witness_ask(struct witness *witness, int64_t due_ms, int64_t now_ms)
{
    if (now_ms < due_ms) {
        return due_ms;
    }
    if (witness->socket < 0 || witness->told_ms >= due_ms || now_ms >= due_ms + SILENCE_MS) {
        return now_ms;
    }
    if (!witness->is_asked) {
        witness->is_asked = send(witness->socket, "?", 1, MSG_NOSIGNAL | MSG_DONTWAIT) == 1;
        witness->asked_ms = now_ms;
    }
    return due_ms + SILENCE_MS;
}
