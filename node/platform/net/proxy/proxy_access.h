/*
 * proxy_access - which replicas of this host its HAProxy reaches through the router, according to
 * the agent's reports. See decision 0099. Shell; the loop's thread.
 */
#ifndef FLY_NODE_NET_PROXY_PROXY_ACCESS_H
#define FLY_NODE_NET_PROXY_PROXY_ACCESS_H

#include "fly/v1/network.pb-c.h"
#include "proto/model/ports/subnet.h"

/* Initially all zero, but for the first two members. */
struct proxy_access {
    uint32_t tag;        /* of this host's slice */
    uint32_t web_caller; /* proxy_path_web_caller; 0: web ports keep the relay */

    bool wanted;     /* this node has an HAProxy */
    bool known;      /* the agent has decided, or the host has no routed replica */
    bool checking;   /* the agent should be asked again soon */
    uint32_t subnet; /* 0: the path does not work */
    bool warned;
    uint64_t version; /* grows with each change */
};

void proxy_access_ask(const struct proxy_access *access, Fly__V1__NetworkPlan *plan);
void proxy_access_take(struct proxy_access *access, const Fly__V1__NetworkReport *report);
/* The node sends the agent no plan, so no report will come. */
void proxy_access_rest(struct proxy_access *access);

/* The address to which HAProxy connects for this routed replica; 0: there is none. `access` may be
 * NULL. */
uint32_t proxy_access_address(const struct proxy_access *access, uint64_t vm);

#endif
