/*
 * udp_in - delivers the datagrams of streams (datagram.h) to a VM's program. Each peer gets a
 * socket in the VM's network, called a flow, so that replies find their way back. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_UDP_IN_H
#define FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_UDP_IN_H

#include "node/platform/runtime/keeper/net/inside.h"

enum {
    UDP_FLOWS_MAX = 8192, /* a further peer replaces the one that has been silent longest */
    UDP_BUCKETS = 512,
};

struct udp_in {
    struct loop *loop;
    const struct inside *inside;
    bool (*starting)(const struct udp_in *in); /* the program may bind its port soon */

    struct fly_list streams;
    struct fly_list flows;    /* the most recently used last */
    struct fly_list *buckets; /* of the flows; allocated with the first stream */
    int flow_count;
    struct loop_timer expiry;
};

/* The members before `streams` are set. */
void udp_in_init(struct udp_in *in);
/* Takes `fd` over. The program sees the peers' addresses only if the port is `published`: another
 * VM could forge them. `neighbor`: they come from a VM of the same owner. */
void udp_in_serve(struct udp_in *in, int fd, uint16_t port, bool published, bool neighbor);
/* The VM's network has ended. Streams that wait for the program to wake stay open. */
void udp_in_shut(struct udp_in *in);

#endif
