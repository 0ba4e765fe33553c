/*
 * domains - the domains of apps and their certificates: the shell around
 * node/platform/domains/core.
 *
 * Every peer and edge stores all records (table), pushed by their writer (push) and pulled from the
 * peers (sync). Edges hand them to their proxy (view). The coordinator of apps decides changes
 * (changes) and orders certificates (orders).
 */
#ifndef FLY_NODE_DOMAINS_DOMAINS_H
#define FLY_NODE_DOMAINS_DOMAINS_H

#include "node/platform/domains/core/record.h"
#include "node/server/method.h"

/* This node's records, valid until the next merge. */
const struct domain_set *domains_known(struct front *f);
/* Whether this node has read the records of the live peers, or has waited long enough. */
bool domains_synced(struct front *f);
/* Changes with this node's records. */
uint64_t domains_version(const struct front *f);
/* Calls `each` for every route to the app's process that has the process_key, with its port. */
void domains_each_port(struct front *f, const Fly__V1__App *app, uint32_t key,
                       void (*each)(void *user, uint16_t port), void *user);
/* Whether a route leads to this port of the app's process that has the process_key. */
bool domains_lead_to(struct front *f, const Fly__V1__App *app, uint32_t key, uint32_t port);
/* Serves a backup worker's request to restore one domain. */
front_handler domains_serve_restore;

#endif
