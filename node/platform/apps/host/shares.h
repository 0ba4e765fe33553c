/*
 * shares - makes the replicas in the slices that this node leads match the records.
 */
#ifndef FLY_NODE_APPS_HOST_SHARES_H
#define FLY_NODE_APPS_HOST_SHARES_H

#include "node/platform/apps/records/shared_state.h"

/* Nearly free while neither a record nor a program has changed. */
void shares_turn(struct reconciler *r, struct owner_now now);
/* Whether an app has begun to need a decision since the last call of shares_attention_was_sent. */
bool shares_attention_is_new(const struct reconciler *r);
void shares_attention_was_sent(struct reconciler *r);

#endif
