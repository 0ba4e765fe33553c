/*
 * stored_version - the cluster's version, as a setting in the token book.
 *
 * The setting's time is the version itself. The later time prevails, so the version only grows.
 */
#ifndef FLY_NODE_AUTH_STORED_VERSION_H
#define FLY_NODE_AUTH_STORED_VERSION_H

#include "node/server/front.h"

/* 0: the cluster has stored none. */
uint32_t stored_version_get(const struct front *f);
/* The same from the state directory, before the node runs. */
uint32_t stored_version_read(const struct folder *folder);
/* Also tells the other nodes. */
void stored_version_raise(struct front *f, uint32_t version);

#endif
