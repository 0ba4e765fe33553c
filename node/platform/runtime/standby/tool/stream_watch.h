/*
 * stream_watch - the tracker's duties while its relay has a stream. It pauses the programs when the
 * standby may have been promoted, syncs the volumes each second, and keeps the dirty bitmap small.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_TOOL_STREAM_WATCH_H
#define FLY_NODE_RUNTIME_STANDBY_TOOL_STREAM_WATCH_H

#include <sys/types.h>

#include "node/platform/runtime/keeper/base/loop.h"
#include "node/platform/runtime/standby/tool/group.h"

/* Work that may wait for a disk, and therefore runs in a child. */
struct stream_job {
    pid_t pid; /* 0: it does not run */
    int64_t due_ms;
};

struct stream_watch {
    struct loop *loop;
    const struct group *group;
    int status_file;
    void (*signal_programs)(const struct group *g, int number);

    struct loop_timer timer;
    struct stream_job sync;
    struct stream_job checkpoint;
    uint64_t checkpoint_changes;
    uint64_t waived;
    unsigned resume_ticks; /* that still send SIGCONT */
};

/* The members before `timer` are set. */
void stream_watch_start(struct stream_watch *w);
/* After the lease: if a broken stream holds a flush, kills the programs and then releases it. The
 * last sync thus reaches the host's own disk, but no program sees it succeed. */
void stream_watch_release_flushes(struct stream_watch *w);

#endif
