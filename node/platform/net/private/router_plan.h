/*
 * router_plan - derives what a host's router must do from the app records and the VMs. Pure, but
 * for the heap.
 *
 * The plan has only the users who have a routed replica on this host. It never connects two users:
 * keepers relay those links.
 */
#ifndef FLY_NODE_NET_PRIVATE_ROUTER_PLAN_H
#define FLY_NODE_NET_PRIVATE_ROUTER_PLAN_H

#include "fly/v1/network.pb-c.h"
#include "node/platform/net/private/owners.h"

struct router_view {
    const struct tunnel_view *view;
    const struct owners *owners;
    uint32_t tag; /* of this host's slice */
    /* Whether another host has been away for so long that its connections end. */
    bool (*lost)(const void *user, uint32_t tag);
    const void *user;
};

/* Free it with fly__v1__network_plan__free_unpacked. */
Fly__V1__NetworkPlan *router_plan_make(const struct router_view *v);

#endif
