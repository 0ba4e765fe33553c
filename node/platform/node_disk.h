/*
 * node_disk - whether this machine's disk has failed: the disk of the node's state directory, or
 * that of a separate flyagent. The loop's thread only.
 *
 * Such a node keeps answering, so that it can report the failure. It renews no lease, takes no
 * replicas, and coordinates only if no other peer can.
 */
#ifndef FLY_NODE_PLATFORM_NODE_DISK_H
#define FLY_NODE_PLATFORM_NODE_DISK_H

#include <stdbool.h>
#include <stdint.h>

struct node;
struct host_facts;

/* All zero at first. */
struct node_disk {
    bool failed;
    bool verdict_is_due; /* see disk_monitor_verdict_is_due */
    bool full;           /* the node cannot store a record */
    struct disk_monitor *monitor;
    int agent_error; /* flyagent's last answer, which holds while it does not answer */
    bool asking;
    int64_t ask_ms;
};

void node_disk_turn(struct node *n, int64_t now_ms);
/* Adds the size, the free space and the verdict on the file system that stores VMs. */
void node_disk_describe(struct node *n, struct host_facts *out);
/* The agent evicts entries until the disk has room, so a lack that lasts leaves none in the trash.
 */
bool node_disk_trash_is_full(void *node);
void node_disk_fini(struct node *n);

#endif
