/*
 * localhost - lets the private network reach a program that listens only on localhost.
 *
 * Firewall rules in the VM apply to what arrives at eth0 for a port without a listener. Datagrams
 * are redirected to 127.0.0.1. Connections go to the keeper, which dials both loopback addresses,
 * and waits for a program that is still starting.
 *
 * A Compose service keeps its localhost private, and may have its own firewall. It gets rules only
 * once it offers a port over IPv6 alone, and only for the proxy, which arrives over IPv4. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_LOCALHOST_H
#define FLY_NODE_RUNTIME_KEEPER_NET_LOCALHOST_H

#include "node/platform/runtime/keeper/base/child.h"
#include "node/platform/runtime/keeper/net/relay.h"

#define LOCALHOST_KEEPER                                                                           \
    UINT32_C(0x7fff0001) /* where the keeper listens; outside the range of steer.h */

struct localhost {
    const struct inside *inside;
    uint16_t web_port;
    struct fly_list *children;
    void (*changed)(struct localhost *l); /* nft has ended */

    struct relay relay;
    struct child nft; /* pid 0: the rules are loaded, or that has failed */
    bool needs_ipv6;  /* a service has offered a port over IPv6 alone, in any run */
    bool watches;     /* for such a port */
    int64_t began_ms;
    struct loop_timer timer;
};

/* The members before `relay` are set, and the others are zero. */
void localhost_init(struct localhost *l, struct loop *loop, struct output *output);
/* The VM has its eth0. Failures go to the VM's log. */
void localhost_open(struct localhost *l);
/* The program may have begun to listen. */
void localhost_review(struct localhost *l);
/* The VM has ended. What it had written to its connections still arrives. */
void localhost_shut(struct localhost *l);

#endif
