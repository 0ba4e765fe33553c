/* upkeep - deletes entries of the trash when they expire, and when the disk nears its reserve. */
#include <stdio.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "node/platform/runtime/agent/trash/trash.h"
#include "node/platform/runtime/keeper/fs/host_space.h"
#include "node/platform/runtime/trash/policy.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/clock_watch.h"
#include "proto/base/disk_space.h"
#include "proto/base/log.h"

enum {
    EXPIRE_MS = 60000,
    SETTLE_MS = 500, /* until the file system reports the space that an eviction has freed */
};

int trash_dir(struct agent *a)
{
    if (a->trash->dir < 0) {
        (void)mkdirat(a->volumes.dir.fd, TRASH_DIRECTORY, 0700);
        a->trash->dir = trash_open(a->volumes.dir.fd, TRASH_DIRECTORY);
    }
    return a->trash->dir;
}

/* A child does it, because deleting a large file takes seconds. */
static void delete_gone(struct agent_trash *t)
{
    static const char script[] =
        "exec rm -rf -- \"$0\"/volumes/" TRASH_DIRECTORY "/" TRASH_GONE "*";
    const char *const argv[] = {"sh", "-c", script, t->agent->dir, NULL};

    t->deletes_again = t->deletes.watch.fd >= 0;
    if (!t->deletes_again && !child_run(&t->deletes, argv, "/dev/null")) {
        trash_delete_gone(t->dir);
    }
}

static void on_deleted(struct child_run *child, int status)
{
    struct agent_trash *t = FLY_CONTAINER(child, struct agent_trash, deletes);

    (void)status;
    if (t->deletes_again) {
        delete_gone(t);
    }
}

void trash_delete(struct agent *a, const char *id)
{
    trash_discard(trash_dir(a), id);
    delete_gone(a->trash);
}

static int64_t measure_shortfall(const struct agent *a)
{
    char path[PATH_MAX + sizeof "/volumes"];
    struct host_space host;
    struct statvfs fs;

    (void)snprintf(path, sizeof path, "%s/volumes", a->dir);
    if (statvfs(path, &fs) != 0 || fs.f_blocks == 0 || !host_space_read(path, &host)) {
        return -INT64_MAX;
    }
    const uint64_t overdrawn =
        host.free_bytes < host.reserve_bytes ? host.reserve_bytes - host.free_bytes : 0;
    return trash_shortfall((uint64_t)fs.f_blocks * fs.f_frsize, host.spare_bytes) +
           (int64_t)overdrawn;
}

/* Eviction takes the oldest entries first. */
bool trash_has_room(struct agent *a)
{
    const int64_t shortfall = measure_shortfall(a);

    return shortfall <= 0 || (uint64_t)shortfall <= trash_bytes(trash_dir(a));
}

/* Returns the time until the next check. */
static int64_t relieve_disk(struct agent *a, int64_t now_ms)
{
    struct agent_trash *t = a->trash;
    int64_t shortfall = measure_shortfall(a);

    if (shortfall > 0) {
        trash_delete_gone(t->dir);
        shortfall = measure_shortfall(a);
    }
    if (shortfall <= 0 || now_ms < t->evicted_ms + SETTLE_MS) {
        return trash_interval_ms(shortfall);
    }
    const size_t count = trash_evict(t->dir, (uint64_t)shortfall);
    if (count == 0) {
        return DISK_SPACE_INTERVAL_MAX_MS;
    }
    fly_log_warn("trash.evicted", F_U64("entries", count), F_I64("needed_bytes", shortfall));
    t->evicted_ms = fly_clock_boot_ms();
    loop_set(&a->loop, &a->sweep, 0); /* for the files and images of evicted apps */
    return SETTLE_MS;
}

static bool has_entries(int trash)
{
    DIR *list = store_list(trash, ".");
    size_t count = 0;

    if (list == NULL) {
        return false;
    }
    while (count <= 2 && readdir(list) != NULL) {
        count++;
    }
    (void)closedir(list);
    return count > 2; /* . and .. */
}

void trash_check(struct agent *a)
{
    struct agent_trash *t = a->trash;
    const int64_t now_ms = fly_clock_boot_ms();
    int64_t next_ms = DISK_SPACE_INTERVAL_MAX_MS; /* other processes add entries too */
    const bool is_deleting = superseded_pending_bytes(a) > 0;
    const int64_t shortfall = measure_shortfall(a);

    /* Neither holds data. */
    if (shortfall > 0 && (is_deleting || superseded_delete(a) > 0 ||
                          build_caches_evict(a, (uint64_t)shortfall) > 0)) {
        next_ms = SETTLE_MS;
    } else if (has_entries(trash_dir(a))) {
        if (now_ms >= t->expire_ms) {
            const bool first = t->expire_ms == 0; /* an earlier agent may have been killed */
            const struct timeline timeline = clock_watch_timeline();
            t->expire_ms = now_ms + EXPIRE_MS;
            if (trash_expire(t->dir, &timeline) > 0 || first) {
                delete_gone(t);
            }
        }
        next_ms = relieve_disk(a, now_ms);
    }
    loop_set(&a->loop, &t->check, next_ms);
}

static void on_check(struct loop_timer *timer)
{
    trash_check(FLY_CONTAINER(timer, struct agent_trash, check)->agent);
}

void trash_start(struct agent *a)
{
    a->trash = calloc(1, sizeof *a->trash);
    FLY_CHECK(a->trash != NULL);
    *a->trash =
        (struct agent_trash){.agent = a,
                             .dir = -1,
                             .check.due = on_check,
                             .deletes = {.loop = &a->loop, .watch.fd = -1, .ended = on_deleted}};
    fly_list_init(&a->trash->predictions);
    superseded_start(a);
    loop_set(&a->loop, &a->trash->check, 0);
}

void trash_stop(struct agent *a)
{
    struct agent_trash *t = a->trash;

    for (size_t i = 0; i < TRASH_RESTORES_MAX; i++) {
        if (t->restores[i].id[0] != '\0') {
            loop_close(&a->loop, &t->restores[i].child.watch);
        }
    }
    loop_close(&a->loop, &t->deletes.watch);
    superseded_stop(a);
    loop_unset(&t->check);
    if (t->dir >= 0) {
        (void)close(t->dir);
    }
    free(t);
    a->trash = NULL;
}
