/*
 * expiry - deletes the old copies that failovers leave on this host.
 */
#ifndef FLY_NODE_STANDBY_EXPIRY_H
#define FLY_NODE_STANDBY_EXPIRY_H

#include "node/platform/standby/parts.h"

/* When the copy may be deleted, by the wall clock; 0: only a user deletes it. */
int64_t expiry_of(const struct standby *s, const Fly__V1__StandbyCopy *copy);
/* Returns when it should be called again. */
int64_t expiry_turn(struct standby *s, int64_t now_ms);

#endif
