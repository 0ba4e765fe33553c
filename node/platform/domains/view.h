/*
 * view - what the records mean on this node: which claims are in effect, and the proxy's routes.
 */
#ifndef FLY_NODE_DOMAINS_VIEW_H
#define FLY_NODE_DOMAINS_VIEW_H

#include "node/platform/domains/parts.h"

/* The resolved records, valid until the next merge. Also updates the proxy's routes. */
const struct domain_set *domains_view(struct domains *d);
void domains_view_turn(struct domains *d, int64_t now_ms);
/* What a proxy must have to serve this version; see domain_proxy_serves. */
uint64_t domains_route_id(const struct domain_entry *entry);
/* Which of this edge's own domains keeps a user who is not an admin from the name; NULL: none. */
const char *domains_reserved_zone(const struct domains *d, const char *name, const char *app);
/* Whether the name begins with the name of a node or machine. Browsers would send the cookies of a
 * dashboard at such a name to the app. */
bool domains_names_a_node(const struct domains *d, const char *name);

#endif
