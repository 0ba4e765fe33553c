/*
 * wires - connections to members of the nodes' own etcd. These listen on sockets in their nodes'
 * folders alone, so the nodes carry the bytes, in streams of Council.Carry: addresses, certificates
 * and firewalls are those of the nodes. Shell; the loop's thread.
 */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_WIRES_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_WIRES_H

#include <uv.h>

#include "node/cluster/peers/links.h"
#include "proto/rpc/server.h"

enum { WIRES_MAX = 256 };

/* Who wants it. */
enum wire_for { WIRE_CLIENT = 1, WIRE_MEMBER = 2 };

struct wires;

struct wires_config {
    uv_loop_t *loop;
    struct links *links;
    /* A connected socket to this node's own member; -1: it has none with this seat. */
    int (*reach)(void *user, const struct node_id *caller, uint32_t seat, enum wire_for who);
    /* Any thread: has wires_turn called soon, on the loop's. */
    void (*ring)(void *user);
    void *user;
};

struct wires *wires_create(const struct wires_config *config);
/* Cuts them all; their handles close in the loop's next turns. */
void wires_stop(struct wires *all);
/* After those turns. NULL is fine. */
void wires_destroy(struct wires *all);
void wires_turn(struct wires *all);

/* Joins the socket, which is taken over, with the member of that seat at another node. */
void wires_join(struct wires *all, const struct node_id *node, uint32_t seat, enum wire_for who,
                int fd);
/* Takes a Council.Carry over. */
void wires_serve(struct wires *all, struct rpc_call *call);

#endif
