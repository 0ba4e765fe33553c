/*
 * idle - when a confirmation may take the place of a round. Pure.
 *
 * If nothing was written after the standby's round, that round also shows every later moment. The
 * primary then only says so, and the standby advances the time of its round.
 */
#ifndef FLY_NODE_STANDBY_CORE_IDLE_H
#define FLY_NODE_STANDBY_CORE_IDLE_H

#include "node/platform/standby/core/copy.h"

enum { IDLE_STORE_MS = 15000 }; /* between two confirmed times that the standby's disk keeps */

/* Whether the primary may try to confirm `last`, the latest round that it has cut. `next` is the
 * heading of the round that is due. `last` may be NULL. */
bool idle_may_confirm(const Fly__V1__StandbyRound *last, const Fly__V1__StandbyRound *next);
/* Whether the standby's images are exactly the round that the primary confirms. */
bool idle_accepts(const Fly__V1__StandbyCopy *copy, const Fly__V1__StandbyRound *confirmed);
/* Whether the disk should learn of the new time. All groups of a host store theirs in the same
 * second, so that they share one commit of the file system's journal. */
bool idle_should_store(int64_t stored_ms, int64_t confirmed_ms);

#endif
