/*
 * sync - every peer and edge regularly compares its domain records with the peers', and fetches the
 * versions that it lacks. This reaches nodes that joined later or missed a push.
 */
#ifndef FLY_NODE_DOMAINS_SYNC_H
#define FLY_NODE_DOMAINS_SYNC_H

#include "node/platform/domains/parts.h"

void domains_sync_turn(struct domains *d, int64_t now_ms);
/* Whether this node decides: it coordinates apps, and has read the peers that have appeared. */
bool domains_coordinates(struct domains *d);
front_handler domains_serve_sync;

#endif
