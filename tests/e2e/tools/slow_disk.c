/*
 * slow_disk - a preload: what a thread of a pool syncs takes FLY_SYNC_MS longer, as on a busy disk.
 */
#include <poll.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static void take_long(void)
{
    const char *ms = getenv("FLY_SYNC_MS");

    if (ms != NULL && syscall(SYS_gettid) != getpid()) {
        (void)poll(NULL, 0, (int)strtol(ms, NULL, 10));
    }
}

int fsync(int fd)
{
    take_long();
    return (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fd)
{
    take_long();
    return (int)syscall(SYS_fdatasync, fd);
}
