/*
 * upkeep_plan - when a member of the nodes' own etcd compacts the history and defragments its
 * database file. Pure.
 */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_UPKEEP_PLAN_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_UPKEEP_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    UPKEEP_COMPACT_BYTES = 8 << 20, /* etcd's periodic compaction is enough for less data */
    UPKEEP_SLACK_BYTES = 32 << 20,  /* a file may hold twice its data, plus this */
    UPKEEP_SPARSE_MS = 20000,       /* a busy store reuses its free pages sooner */
    UPKEEP_LAG_ENTRIES = 1000,      /* a healthy member is at most this far behind */
};

/* A member's answer to Maintenance.Status. */
struct upkeep_status {
    uint64_t id;
    uint64_t leader; /* 0: none */
    uint64_t committed;
    uint64_t applied;
    int64_t revision;
    int64_t file_bytes;
    int64_t used_bytes;
    bool learner;
};

/* Starts zeroed. */
struct upkeep_plan {
    int64_t compacted; /* the revision of the last compaction */
    bool stale;        /* used_bytes may still include the pages that the compaction freed */
    bool sparse;
    int64_t sparse_since_ms;
};

enum upkeep_action {
    UPKEEP_WAIT,
    UPKEEP_COMPACT,
    UPKEEP_RECOUNT,    /* write something: etcd counts free pages only when it commits */
    UPKEEP_DEFRAGMENT, /* if upkeep_may_defragment agrees */
};

/* The next action for this node's member. */
enum upkeep_action upkeep_next(struct upkeep_plan *plan, const struct upkeep_status *own,
                               int64_t now_ms);

/* A member serves no client while it defragments, and writes a second file. It may start only if
 * all `members` are healthy and its disk has space. answers[0] is its own status. */
bool upkeep_may_defragment(const struct upkeep_status *answers, size_t count, size_t members,
                           int64_t disk_free_bytes);

#endif
