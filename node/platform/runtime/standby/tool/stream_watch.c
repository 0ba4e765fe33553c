#include "node/platform/runtime/standby/tool/stream_watch.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/standby/stream/control.h"
#include "node/platform/runtime/standby/tool/keepers.h"
#include "node/platform/runtime/standby/tool/streaming.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/parent_death.h"

enum { TICK_MS = 200, RESUME_TICKS = 10, SYNC_MS = 1000, CHECKPOINT_MS = 5000 };

static void checkpoint(const struct group *g)
{
    const int lock = open("lock", O_RDWR | O_CLOEXEC);

    if (lock >= 0 && flock(lock, LOCK_EX) == 0) {
        streaming_checkpoint(g);
    }
}

static void reap(struct stream_job *job)
{
    if (job->pid != 0 && waitpid(job->pid, NULL, WNOHANG) != 0) {
        job->pid = 0;
    }
}

/* Returns whether the job has started. */
static bool start_if_due(const struct stream_watch *w, struct stream_job *job, int64_t interval_ms,
                         void (*work)(const struct group *g))
{
    const int64_t now_ms = fly_clock_boot_ms();
    const pid_t parent = getpid();

    if (job->pid != 0 || now_ms < job->due_ms) {
        return false;
    }
    const pid_t pid = fork();
    if (pid == 0) {
        (void)close_range(STDERR_FILENO + 1, ~0U, 0);
        if (parent_death_signal(parent, SIGKILL)) {
            work(w->group);
        }
        _exit(EXIT_SUCCESS);
    }
    *job = (struct stream_job){pid > 0 ? pid : 0, now_ms + interval_ms - TICK_MS / 2};
    return pid > 0;
}

static void on_tick(struct loop_timer *timer)
{
    struct stream_watch *w = FLY_CONTAINER(timer, struct stream_watch, timer);
    const int64_t now_ms = fly_clock_boot_ms();
    struct stream_status status;

    loop_set(w->loop, timer, TICK_MS);
    reap(&w->sync);
    reap(&w->checkpoint);
    if (!stream_status_read(w->status_file, &status)) {
        return;
    }
    /* Both signals repeat: a keeper may start another program, and su stops itself if it continues
     * before its child does. */
    if (write_stream_pauses_programs(status.state, status.heard_ms, now_ms)) {
        w->signal_programs(w->group, SIGSTOP);
        w->resume_ticks = RESUME_TICKS;
    } else if (w->resume_ticks > 0) {
        w->signal_programs(w->group, SIGCONT);
        w->resume_ticks--;
    }
    if (status.state == STREAM_STATE(JOINING) || status.state == STREAM_STATE(LIVE)) {
        (void)start_if_due(w, &w->sync, SYNC_MS, keepers_sync);
    }
    if (status.state == STREAM_STATE(LIVE) && status.changes != w->checkpoint_changes &&
        start_if_due(w, &w->checkpoint, CHECKPOINT_MS, checkpoint)) {
        w->checkpoint_changes = status.changes;
    }
}

void stream_watch_start(struct stream_watch *w)
{
    w->timer.due = on_tick;
    loop_set(w->loop, &w->timer, TICK_MS);
}

void stream_watch_release_flushes(struct stream_watch *w)
{
    struct stream_status status;

    if (!stream_status_read(w->status_file, &status) || status.state != STREAM_STATE(BROKEN) ||
        status.queued == w->waived) {
        return;
    }
    w->signal_programs(w->group, SIGKILL);
    if (relay_tell(AT_FDCWD, &(struct relay_order){.verb = RELAY_WAIVE, .offset = status.queued})) {
        w->waived = status.queued;
    }
}
