/*
 * push - stores a new version of a record on this node and on all live peers and edges.
 */
#ifndef FLY_NODE_DOMAINS_PUSH_H
#define FLY_NODE_DOMAINS_PUSH_H

#include "node/platform/domains/parts.h"

/* `durable`: this node's disk has the record. Each other node has it on its disk and in its proxy,
 * or was silent for 3 seconds. */
typedef void domains_pushed(struct domains *d, void *user, const Fly__V1__DomainRecord *record,
                            bool durable);

/* The record is valid, and may borrow from the table. The table has it on return. `done` may be
 * NULL, and never runs before this function returns. */
void domains_push(struct domains *d, const Fly__V1__DomainRecord *record, domains_pushed *done,
                  void *user);
/* The record as an edge that is not a peer may have it. */
Fly__V1__DomainRecord domains_for_edge(const Fly__V1__DomainRecord *record);
front_handler domains_serve_store;

#endif
