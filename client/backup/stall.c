#include "client/backup/stall.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <time.h>
#include <unistd.h>

/* An idle restic stays below both: it only runs timers and renews its lock. */
enum { WORK_BYTES = 256 << 10, WORK_CPU_PERCENT = 5, GRACE_STEPS = 10 };

/* The bytes that the process has read and written; -1: unknown. */
static int64_t read_transferred(pid_t pid)
{
    char line[64];
    int64_t bytes = 0;

    (void)snprintf(line, sizeof line, "/proc/%d/io", pid);
    FILE *file = fopen(line, "re");
    if (file == NULL) {
        return -1;
    }
    for (int i = 0; i < 2 && bytes >= 0; i++) { /* rchar and wchar */
        const char *colon = fgets(line, sizeof line, file) != NULL ? strchr(line, ':') : NULL;
        bytes = colon != NULL ? bytes + strtoll(colon + 1, NULL, 10) : -1;
    }
    (void)fclose(file);
    return bytes;
}

static int64_t read_cpu_ms(pid_t pid)
{
    struct timespec used = {0};
    clockid_t clock = 0;

    if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &used) != 0) {
        return 0;
    }
    return (int64_t)used.tv_sec * 1000 + used.tv_nsec / 1000000;
}

void stall_step(struct stall *s)
{
    if (s->stalled) {
        if (++s->steps_stalled == GRACE_STEPS) {
            (void)kill(s->child, SIGKILL);
        }
        return;
    }
    const int64_t bytes = read_transferred(s->child);
    const int64_t cpu_ms = read_cpu_ms(s->child);
    if (bytes < 0 || bytes - s->bytes_seen >= WORK_BYTES ||
        (cpu_ms - s->cpu_seen_ms) * 100 >= (int64_t)s->step_ms * WORK_CPU_PERCENT) {
        s->bytes_seen = bytes;
        s->idle_ms = 0;
    } else {
        s->idle_ms += s->step_ms;
    }
    s->cpu_seen_ms = cpu_ms;
    s->stalled = s->is_stalled(s->user, s->idle_ms);
    if (s->stalled) {
        (void)kill(s->child, SIGINT);
    }
}

void stall_await_pipe(struct stall *s, int fd, short events)
{
    struct pollfd event = {.fd = fd, .events = events};

    for (int ready; (ready = poll(&event, 1, s->step_ms)) == 0 || (ready < 0 && errno == EINTR);) {
        if (ready == 0) {
            stall_step(s);
        }
    }
}

void stall_await_exit(struct stall *s)
{
    const int pidfd = pidfd_open(s->child, 0);

    if (pidfd >= 0) {
        stall_await_pipe(s, pidfd, POLLIN);
        (void)close(pidfd);
    }
}
