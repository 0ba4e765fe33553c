/*
 * old_host - passes packets between the carrier and a node of 0.14.0, which has no carrier. Each of
 * the two nodes asks the other for its packets, in one stream of Slice.Dial. Shell; the loop's
 * thread.
 */
#ifndef FLY_NODE_NET_PRIVATE_OLD_HOST_H
#define FLY_NODE_NET_PRIVATE_OLD_HOST_H

#include "node/platform/net/tunnel/tunnel.h"

struct old_host;

/* Takes over `fd`, the node's end of CARRIER_RELAY. `node` is borrowed, and its `ring` must lead to
 * old_host_move. */
struct old_host *old_host_open(const struct tunnels_config *node, int fd);
/* Ends both streams. Its handle closes in the loop's next turns. NULL is fine. */
void old_host_close(struct old_host *host);

/* Takes over the other node's request for packets. */
void old_host_serve(struct old_host *host, struct rpc_call *call);
/* Asks the other node for its packets. False: there is no link to it. */
bool old_host_ask(struct old_host *host, const struct node_id *id);
bool old_host_is_asked(const struct old_host *host);
/* The carrier has closed its end. */
bool old_host_is_broken(const struct old_host *host);
void old_host_move(struct old_host *host);

#endif
