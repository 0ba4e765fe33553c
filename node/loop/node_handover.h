/*
 * node_handover - an orderly stop is an announced crash: which of the users' calls wait at an edge
 * while a slice changes its leader.
 */
#ifndef FLY_NODE_LOOP_NODE_HANDOVER_H
#define FLY_NODE_LOOP_NODE_HANDOVER_H

#include "gossip/gossip.h"
#include "node/server/method.h"

struct node;

struct node_handover {
    uint64_t transits;      /* a digest of the peers that are stopping or starting; 0: none is */
    int64_t until_ms;       /* no call waits for the latest of them beyond this time */
    int64_t doubt_until_ms; /* failed calls are repeated until then, in case gossip is late */
};

/* Every half second, and whenever members changed. */
void node_handover_look(struct node *n, int64_t now_ms);
/* After seating_tell. */
void node_handover_tell(const struct node *n, struct gossip_meta *meta);

/* Whether a call that has just arrived should wait. */
bool node_handover_delays(const struct node *n, const struct rpc_call *call, int64_t now_ms);
/* As front_config.defer. */
bool node_handover_retries(void *user, struct rpc_call *call, uint32_t slice);
/* Whether the call is being handled again. */
bool node_handover_repeats(const struct rpc_call *call);

#endif
