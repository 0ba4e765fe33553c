/*
 * usage - the space that volumes really take on btrfs
 * (node/platform/runtime/keeper/fs/image_blocks.h).
 *
 * An image may have millions of extents, so a child process counts them. Listings report the last
 * result, which stays in memory because the disk may be full.
 */
#include <linux/magic.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "node/platform/runtime/agent/volume/volume.h"
#include "node/platform/runtime/keeper/fs/image_blocks.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    PAUSE_MIN_MS = 5000,
    PAUSE_MAX_MS = 3600000,
    PAUSE_FACTOR = 100, /* times the duration of the last measurement */
};

struct volume_usage {
    struct agent *agent;
    char tool[PATH_MAX]; /* flylayer */
    struct loop_timer timer;
    struct child_run child;
    int output;
    int64_t began_ms;
    struct image_usage *images;
    size_t count;
};

static void take_result(struct volume_usage *u)
{
    const off_t size = lseek(u->output, 0, SEEK_END);
    const size_t count = size > 0 ? (size_t)size / sizeof *u->images : 0;

    free(u->images);
    u->images = calloc(count + 1, sizeof *u->images);
    FLY_CHECK(u->images != NULL);
    u->count = pread(u->output, u->images, count * sizeof *u->images, 0) == size ? count : 0;
}

static void on_measured(struct child_run *child, int status)
{
    struct volume_usage *u = FLY_CONTAINER(child, struct volume_usage, child);
    const int64_t pause_ms = PAUSE_MIN_MS + PAUSE_FACTOR * (fly_clock_boot_ms() - u->began_ms);

    if (status == 0) {
        take_result(u);
    }
    loop_set(child->loop, &u->timer, pause_ms < PAUSE_MAX_MS ? pause_ms : PAUSE_MAX_MS);
}

static void measure(struct loop_timer *timer)
{
    struct volume_usage *u = FLY_CONTAINER(timer, struct volume_usage, timer);
    const char *const argv[] = {u->tool, "volume", "measure", u->agent->dir, NULL};

    u->began_ms = fly_clock_boot_ms();
    if (ftruncate(u->output, 0) != 0 || lseek(u->output, 0, SEEK_SET) != 0 ||
        !child_run_stream(&u->child, argv, "/dev/null", u->output)) {
        loop_set(&u->agent->loop, timer, PAUSE_MIN_MS);
    }
}

void volume_usage_watch(struct agent *a, const char *tool)
{
    struct statfs fs;

    if (a->volumes.usage != NULL || fstatfs(a->volumes.dir.fd, &fs) != 0 ||
        (uint32_t)fs.f_type != BTRFS_SUPER_MAGIC) {
        return;
    }
    const int output = memfd_create("usage", MFD_CLOEXEC);
    if (output < 0) {
        return;
    }
    struct volume_usage *u = malloc(sizeof *u);
    FLY_CHECK(u != NULL);
    *u = (struct volume_usage){.agent = a,
                               .timer.due = measure,
                               .child = {.loop = &a->loop, .watch.fd = -1, .ended = on_measured},
                               .output = output};
    (void)fly_copy_string(u->tool, sizeof u->tool, tool);
    a->volumes.usage = u;
    measure(&u->timer);
}

uint64_t volume_usage_of(const struct agent *a, uint64_t inode)
{
    const struct volume_usage *u = a->volumes.usage;

    for (size_t i = 0; u != NULL && i < u->count; i++) {
        if (u->images[i].inode == inode) {
            return u->images[i].bytes;
        }
    }
    return 0;
}

void volume_usage_close(struct agent *a)
{
    struct volume_usage *u = a->volumes.usage;

    if (u != NULL) {
        loop_unset(&u->timer);
        loop_close(&a->loop, &u->child.watch);
        (void)close(u->output);
        free(u->images);
        free(u);
        a->volumes.usage = NULL;
    }
}
