/*
 * outbound - a VM's way to the LAN and the internet. Shell.
 *
 * A routed replica uses the router's NAT while the agent says that it works, and slirp4netns
 * otherwise. Beside NAT, slirp4netns runs only for IPv6, and for the connections that it still has.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_OUTBOUND_H
#define FLY_NODE_RUNTIME_KEEPER_NET_OUTBOUND_H

#include "node/platform/runtime/keeper/net/host_router.h"
#include "node/platform/runtime/keeper/net/slirp.h"
#include "node/platform/runtime/keeper/net/slirp_flows.h"

struct outbound {
    struct slirp slirp;
    const struct host_router *router;    /* closed for a relayed VM */
    void (*changed)(struct outbound *o); /* it is no longer starting, or slirp4netns has exited */
    pid_t vm;                            /* the VM's process 1; 0: stopped */
    bool waiting;                        /* for the agent's first decision after a boot */
    bool nat;
    struct loop_watch news;
    bool by_slirp; /* the default route leads to slirp4netns */
    struct slirp_flows flows;
    struct loop_timer again;
};

/* The first members of `slirp` are set, except `changed`. */
void outbound_init(struct outbound *o, const struct host_router *router,
                   void (*changed)(struct outbound *o));
/* After ethernet_attach. Failures go to the VM's log. */
void outbound_start(struct outbound *o, pid_t vm);
/* Whether the program should wait for its network. */
bool outbound_is_starting(const struct outbound *o);
/* If slirp4netns runs, `changed` follows. */
void outbound_stop(struct outbound *o);

#endif
