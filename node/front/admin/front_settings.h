/*
 * front_settings - what admins set for the whole cluster: subjects' quotas, and regions. It lies in
 * the book that all nodes have (node/edge/token_book.h).
 */
#ifndef FLY_NODE_FRONT_SETTINGS_H
#define FLY_NODE_FRONT_SETTINGS_H

#include "node/front/core/front_parts.h"

/* Regions that were set come into the catalog. */
void front_settings_turn(struct front *f);
/* A subject's limits, 0 for any. False: it has none. */
bool front_quota_of(const struct front *f, const char *subject, struct slice_use *max);

#endif
