/*
 * supervisor - the tracker's own process: it runs qemu-storage-daemon and enforces the lease.
 *
 * It outlives node and agent. When the lease ends it kills the programs, lets their volumes be
 * synced and unmounted for up to SYNC_LIMIT_MS, and then kills the daemon. The dead FUSE mounts
 * stay over the images, so that nothing writes to them until the node has decided.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_TOOL_SUPERVISOR_H
#define FLY_NODE_RUNTIME_STANDBY_TOOL_SUPERVISOR_H

#include "node/platform/runtime/standby/tool/group.h"

#define SUPERVISOR_DAEMON "qemu-storage-daemon"
/* An empty file. Trackers before 0.16.0 leave none, and kill the daemon without a sync. */
#define SUPERVISOR_SYNCS "tracker-syncs"

/* In the group's directory. The daemon inherits the open images. `relayed_images` lists their
 * descriptors for a relay, or is NULL. */
_Noreturn void supervisor_run(const char *state_dir, int64_t until_ms, const char *relayed_images);

#endif
