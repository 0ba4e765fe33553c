/*
 * report - this node's answer to AppNodes.Exchange: its records, and what it observes.
 */
#ifndef FLY_NODE_APPS_HOST_REPORT_H
#define FLY_NODE_APPS_HOST_REPORT_H

#include "node/platform/apps/records/shared_state.h"

/* The reply borrows from the pool and the table. *ready is false while a record is not yet on the
 * disk, the agent is starting, or a release that awaits adoption is being read. *durable tells only
 * the first. */
Fly__V1__AppExchangeReply *report_build(struct reconciler *r, const Fly__V1__AppExchangeRequest *q,
                                        struct pool *pool, bool *ready, bool *durable);
/* The apps for which this node's host needs a decision. Returns their number. If there are too many
 * for one call, successive values of `page` cover them all. */
size_t report_attention(struct reconciler *r, uint32_t page, struct pool *pool,
                        Fly__V1__AppKey ***keys);

#endif
