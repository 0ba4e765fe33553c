/*
 * describe - what users may know about a domain. Keys and credentials never pass through here.
 */
#ifndef FLY_NODE_DOMAINS_DESCRIBE_H
#define FLY_NODE_DOMAINS_DESCRIBE_H

#include "node/platform/domains/core/order.h"
#include "node/server/pool.h"

/* All of it is in the pool. `lead` is `r`, or the claim that `r` follows. `overruled_by` may be
 * NULL. */
Fly__V1__Domain *domain_describe(const Fly__V1__DomainRecord *r, const Fly__V1__DomainRecord *lead,
                                 const Fly__V1__DomainRecord *overruled_by,
                                 const struct order_view *v, struct pool *pool);

#endif
