/*
 * waits - Line.Wait at the edge, which parks the user's call until its turn comes or its time ends.
 *
 * A link between two nodes carries only a few hundred calls at a time, so the acting node parks
 * none. The edge asks it when the call arrives, and again when it wakes the place or the line
 * moves.
 */
#ifndef FLY_NODE_LINE_WAITS_H
#define FLY_NODE_LINE_WAITS_H

#include "node/server/handler.h"

front_handler waits_begin;
/* The place has got its turn. */
void waits_wake(struct front *f, uint64_t place);
/* Another node keeps the line now, and knows none of the places. */
void waits_ask_all(struct front *f);
void waits_tick(struct front *f, struct owner_now now);
/* Refuses all calls, so that their waiters go to another edge. */
void waits_stop(struct front *f);

#endif
