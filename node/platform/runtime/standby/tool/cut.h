/*
 * cut - writes a round's file on the primary.
 *
 * Below the standby's cursor the round has the blocks that changed since its base. From the cursor
 * on it has a bounded part of the first transfer, so that neither host spools a whole volume.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_TOOL_CUT_H
#define FLY_NODE_RUNTIME_STANDBY_TOOL_CUT_H

#include "node/platform/runtime/standby/tool/group.h"

/* `round` has its id, its base and the standby's cursor, and is completed. False: the changes since
 * the base are unknown, and the standby's hashes are not here. */
bool cut_round(const struct group *g, Fly__V1__StandbyRound *round);
/* Until the program exits, no volume grows or is restored. */
void cut_exclude_growth(const struct group *g);

#endif
