/*
 * front - the entry points of a node's RPC front, for the loop.
 */
#ifndef FLY_NODE_LOOP_FRONT_H
#define FLY_NODE_LOOP_FRONT_H

#include "node/server/front.h"

struct front *front_create(const struct front_config *config);
/* FLY_CHECKs that it is idle. NULL is fine. */
void front_destroy(struct front *f);
/* The host outlives the front's last call; NULL: it is gone. */
void front_attach(struct front *f, struct host *host);

/* Checks and routes a call, which is answered now or later. */
void front_call(struct front *f, struct rpc_call *call, struct owner_now now);
void front_cancel(struct front *f, struct rpc_call *call);
void front_writable(struct front *f, struct rpc_call *call);

/* Launches whose time has come; watchers that can be told something. */
void front_tick(struct front *f, struct owner_now now);
int64_t front_deadline(const struct front *f);
/* The cluster is known here, as far as it can be: until then users are told to try again, or what
 * this node does not know of yet would be told not to be there. */
void front_open(struct front *f);
/* The URL of the RPC server, which is borrowed until the front stops. */
void front_listens(struct front *f, const char *url);
/* Refuses new calls and ends the watchers; launches under way may go on. */
void front_stop(struct front *f);
/* Answers everything that is left: launches UNKNOWN or NOT_DONE as they stand. */
void front_abandon(struct front *f, struct owner_now now);
/* No call is held here any more. */
bool front_idle(const struct front *f);

#endif
