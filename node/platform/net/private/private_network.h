/*
 * private_network - the node's part in the network of routed replicas (decision 0045). It keeps the
 * agent's plan for the router current, and directs the carrier between hosts. Shell; the loop's
 * thread.
 *
 * Every function accepts NULL, which is the network of a node that runs no programs.
 */
#ifndef FLY_NODE_NET_PRIVATE_PRIVATE_NETWORK_H
#define FLY_NODE_NET_PRIVATE_PRIVATE_NETWORK_H

#include "node/platform/net/proxy/proxy_access.h"
#include "node/platform/net/tunnel/tunnel.h"
#include "node/platform/runtime/agent/agent.h"
#include "proto/model/host/host_facts.h"

struct private_network;

struct private_network_config {
    struct tunnels_config node; /* its `ring` must lead to private_network_move */
    bool nat;                   /* the setting `outbound` */
    int directory;              /* the state directory; borrowed */
    /* False for a revoked node. */
    bool (*accepts)(void *user, const struct node_id *id);
    uint64_t (*apps_version)(void *user);
    /* Sends AGENT_NETWORK, whose answer goes to private_network_told. False: not now. */
    bool (*ask)(void *user, struct fly_bytes plan);
};

struct private_network *private_network_create(const struct private_network_config *config);
/* The carrier goes on for the next node, unless `for_good`. Handles close in the loop's next turns.
 */
void private_network_stop(struct private_network *p, bool for_good);
/* After those turns. */
void private_network_destroy(struct private_network *p);

/* Returns whether private_network_outranks has become true for a replica of this host, or
 * private_network_obstacle has changed. */
bool private_network_tick(struct private_network *p, int64_t now_ms);
int64_t private_network_deadline(const struct private_network *p);
void private_network_move(struct private_network *p);

void private_network_told(struct private_network *p, const struct agent_told *told);
/* The node has lost its agent. The next one may have a new router. */
void private_network_again(struct private_network *p);
/* Takes over the descriptor of AGENT_PACKETS. */
void private_network_take_device(struct private_network *p, int fd);
/* Takes over a socket that has sent CARRIER_MARKER. */
void private_network_take_socket(struct private_network *p, int fd);
/* Takes over a Slice.Dial about packets, with the key that it offers. */
void private_network_serve(struct private_network *p, struct rpc_call *call, struct fly_bytes key);

/* This node has an HAProxy, and its host ports listen at `bind`. The result lasts as long as the
 * network. */
const struct proxy_access *private_network_add_proxy(struct private_network *p, const char *bind);

/* Whether an older replica has the VM's address. */
bool private_network_outranks(const struct private_network *p, uint64_t vm);
/* Whether the rules for this routed replica of this host have failed to load. */
bool private_network_omits(const struct private_network *p, uint64_t vm);
/* Why the router keeps failing to load rules for new replicas; NULL: it does not. */
const char *private_network_obstacle(const struct private_network *p);
/* Why the router does not follow the plan; NULL: nothing is known to be wrong. */
const char *private_network_fault(const struct private_network *p);
/* For `flyrpc doctor`. */
void private_network_describe(struct private_network *p, struct host_network *out);

#endif
