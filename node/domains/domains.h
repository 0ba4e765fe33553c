/*
 * domains - the domains of apps and their certificates: the shell around node/domains/core.
 *
 * Every peer and edge stores all records (table), pushed by their writer (push) and pulled from the
 * peers (sync). Edges hand them to their proxy (view). The coordinator of apps decides changes
 * (changes) and orders certificates (orders).
 */
#ifndef FLY_NODE_DOMAINS_DOMAINS_H
#define FLY_NODE_DOMAINS_DOMAINS_H

#include "node/server/method.h"

/* After reconciler_create. */
void domains_create(struct front *f);
/* The node is closing: ends the orders, and lets go of the proxy. */
void domains_close(struct front *f);
/* The front's timers must have been flushed. */
void domains_destroy(struct front *f);

void domains_turn(struct front *f, struct owner_now now);
int64_t domains_deadline(const struct front *f);

#endif
