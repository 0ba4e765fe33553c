/*
 * doors - the sockets of the nodes' own etcd: where this node's member listens, and one for each
 * other member, on which this node listens for it. All are called like their members, and stand in
 * one folder. Shell; the loop's thread.
 */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_DOORS_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_DOORS_H

#include <sys/un.h>
#include <uv.h>

#include "node/cluster/managed_etcd/council.h"
#include "node/cluster/managed_etcd/council_name.h"
#include "node/cluster/managed_etcd/wires.h"

enum { DOORS_NAME_SIZE = 2 * COUNCIL_NAME_SIZE };

/* "NAME:1" for members, "client-NAME:1" for nodes. */
void doors_name(const struct node_id *node, uint32_t seat, enum wire_for who,
                char out[static DOORS_NAME_SIZE]);
/* A folder's path may be longer than an address has room for. */
struct sockaddr_un doors_address(int dir, const char *name);

struct doors;

struct doors_config {
    uv_loop_t *loop;
    int dir; /* open as long as they are */
    /* Somebody wants to speak to that member: takes the socket over. */
    void (*wanted)(void *user, const struct node_id *node, uint32_t seat, int fd);
    void *user;
};

struct doors *doors_create(const struct doors_config *config);
/* closed() follows from the loop, or at once. */
void doors_close(struct doors *d, void (*closed)(void *user), void *user);
/* The member of this node has that seat; 0: none. */
void doors_know(struct doors *d, const struct node_id *node, uint32_t seat);

#endif
