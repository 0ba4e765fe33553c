/*
 * nat - gives routed replicas the kernel's NAT, while the host allows it. The agent's thread.
 *
 * Each check repairs the uplink and the host's table, and then sends a probe. The result is a note
 * of the router, which keepers follow (node/platform/runtime/keeper/net/outbound.h). A change of
 * the host's nftables rules or addresses starts a check. Legacy iptables has no events, so checks
 * also repeat.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_NETWORK_NAT_H
#define FLY_NODE_RUNTIME_AGENT_NETWORK_NAT_H

#include <stddef.h>

#include "node/platform/runtime/keeper/base/loop.h"
#include "node/platform/runtime/keeper/net/host_router.h"

enum { NAT_REPORT_MAX = 1024 };

struct nat;

/* `router` is borrowed, and must be open for nat_want. `directory` is the router's. */
struct nat *nat_create(struct loop *loop, const struct host_router *router, const char *directory);
/* Replicas that still run keep their NAT. */
void nat_destroy(struct nat *nat);
/* The host's setting. False undoes what this or an earlier agent has set up. */
void nat_want(struct nat *nat, bool wanted);
/* Packs a fly.v1.NetworkReport, which is empty until the first check ends. Returns its size. */
size_t nat_report(const struct nat *nat, uint8_t out[static NAT_REPORT_MAX]);

#endif
