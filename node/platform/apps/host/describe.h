/*
 * describe - tells what the replicas of an app without a record run, so that it can be adopted.
 */
#ifndef FLY_NODE_APPS_HOST_DESCRIBE_H
#define FLY_NODE_APPS_HOST_DESCRIBE_H

#include "node/platform/apps/records/shared_state.h"

/* Fills in `unmanaged` and `stored` of a report that has its replicas. Sets `busy` while the agent
 * has yet to answer. */
void describe_unmanaged(struct reconciler *r, Fly__V1__AppReport *report, struct pool *pool,
                        int64_t now_ms);
/* Forgets descriptions that are older than `before_ms`. */
void describe_expire(struct reconciler *r, int64_t before_ms);

#endif
