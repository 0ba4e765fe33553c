/*
 * tracker - puts qemu-storage-daemon between a group's images and their VMs, and takes it away.
 *
 * The daemon holds the lock on each image, and exports the image by FUSE over the image's own path.
 * Keepers and volumes.sh therefore use a tracked volume like any other. For volume N it has the
 * nodes diskN (the file, with the dirty bitmaps) and topN above it, which is exported as fuseN.
 * With a relay, diskN is above an NBD connection to that relay instead.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_TOOL_TRACKER_H
#define FLY_NODE_RUNTIME_STANDBY_TOOL_TRACKER_H

#include "node/platform/runtime/standby/tool/group.h"
#include "proto/base/process.h"

/* Fails unless the host can run the daemon. */
void tracker_check(void);
/* Starts the daemon unless it runs, and exports the volumes. VMs that have them mounted are ended.
 * `round` is not 0 if the images are exactly that round. A daemon restarts if it differs in
 * `relayed`. */
void tracker_start(const struct group *g, int64_t until_ms, uint64_t round, bool relayed);
/* Stops the VMs gracefully, and ends the exports. The daemon keeps its bitmaps. */
void tracker_seal(const struct group *g);
/* Ends the lease at once, and waits until nothing has the images open for writing. */
void tracker_stop(const struct group *g);
/* Stops the VMs gracefully, ends the daemon, and returns the volumes to the direct path. */
void tracker_release(const struct group *g);
/* Starts a bitmap of the writes that follow `round`. */
void tracker_add_bitmap(size_t volume, const char *name, bool disabled);
/* Replaces the daemon's connection to the relay, so that it has the image's present size. */
void tracker_reconnect_relay(size_t volume);
/* Starts flyvolume as a process that outlives the agent. `process.argv` has only the arguments.
 * -1: errno. */
pid_t tracker_spawn_self(const struct group *g, struct fly_process process);

#endif
