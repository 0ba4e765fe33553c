/*
 * watch - event streams to clients.
 */
#ifndef FLY_NODE_EVENTS_WATCH_H
#define FLY_NODE_EVENTS_WATCH_H

#include "node/server/front.h"

/* Ends all watches. */
void front_watch_stop(struct front *f, enum fly_status status, const char *text);
uint32_t front_watch_count(const struct front *f);
/* Sends what watchers have not seen. */
void front_watch_turn(struct front *f, struct owner_now now);

#endif
