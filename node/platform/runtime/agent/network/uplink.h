/*
 * uplink - the veth between the router and the host. Shell.
 *
 * The host's end has no address, so no program mistakes it for a network of the host. It is the
 * only device of the host whose settings change. Its name is flylightN, with the first N that is
 * free, and N determines the router's address. The pair ends with the router.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_NETWORK_UPLINK_H
#define FLY_NODE_RUNTIME_AGENT_NETWORK_UPLINK_H

#include <net/if.h>

#include "node/platform/runtime/keeper/net/host_router.h"

struct uplink {
    char name[IF_NAMESIZE]; /* of the host's end, and of the host's table */
    uint32_t address; /* of the router's end, in host byte order; the next one is for probes */
};

/* Creates the pair, or repairs its settings. False: errno. */
bool uplink_connect(const struct host_router *router, struct uplink *out);
/* Removes the pair and ROUTER_UPLINK_LINK. True: `out` has the name of a table that is now unused.
 */
bool uplink_remove(const struct host_router *router, struct uplink *out);

/* What the host's other devices mean for NAT. */
struct uplink_survey {
    bool has_ipv4;            /* other than loopback */
    char merges[IF_NAMESIZE]; /* one that uses LRO, whose packets cannot be forwarded; or "" */
};

/* False: errno. */
bool uplink_survey(struct uplink_survey *out);

#endif
