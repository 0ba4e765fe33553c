#include "node/cluster/managed_etcd/sync_probe.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "gossip/gossip.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

#define PROBE_FILE "probe"

enum { SYNCS = 5 };

static int by_time(const void *a, const void *b)
{
    return (*(const int64_t *)a > *(const int64_t *)b) -
           (*(const int64_t *)a < *(const int64_t *)b);
}

/* A disk that refuses is found out by those who need it. */
static void measure(uv_work_t *work)
{
    static const uint8_t page[4096];
    struct sync_probe *probe = work->data;
    const int fd = openat(probe->dir, PROBE_FILE, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    int64_t took_ms[SYNCS] = {0};

    for (size_t i = 0; i < SYNCS && fd >= 0; i++) {
        const int64_t began_ms = fly_clock_boot_ms();
        if (write(fd, page, sizeof page) == (ssize_t)sizeof page && fdatasync(fd) == 0) {
            took_ms[i] = fly_clock_boot_ms() - began_ms;
        }
    }
    if (fd >= 0) {
        (void)close(fd);
        (void)unlinkat(probe->dir, PROBE_FILE, 0);
    }
    qsort(took_ms, SYNCS, sizeof took_ms[0], by_time);
    const int64_t ms = took_ms[SYNCS / 2];
    probe->found_ms =
        (uint32_t)(ms < GOSSIP_SYNC_MAX_MS ? ms - ms % GOSSIP_SYNC_STEP_MS : GOSSIP_SYNC_MAX_MS);
}

static void on_measured(uv_work_t *work, int status)
{
    struct sync_probe *probe = work->data;

    (void)status;
    probe->runs = false;
    probe->sync_ms = probe->found_ms;
    probe->done(probe);
}

void sync_probe_begin(struct sync_probe *probe)
{
    probe->runs = true;
    probe->work.data = probe;
    FLY_CHECK(uv_queue_work(probe->loop, &probe->work, measure, on_measured) == 0);
}
