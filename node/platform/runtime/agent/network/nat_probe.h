/*
 * nat_probe - observes whether the host's firewall passes the traffic of replicas. Shell.
 *
 * A datagram from the router goes to the uplink's second address. The host forwards and masquerades
 * it like any outbound packet, but its route leads back to the router. The router answers it, and
 * then sends a datagram to the host itself. No packet leaves the machine.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_NETWORK_NAT_PROBE_H
#define FLY_NODE_RUNTIME_AGENT_NETWORK_NAT_PROBE_H

#include <netinet/in.h>

#include "node/platform/runtime/agent/network/uplink.h"
#include "node/platform/runtime/keeper/base/loop.h"

/* In order. Each leg ends at a socket of its own. */
enum nat_leg { NAT_LEG_FORWARD, NAT_LEG_REPLY, NAT_LEG_INPUT, NAT_LEGS };

struct nat_probe {
    struct loop *loop;
    /* `reached` is the leg that lost the datagram, or NAT_LEGS. */
    void (*done)(struct nat_probe *probe, enum nat_leg reached);
    enum nat_leg leg;
    int sockets[NAT_LEGS];   /* -1: closed, or in `watch` */
    struct loop_watch watch; /* for the current leg; -1: no probe runs */
    struct loop_timer late;
    uint64_t token;      /* the payload, which differs for each probe */
    struct in_addr host; /* the address that the host's NAT chose */
};

void nat_probe_init(struct nat_probe *probe, struct loop *loop,
                    void (*done)(struct nat_probe *probe, enum nat_leg reached));
/* Replaces a probe that runs. False: errno, and `done` does not follow. */
bool nat_probe_start(struct nat_probe *probe, const struct host_router *router,
                     const struct uplink *u);
void nat_probe_stop(struct nat_probe *probe);

#endif
