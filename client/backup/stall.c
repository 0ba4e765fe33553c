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

static bool has_exited(int pidfd, int wait_ms)
{
    struct pollfd event = {.fd = pidfd, .events = POLLIN};
    int ready = 0;

    while ((ready = poll(&event, 1, wait_ms)) < 0 && errno == EINTR) {
    }
    return ready != 0;
}

bool stall_watch(pid_t child, int step_ms, stall_judge *is_stalled, void *user)
{
    const int pidfd = pidfd_open(child, 0);
    int64_t bytes_seen = 0;
    int64_t cpu_seen_ms = 0;
    int64_t idle_ms = 0;
    bool stalled = false;

    if (pidfd < 0) {
        return true;
    }
    while (!stalled && !has_exited(pidfd, step_ms)) {
        const int64_t bytes = read_transferred(child);
        const int64_t cpu_ms = read_cpu_ms(child);
        if (bytes < 0 || bytes - bytes_seen >= WORK_BYTES ||
            (cpu_ms - cpu_seen_ms) * 100 >= (int64_t)step_ms * WORK_CPU_PERCENT) {
            bytes_seen = bytes;
            idle_ms = 0;
        } else {
            idle_ms += step_ms;
        }
        cpu_seen_ms = cpu_ms;
        stalled = is_stalled(user, idle_ms);
    }
    if (stalled && kill(child, SIGINT) == 0 && !has_exited(pidfd, GRACE_STEPS * step_ms)) {
        (void)kill(child, SIGKILL);
    }
    (void)close(pidfd);
    return !stalled;
}
