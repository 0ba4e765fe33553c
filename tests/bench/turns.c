/*
 * turns - a preload that tells how long a node's loop is away from its wait.
 *
 * The loop is the first thread of the process. Each turn of more than a millisecond is a line in
 * the file FLY_TURNS: when it ended (ms since 1970), how long it took, and how much of that was the
 * thread's own processor time (both µs). The rest went to other threads, or to the kernel's locks.
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

enum { LONG_US = 1000 };

static _Thread_local int file = -1; /* of the first thread alone */
static int (*real_wait)(int, struct epoll_event *, int, int);

static int64_t clock_us(clockid_t clock)
{
    struct timespec now;

    (void)clock_gettime(clock, &now);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

__attribute__((constructor)) static void begin(void)
{
    const char *path = getenv("FLY_TURNS");

    *(void **)&real_wait = dlsym(RTLD_NEXT, "epoll_wait");
    if (path != NULL) {
        file = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    }
}

int epoll_wait(int epfd, struct epoll_event *events, int maxevents, int timeout)
{
    static int64_t woken_us;
    static int64_t woken_cpu_us;

    if (file < 0) {
        return real_wait(epfd, events, maxevents, timeout);
    }
    const int64_t took_us = clock_us(CLOCK_MONOTONIC) - woken_us;
    if (woken_us != 0 && took_us > LONG_US) {
        (void)dprintf(file, "[%lld,%lld,%lld]\n", (long long)(clock_us(CLOCK_REALTIME) / 1000),
                      (long long)took_us,
                      (long long)(clock_us(CLOCK_THREAD_CPUTIME_ID) - woken_cpu_us));
    }
    const int count = real_wait(epfd, events, maxevents, timeout);
    woken_cpu_us = clock_us(CLOCK_THREAD_CPUTIME_ID);
    woken_us = clock_us(CLOCK_MONOTONIC);
    return count;
}
