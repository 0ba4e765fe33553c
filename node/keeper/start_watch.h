/*
 * start_watch - observes whether a starting program writes to its volumes, so that a rollout does
 * not stop it halfway. The result is the file `start` in the VM's directory. Shell.
 *
 * fanotify(7) reports a write at once, even if it stays in the page cache, but reports none through
 * mmap. Without fanotify, there is no file.
 */
#ifndef FLY_NODE_KEEPER_START_WATCH_H
#define FLY_NODE_KEEPER_START_WATCH_H

#include <stdbool.h>
#include <stdint.h>

#include "node/keeper/base/loop.h"
#include "node/keeper/base/start_state.h"
#include "node/keeper/base/vm.h"
#include "node/keeper/fs/volume_mounts.h"
#include "node/keeper/net/inside.h"

struct start_watch {
    struct loop *loop;
    const struct vm *vm;
    const struct life *life;
    const struct inside *inside;
    int events; /* -1: it does not watch */
    struct start_state state;
    struct loop_timer timer;
};

/* The caller has set the four pointers. */
void start_watch_init(struct start_watch *w);
/* The volumes are mounted, and the program is about to start. The watch ends by itself. */
void start_watch_begin(struct start_watch *w, const struct volume_mounts *volumes);

#endif
