/*
 * keepers - the keepers of the VMs that use a group's volumes. If they are ended, the agent starts
 * new ones when the group is permitted again.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_TOOL_KEEPERS_H
#define FLY_NODE_RUNTIME_STANDBY_TOOL_KEEPERS_H

#include <sys/types.h>

#include "node/platform/runtime/standby/tool/group.h"

/* Returns when they have exited. `gracefully`: each program gets its stop signal and timeout. */
void keepers_end(const struct group *g, bool gracefully);
/* Kills the programs even if their keepers hang, syncs the volumes, and waits for the keepers. A
 * failed sync leaves a sync_note. So does any mounted volume that is no longer `exported`. */
void keepers_kill_and_sync(const struct group *g, bool exported);
/* Leaves the sync_note of a failed sync for each volume. */
void keepers_note_loss(const struct group *g);
/* Flushes what the programs have written to the volumes without syncing it. */
void keepers_sync(const struct group *g);
/* The root directory of the file system on that device. -1: no keeper has mounted it. */
int keepers_open_mount(const struct group *g, dev_t device);
/* Whether a VM of this host names one of the volumes, running or not. */
bool keepers_any(const struct group *g);

#endif
