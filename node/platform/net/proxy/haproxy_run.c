/*
 * haproxy_run - the process: it begins in a session of its own, so that what ends its node's does
 * not end it too.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/net/proxy/haproxy_parts.h"
#include "proto/base/check.h"
#include "proto/base/file.h"
#include "proto/base/process.h"

enum { END_MS = 3000, LOG_MAX = 1 << 20 };

/* A user's PATH has no sbin. */
static const char *find_program(void)
{
    static const char *const places[] = {"/usr/local/sbin/haproxy", "/usr/sbin/haproxy",
                                         "/usr/local/bin/haproxy", "/usr/bin/haproxy"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(places); i++) {
        if (access(places[i], X_OK) == 0) {
            return places[i];
        }
    }
    return NULL;
}

/* What it says goes to a file. Neither this thread's signals nor this process's files are any
 * business of it, but for `input`; -1: it has none, and begins the file anew. */
static int spawn(pid_t *pid, int dir, int input, const char *program, const char *const *argv)
{
    const int fresh = input < 0 ? O_TRUNC : 0;
    const struct fly_process process = {
        .argv = argv,
        .program = program,
        .directory_fd = &dir,
        .files = {input < 0 ? FLY_FILE_NULL(O_RDONLY) : FLY_FILE_COPY(input),
                  FLY_FILE_OPEN("log", O_WRONLY | O_CREAT | O_APPEND | fresh),
                  FLY_FILE_COPY(STDOUT_FILENO)},
        .closes_others = true,
        .group = FLY_GROUP_OWN_SESSION,
        .signals = FLY_SIGNALS_RESET};

    return fly_process_start(&process, pid);
}

/* Its input ends with the node. The runtime socket is another one when another HAProxy has taken
 * this one over; its number may be another process's by then, which works elsewhere. */
static int start_guard(struct haproxy_process *p, int dir)
{
    static const char script[] = "read -r end; before=$(stat -c %i edge.sock)\n"
                                 "sleep \"$2\"\n"
                                 "now=$(stat -c %i edge.sock)\n"
                                 "[ -n \"$before\" ] && [ -n \"$now\" ] && "
                                 "[ \"$before\" != \"$now\" ] && exit\n"
                                 "[ \"/proc/$1/cwd\" -ef . ] && kill \"$1\"\n";
    char number[16];
    const char *const argv[] = {"sh", "-c", script, "flylight-names", number, HAPROXY_LEFT_S, NULL};
    int ends[2];

    (void)snprintf(number, sizeof number, "%d", (int)p->pid);
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return errno;
    }
    int wrong = spawn(&p->guard, dir, ends[0], "/bin/sh", argv);
    (void)close(ends[0]);
    p->guarding = ends[1];
    return wrong;
}

enum fly_status haproxy_start(struct haproxy_process *p, int dir, pid_t old,
                              struct fly_error *error)
{
    const char *program = find_program();
    char number[16];
    const char *const argv[] = {"haproxy",   "-W",  "-f",   "haproxy.cfg", old != 0 ? "-x" : NULL,
                                "edge.sock", "-sf", number, NULL};

    if (program == NULL) {
        return fly_error_set(error, FLY_UNIMPLEMENTED, "HAProxy is missing: apt install haproxy");
    }
    (void)snprintf(number, sizeof number, "%d", (int)old);
    *p = (struct haproxy_process){.fd = -1, .guarding = -1};
    int wrong = spawn(&p->pid, dir, -1, program, argv);
    if (wrong == 0) {
        p->fd = pidfd_open(p->pid, 0);
        wrong = p->fd < 0 ? errno : start_guard(p, dir);
    }
    if (wrong != 0) {
        haproxy_end(p);
        return fly_error_set(error, FLY_INTERNAL, "%s: %s", program, strerror(wrong));
    }
    return FLY_OK;
}

static void forget(struct haproxy_process *p)
{
    const int both[] = {p->fd, p->guarding};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(both); i++) {
        if (both[i] >= 0) {
            (void)close(both[i]);
        }
    }
    *p = (struct haproxy_process){.pid = 0};
}

/* There is nothing left to guard. */
static void forget_ended(struct haproxy_process *p)
{
    if (p->guard != 0) {
        (void)kill(p->guard, SIGKILL);
        (void)waitpid(p->guard, NULL, 0);
    }
    forget(p);
}

bool haproxy_ended(struct haproxy_process *p)
{
    if (waitpid(p->pid, NULL, WNOHANG) != p->pid) {
        return false;
    }
    forget_ended(p);
    return true;
}

void haproxy_first_alert(int dir, char *out, size_t max)
{
    char text[4096];

    (void)fly_file_read_text(dir, "log", FILE_FOLLOW, text, sizeof text);
    const char *alert = strstr(text, "[ALERT]");
    (void)snprintf(out, max, "%.*s", alert != NULL ? (int)strcspn(alert, "\n") : 0,
                   alert != NULL ? alert : "");
}

void haproxy_trim_log(int dir)
{
    int fd = openat(dir, "log", O_WRONLY | O_CLOEXEC);
    struct stat s;

    if (fd >= 0) {
        if (fstat(fd, &s) == 0 && s.st_size > LOG_MAX) {
            (void)!ftruncate(fd, 0);
        }
        (void)close(fd);
    }
}

void haproxy_end(struct haproxy_process *p)
{
    struct pollfd end = {.fd = p->fd, .events = POLLIN};

    if (p->pid == 0) {
        return;
    }
    (void)kill(p->pid, SIGTERM);
    if (p->fd < 0 || poll(&end, 1, END_MS) != 1) {
        (void)kill(p->pid, SIGKILL);
    }
    (void)waitpid(p->pid, NULL, 0);
    forget_ended(p);
}

void haproxy_end_previous(pid_t old)
{
    struct pollfd end = {.fd = pidfd_open(old, 0), .events = POLLIN};

    if (end.fd >= 0) {
        (void)pidfd_send_signal(end.fd, SIGTERM, NULL, 0);
        (void)poll(&end, 1, END_MS);
        (void)close(end.fd);
    }
}

void haproxy_leave(struct haproxy_process *p)
{
    if (p->pid != 0) {
        forget(p);
    }
}

void haproxy_retire(struct haproxy_retired *retired, struct haproxy_process *p)
{
    struct haproxy_process *all = retired->processes;
    size_t last = 0;

    while (last < HAPROXY_RETIRED_MAX - 1 && all[last].pid != 0) {
        last++;
    }
    haproxy_end(&all[last]);
    memmove(&all[1], &all[0], last * sizeof all[0]);
    all[0] = *p;
    *p = (struct haproxy_process){.pid = 0};
}

void haproxy_reap(struct haproxy_retired *retired)
{
    for (size_t i = 0; i < HAPROXY_RETIRED_MAX; i++) {
        if (retired->processes[i].pid != 0) {
            (void)haproxy_ended(&retired->processes[i]);
        }
    }
}
