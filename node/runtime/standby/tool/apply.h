/*
 * apply - brings a standby's images from one round to the next.
 *
 * The round's file is verified and synced, and the state names it, before an image changes. After a
 * crash, whoever uses the copy next applies the file again.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_TOOL_APPLY_H
#define FLY_NODE_RUNTIME_STANDBY_TOOL_APPLY_H

#include "node/runtime/standby/tool/group.h"

/* The round continues the copy, and its incoming file is complete. */
void apply_round(const struct group *g, Fly__V1__StandbyRound *round);
/* Finishes a round that was interrupted, if there is one. */
void apply_recover(const struct group *g);

#endif
