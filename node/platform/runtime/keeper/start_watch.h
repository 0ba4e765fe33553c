/*
 * start_watch - observes whether a starting program writes to its volumes, so that a rollout does
 * not stop it halfway. The result is the file `start` in the VM's directory. Shell.
 *
 * fanotify(7) reports a write at once, even if it stays in the page cache. It reports none through
 * mmap, which mapped_writes.h observes instead. Without fanotify, there is no file.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_START_WATCH_H
#define FLY_NODE_RUNTIME_KEEPER_START_WATCH_H

#include <stdbool.h>
#include <stdint.h>

#include "node/platform/runtime/keeper/base/loop.h"
#include "node/platform/runtime/keeper/base/start_state.h"
#include "node/platform/runtime/keeper/base/vm.h"
#include "node/platform/runtime/keeper/database_guard.h"
#include "node/platform/runtime/keeper/fs/volume_mounts.h"
#include "node/platform/runtime/keeper/net/inside.h"
#include "node/platform/runtime/keeper/oci/cgroup.h"
#include "node/platform/runtime/keeper/traffic.h"

struct start_watch {
    struct loop *loop;
    const struct vm *vm;
    const struct life *life;
    const struct inside *inside;
    const struct cgroup *cgroup;
    const struct volume_mounts *volumes;
    struct traffic traffic;
    struct database_guard databases;
    int64_t mapped_ms;  /* when to look at mapped files next */
    int64_t changed_ns; /* the latest change of one, by the wall clock */
    int events;         /* -1: it does not watch */
    struct start_state state;
    struct loop_timer timer;
};

/* The caller has set the five pointers up to `cgroup`. */
void start_watch_init(struct start_watch *w, struct output *output);
/* The volumes are mounted, and the program is about to start. The watch ends by itself. */
void start_watch_begin(struct start_watch *w, const struct volume_mounts *volumes);
/* The program is not running, and has left no process. */
void start_watch_rest(struct start_watch *w);

#endif
