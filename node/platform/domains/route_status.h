/*
 * route_status - whether a domain's routes lead anywhere, and which ways avoid their passwords.
 */
#ifndef FLY_NODE_DOMAINS_ROUTE_STATUS_H
#define FLY_NODE_DOMAINS_ROUTE_STATUS_H

#include "node/platform/domains/parts.h"
#include "node/server/pool.h"

/* Sets `problem` and `open_addresses` in the routes of `domain`, which describes `r`. */
void route_status_add(struct domains *d, const Fly__V1__DomainRecord *r, Fly__V1__Domain *domain,
                      struct pool *pool);

#endif
