/*
 * rules - the firewall rules of the host's router, as input for nft(8). Pure, but for the heap.
 *
 * Only the first packet of a connection is examined; the kernel tracks the rest. Nothing passes
 * that the plan does not allow. A packet that a later plan may allow is dropped and not refused, so
 * that its sender repeats it.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_NETWORK_RULES_H
#define FLY_NODE_RUNTIME_AGENT_NETWORK_RULES_H

#include <stdbool.h>

#include "fly/v1/network.pb-c.h"

/* Pairs of a replica on this host and a group or port that it may reach. */
enum { RULES_PERMISSIONS_MAX = 1 << 20 };

/* Whether all addresses are in their part of the subnet, no address has two meanings, and all
 * indexes and sizes are in range. */
bool rules_plan_valid(const Fly__V1__NetworkPlan *plan);
/* The plan is valid. The text replaces all rules at once, and the caller frees it. */
char *rules_text(const Fly__V1__NetworkPlan *plan);

#endif
