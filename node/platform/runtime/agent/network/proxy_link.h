/*
 * proxy_link - the veth through which the host's HAProxy enters the router
 * (node/platform/runtime/keeper/net/proxy_path.h). The agent's thread.
 *
 * The host's end is flyproxyN, with the first N that is free. It has no address and no rule in the
 * host's firewall. A BPF filter on the device lets only HAProxy's user open connections. The pair,
 * its routes and the filter end with the router.
 *
 * A probe connects as HAProxy would, because the host's firewall or a VPN may block the path.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_NETWORK_PROXY_LINK_H
#define FLY_NODE_RUNTIME_AGENT_NETWORK_PROXY_LINK_H

#include "node/platform/runtime/keeper/net/host_router.h"

struct proxy_link {
    uint32_t subnet;    /* that stands for the private one; 0: the path is not known to work */
    char obstacle[160]; /* why it does not work; "": it does, or that is not known yet */
    bool checking;      /* the next call should follow soon */

    uint32_t connected; /* `subnet`, once the pair is set up */
    uint32_t user;
    int listener; /* these two: the probe's; -1: none */
    int caller;
    int64_t failing_ms; /* since when; 0: the last probe succeeded */
    int64_t worked_ms;
};

void proxy_link_init(struct proxy_link *link);
/* Sets the pair up if necessary, and takes the next step of a probe. Never waits. `has_rules`: the
 * router is known to have this version's rules, so a failure is not the router's. */
void proxy_link_check(struct proxy_link *link, const struct host_router *router, uint32_t user,
                      bool has_rules);
/* The pair stays. */
void proxy_link_fini(struct proxy_link *link);

#endif
