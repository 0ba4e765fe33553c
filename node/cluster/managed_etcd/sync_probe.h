/*
 * sync_probe - how long a disk takes to make a page durable. A thread of the pool writes some into
 * a file `probe`, and removes it. Shell; the loop's thread.
 */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_SYNC_PROBE_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_SYNC_PROBE_H

#include <stdbool.h>
#include <uv.h>

struct sync_probe {
    uv_loop_t *loop;
    int dir;
    void (*done)(struct sync_probe *probe);

    uint32_t sync_ms; /* the median of the last time, as gossip tells it; 0: quick, or not known */
    bool runs;
    uint32_t found_ms; /* the thread's */
    uv_work_t work;
};

/* What stands before `sync_ms` is set, and it does not run. */
void sync_probe_begin(struct sync_probe *probe);

#endif
