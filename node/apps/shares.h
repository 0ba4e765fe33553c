/*
 * shares - makes the replicas in the slices that this node leads match the records.
 */
#ifndef FLY_NODE_APPS_SHARES_H
#define FLY_NODE_APPS_SHARES_H

#include "node/apps/parts.h"

/* Nearly free while neither a record nor a program has changed. */
void shares_turn(struct reconciler *r, struct owner_now now);

#endif
