/*
 * sync - pulls records from peers, and tells the coordinator which apps need a decision.
 *
 * A round of syncs ends when every live peer, and etcd, has been read since the round began.
 */
#ifndef FLY_NODE_APPS_SYNC_H
#define FLY_NODE_APPS_SYNC_H

#include "node/platform/apps/records/shared_state.h"

void sync_turn(struct reconciler *r, int64_t now_ms);
/* The handler of AppNodes.Sync. */
front_handler sync_serve;

#endif
