/* version_probe - asks an etcd member for its cluster's version, on a worker thread. Shell. */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_VERSION_PROBE_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_VERSION_PROBE_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

struct version_probe {
    uv_loop_t *loop;
    void (*done)(struct version_probe *probe); /* on the loop's thread */
    bool runs;
    uint32_t minor; /* of 3.MINOR, in `done`; 0: there was no answer */
    int fd;
    uv_work_t work;
};

/* Takes over `fd`, which is connected to a member's client socket. */
void version_probe_begin(struct version_probe *probe, int fd);
/* `done` follows soon, if the probe runs. */
void version_probe_cancel(struct version_probe *probe);

#endif
