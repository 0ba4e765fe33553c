/*
 * stats - what a VM takes: cores, memory, processes, and the disk below its /data. Shell.
 *
 * Only while somebody asks it looks each second, and for some minutes more, so that whoever comes
 * back finds the time between. Then the keeper sleeps again.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_OCI_STATS_H
#define FLY_NODE_RUNTIME_KEEPER_OCI_STATS_H

#include <stdbool.h>
#include <stdint.h>

#include "node/platform/runtime/keeper/base/child.h"
#include "node/platform/runtime/keeper/base/loop.h"
#include "node/platform/runtime/keeper/fs/disk.h"
#include "node/platform/runtime/keeper/oci/cgroup.h"

enum {
    STATS_FIRST_MS = 250, /* cores in use are a difference: the first answer needs so long */
    STATS_EVERY_MS = 1000,
    STATS_KEPT = 300,
    STATS_IDLE_MS = STATS_KEPT * STATS_EVERY_MS,
    STATS_DISK_MS = 10000, /* between two looks at the disk; ten times what the last one took */
};

struct stats_sample {
    int64_t at_ms;       /* wall clock */
    uint32_t millicores; /* in use since the one before */
    uint64_t memory_bytes;
};

struct stats {
    struct loop *loop;
    struct fly_list *children;
    const struct cgroup *cgroup;
    const struct disk *disk;
    /* There is a new sample. */
    void (*sampled)(struct stats *stats);

    int64_t
        started_ms; /* the program, by the wall clock; 0: it does not run. The keeper's to set */
    struct loop_timer tick;
    int64_t asked_ms;      /* boot clock */
    int64_t looked_ms;     /* boot clock; 0: not yet */
    struct cgroup_use use; /* then */
    uint32_t count;        /* samples that are kept */
    uint32_t next;         /* place of the next one */
    struct stats_sample samples[STATS_KEPT];
    struct child du;
    int du_file; /* what it prints */
    int64_t du_began_ms;
    int64_t du_again_ms;     /* not before */
    uint64_t disk_bytes;     /* 0: not known yet */
    uint64_t disk_max_bytes; /* 0: no limit */
    bool disk_full;
};

/* What stands before `started_ms` is set, and the rest zero. True: there is something to tell now;
 * else `sampled` follows soon. */
bool stats_ask(struct stats *s);
/* One JSON object, to be freed; all times in ms, samples as [at, millicores, bytes]:
 * {"started":…,"memory":…,"processes":…,"disk":…,"disk_max":…,"disk_full":…,"samples":[[…],…]}
 * Without a limit disk_max is 0. */
char *stats_encode(const struct stats *s);

#endif
