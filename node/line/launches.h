/*
 * launches - the edge's question to the line before it launches an allocation.
 *
 * The edge asks again while the answer is about to change. If the line cannot be reached, the
 * launch goes on without it, unless the line last had waiters (presence.h). The launch then waits
 * for the next acting node, and for those waiters to return to it.
 */
#ifndef FLY_NODE_LINE_LAUNCHES_H
#define FLY_NODE_LINE_LAUNCHES_H

#include "node/placement/front_line.h"

front_line_ask launches_begin;
void launches_tick(struct front *f, struct owner_now now);
/* Turns all of them away, so that their callers go to another edge. */
void launches_stop(struct front *f);

#endif
