/*
 * node_fallback - carries gossip over the links between nodes while UDP is in doubt, and finds
 * whether this node hears only a minority. node/cluster/core/fallback.h and mandate.h decide.
 */
#ifndef FLY_NODE_LOOP_NODE_FALLBACK_H
#define FLY_NODE_LOOP_NODE_FALLBACK_H

#include "fly/v1/admin.pb-c.h"
#include "gossip/gossip.h"

struct node;

/* Call it as soon as the directory has changed. */
void node_fallback_review(struct node *n, int64_t now_ms);
/* Sets `udp_lost_to` and `udp_lost_from`. */
void node_fallback_describe(const struct node *n, const struct node_id *id, int64_t now_ms,
                            Fly__V1__Member *out);

#endif
