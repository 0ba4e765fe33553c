/*
 * orders - the coordinator's work on domains: it runs lego for the certificates that are due, and
 * removes the domains of destroyed apps. An order continues if the node stops coordinating.
 */
#ifndef FLY_NODE_DOMAINS_ORDERS_H
#define FLY_NODE_DOMAINS_ORDERS_H

#include "node/platform/domains/core/order.h"
#include "node/platform/domains/parts.h"

void domains_orders_turn(struct domains *d, struct owner_now now);
/* Kills the running orders. Another coordinator, or this node after its restart, repeats them. */
void domains_orders_close(struct domains *d);
struct order_view domains_order_view(const struct domains *d, struct owner_now now);
/* The latest step of this node's order for the name; "": it has none. */
void domains_order_progress(const struct domains *d, const char *name,
                            char out[static DOMAIN_TEXT_SIZE]);

#endif
