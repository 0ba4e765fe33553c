/*
 * clock - a preload: the wall clock is FLY_CLOCK_AHEAD_S seconds ahead, or behind with a minus.
 */
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t id, struct timespec *out)
{
    const char *ahead_s = getenv("FLY_CLOCK_AHEAD_S");
    int result = (int)syscall(SYS_clock_gettime, id, out);

    if (id == CLOCK_REALTIME && ahead_s != NULL) {
        out->tv_sec += strtol(ahead_s, NULL, 10);
    }
    return result;
}

time_t time(time_t *out)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    if (out != NULL) {
        *out = now.tv_sec;
    }
    return now.tv_sec;
}
