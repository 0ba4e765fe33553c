/*
 * memory_watch - notices when the kernel kills a process of the VM for lack of memory, while the
 * VM's main process survives or exits with 0. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_MEMORY_WATCH_H
#define FLY_NODE_RUNTIME_KEEPER_MEMORY_WATCH_H

#include "node/platform/runtime/keeper/base/loop.h"
#include "node/platform/runtime/keeper/oci/run.h"

struct memory_watch {
    struct run *run;
    void (*changed)(struct memory_watch *watch); /* `killed` has, and the caller did not cause it */

    bool killed; /* within the last hour */
    int64_t killed_ms;
    uint64_t reported; /* kills in this run */
    bool running;
    struct loop_timer timer;
};

/* The program has begun to run. */
void memory_watch_begin(struct memory_watch *w);
/* The program has ended. A failure has a cause of its own, which replaces the report. */
void memory_watch_end(struct memory_watch *w, struct life_end end);

#endif
