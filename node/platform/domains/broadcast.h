/*
 * broadcast - calls one method on all other live peers and edges, and waits up to 3 seconds for
 * them. It repeats a call whose link is not yet open.
 */
#ifndef FLY_NODE_DOMAINS_BROADCAST_H
#define FLY_NODE_DOMAINS_BROADCAST_H

#include "node/platform/platform_base/handler.h"
#include "node/server/forward.h"
#include "node/server/front_timers.h"

/* Embed it in the operation, and fill in the first group. */
struct broadcast {
    const struct rpc_method *method;
    const ProtobufCMessage *request;      /* borrowed until `done`, like the next one */
    const ProtobufCMessage *edge_request; /* for edges that are not peers */
    /* May be NULL. Runs once for each node. `reply` NULL: the node did not answer. */
    void (*answer)(struct broadcast *b, const char *node, bool is_edge,
                   const ProtobufCMessage *reply);
    /* Never runs before broadcast_start returns. May free the struct. */
    void (*done)(struct broadcast *b);

    struct front *f;
    struct fanout fan;
    struct front_timer timer;
    bool timer_is_set; /* the timer holds `fan` */
    int64_t until_ms;
    struct broadcast_target *targets;
    size_t count;
};

void broadcast_start(struct front *f, struct broadcast *b);
/* A live member that stores domain records, with one of these roles. */
bool broadcast_reaches(const struct gossip_member *m, uint32_t roles);

#endif
