/*
 * clock - a preload that shifts the clocks, by seconds; a negative number sets a clock back.
 *
 *   FLY_CLOCK_AHEAD_S  the offset of the wall clock
 *   FLY_CLOCK_FILE     a symbolic link to "WALL_S [BOOT_S]", which a test may replace at any time:
 *                      a further offset of the wall clock, and that of the boot clock
 */
#include <errno.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

static long offset_s(clockid_t id)
{
    const char *ahead_s = getenv("FLY_CLOCK_AHEAD_S");
    const char *path = getenv("FLY_CLOCK_FILE");
    const int error = errno;
    char text[64] = "";
    char *rest = NULL;

    if (id != CLOCK_REALTIME && id != CLOCK_BOOTTIME) {
        return 0;
    }
    if (path != NULL && readlink(path, text, sizeof text - 1) < 0) {
        text[0] = '\0';
    }
    const long wall_s = strtol(text, &rest, 10) + (ahead_s != NULL ? strtol(ahead_s, NULL, 10) : 0);
    const long boot_s = strtol(rest, NULL, 10);
    errno = error;
    return id == CLOCK_REALTIME ? wall_s : boot_s;
}

int clock_gettime(clockid_t id, struct timespec *out)
{
    const int result = (int)syscall(SYS_clock_gettime, id, out);

    if (result == 0) {
        out->tv_sec += offset_s(id);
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

/* Every absolute timer of these programs runs on the boot clock, which the kernel has not shifted.
 */
int timerfd_settime(int fd, int flags, const struct itimerspec *value, struct itimerspec *old)
{
    struct itimerspec real = *value;

    if ((flags & TFD_TIMER_ABSTIME) != 0 && real.it_value.tv_sec > 0) {
        const long real_s = real.it_value.tv_sec - offset_s(CLOCK_BOOTTIME);
        real.it_value.tv_sec = real_s > 0 ? real_s : 1;
    }
    return (int)syscall(SYS_timerfd_settime, fd, flags, &real, old);
}
