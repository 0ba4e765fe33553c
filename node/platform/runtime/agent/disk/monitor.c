#include "node/platform/runtime/agent/disk/monitor.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdalign.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>

#include "node/platform/runtime/agent/disk/verdict.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { BLOCK_BYTES = 4096, PROBE_MS = 2000, SUSPECT_PROBE_MS = 1000, WRITE_MS = 600000 };
enum { MARGIN_MS = 1000 };

struct disk_monitor {
    char directory[PATH_MAX];
    char path[PATH_MAX + sizeof "/" DISK_MONITOR_FILE];
    pthread_t thread;
    int stop; /* an eventfd */
    atomic_int error;
    atomic_bool full;
    _Atomic int64_t probe_began_ms; /* by awake_ms; 0: the thread is between two probes */
};

/* A probe does not hang while the machine is suspended. */
static int64_t awake_ms(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static int64_t probe_wait_ms(struct disk_monitor *m)
{
    const int64_t began_ms = atomic_load(&m->probe_began_ms);

    return began_ms != 0 ? awake_ms() - began_ms : 0;
}

static bool probe_hangs(struct disk_monitor *m)
{
    return probe_wait_ms(m) >= DISK_HANG_MS;
}

static int open_probe(const char *path)
{
    const int flags = O_RDWR | O_CREAT | O_NOATIME | O_NOFOLLOW | O_CLOEXEC;
    const int fd = open(path, flags | O_DIRECT, 0600);

    return fd >= 0 || errno != EINVAL ? fd : open(path, flags, 0600);
}

static bool write_block(int fd, const uint8_t *block)
{
    errno = ENOSPC; /* the cause of a short write */
    return pwrite(fd, block, BLOCK_BYTES, 0) == BLOCK_BYTES && fdatasync(fd) == 0;
}

/* Returns 0 or an errno. The write comes first, because a disk replaces a bad sector then. */
static int probe(const char *path, bool writes)
{
    alignas(BLOCK_BYTES) uint8_t block[BLOCK_BYTES] = {1}; /* zeros might become a hole */
    const int fd = open_probe(path);

    if (fd < 0) {
        return errno;
    }
    /* The attribute does not exist, so this only waits while the file system blocks writes. */
    (void)fremovexattr(fd, "user.flylight-probe");
    const ssize_t size = !writes || write_block(fd, block) ? pread(fd, block, BLOCK_BYTES, 0) : -1;
    const bool ok = size == BLOCK_BYTES || (size >= 0 && write_block(fd, block));
    const int error = ok ? 0 : errno;
    (void)close(fd);
    return error;
}

static void *run(void *user)
{
    struct disk_monitor *m = user;
    struct pollfd stop = {.fd = m->stop, .events = POLLIN};
    struct disk_verdict verdict = {0};
    int64_t written_ms = fly_clock_boot_ms();
    struct statvfs fs;

    while (poll(&stop, 1, disk_verdict_is_suspect(&verdict) ? SUSPECT_PROBE_MS : PROBE_MS) <= 0) {
        const int64_t now_ms = fly_clock_boot_ms();
        const bool writes = disk_verdict_is_suspect(&verdict) || now_ms - written_ms >= WRITE_MS;
        written_ms = writes ? now_ms : written_ms;
        atomic_store(&m->probe_began_ms, awake_ms());
        disk_verdict_add_probe(&verdict, probe(m->path, writes));
        if (probe_hangs(m)) {
            disk_verdict_add_hang(&verdict);
        }
        atomic_store(&m->error, verdict.error);
        atomic_store(&m->probe_began_ms, 0);
        if (statvfs(m->directory, &fs) == 0 && fs.f_blocks != 0) {
            disk_verdict_add_space(&verdict, (uint64_t)fs.f_bavail * fs.f_frsize,
                                   fs.f_files != 0 ? fs.f_favail : UINT64_MAX);
        }
        atomic_store(&m->full, verdict.full);
    }
    return NULL;
}

struct disk_monitor *disk_monitor_create(const char *directory)
{
    struct disk_monitor *m = calloc(1, sizeof *m);
    sigset_t all;
    sigset_t before;

    FLY_CHECK(m != NULL);
    (void)snprintf(m->directory, sizeof m->directory, "%s", directory);
    (void)snprintf(m->path, sizeof m->path, "%s/" DISK_MONITOR_FILE, m->directory);
    m->stop = eventfd(0, EFD_CLOEXEC);
    (void)sigfillset(&all); /* signals are for the process's main loop */
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    FLY_CHECK(m->stop >= 0 && pthread_create(&m->thread, NULL, run, m) == 0);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return m;
}

void disk_monitor_destroy(struct disk_monitor *m)
{
    if (m == NULL) {
        return;
    }
    FLY_CHECK(eventfd_write(m->stop, 1) == 0 && pthread_join(m->thread, NULL) == 0);
    (void)close(m->stop);
    free(m);
}

int disk_monitor_error(struct disk_monitor *m)
{
    return probe_hangs(m) ? ETIMEDOUT : atomic_load(&m->error);
}

/* The disk may have hung for PROBE_MS before the probe began. */
bool disk_monitor_verdict_is_due(struct disk_monitor *m)
{
    return probe_wait_ms(m) >= DISK_HANG_MS - PROBE_MS - MARGIN_MS;
}

bool disk_monitor_is_full(struct disk_monitor *m)
{
    return atomic_load(&m->full);
}
