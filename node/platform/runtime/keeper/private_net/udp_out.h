/*
 * udp_out - carries the datagrams that a VM sends to names of its private network, and their
 * replies. Each name and port gets one datagram stream, which ends when it is idle. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_UDP_OUT_H
#define FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_UDP_OUT_H

#include "node/platform/runtime/keeper/net/datagram.h"
#include "node/platform/runtime/keeper/private_net/link_ask.h"

struct udp_out {
    struct link_asker *asker;
    const int *raw; /* for steer_reply() */

    struct fly_list channels; /* the most recently used last */
    int count;
    struct loop_timer expiry;
};

/* The members before `channels` are set. */
void udp_out_init(struct udp_out *out);
/* Drops the datagram if `to` belongs to no name, or if the stream is full. */
void udp_out_send(struct udp_out *out, const struct sockaddr_in *to,
                  const struct datagram *datagram);

#endif
