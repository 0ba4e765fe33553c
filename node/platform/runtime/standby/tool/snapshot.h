/*
 * snapshot - a readable view of all of a group's volumes at one moment, while their VMs write on.
 *
 * A copy-before-write filter saves overwritten blocks in a local scratch file. If that fails, the
 * snapshot breaks and the VM's write succeeds. Each round starts a dirty bitmap named after it,
 * just before its moment.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_TOOL_SNAPSHOT_H
#define FLY_NODE_RUNTIME_STANDBY_TOOL_SNAPSHOT_H

#include "node/platform/runtime/standby/tool/group.h"

#define SNAPSHOT_STAMP "stamp-" /* begins the name of a bitmap that outlasts the rounds */

struct snapshot_volume {
    uint64_t size;
    bool reserved;   /* all blocks are allocated */
    int64_t changed; /* bytes that are dirty in the bitmap of the base; -1: there is none */
};

/* Connects to the daemon, clears what an earlier round left, and describes the volumes. */
void snapshot_inspect(const struct group *g, uint64_t base, struct snapshot_volume *volumes);
/* `base` 0: without the changes since an earlier round. `round` 0: the bitmaps stay as they are. */
void snapshot_take(const struct group *g, const struct snapshot_volume *volumes, uint64_t base,
                   uint64_t round);
/* The same, but with only the map SNAPSHOT_CHANGED. It needs no scratch file. */
void snapshot_take_map(const struct group *g, const struct snapshot_volume *volumes, uint64_t base,
                       uint64_t round);
void snapshot_release(void);
/* From now on, snapshots save overwritten blocks in memory instead of on the disk. */
void snapshot_use_memory(void);
/* What the snapshot has saved there so far. */
uint64_t snapshot_memory_bytes(void);

enum snapshot_map { SNAPSHOT_ALLOCATED, SNAPSHOT_CHANGED };

/* The following functions read this volume. */
void snapshot_select(const struct group *g, size_t volume);
/* The first run of such bytes in [*start, limit). False: there is none. */
bool snapshot_next(enum snapshot_map map, uint64_t *start, uint64_t *end, uint64_t limit);
void snapshot_read(uint8_t *data, uint64_t offset, size_t size);

#endif
