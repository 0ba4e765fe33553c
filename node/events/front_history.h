/* front_history - Edge.History, and its first pages that wait for the owners' latest events. */
#ifndef FLY_NODE_EVENTS_FRONT_HISTORY_H
#define FLY_NODE_EVENTS_FRONT_HISTORY_H

#include "node/server/method.h"

/* Reads the pages whose wait is over at `now_ms`. INT64_MAX ends every wait. */
void front_history_tick(struct front *f, int64_t now_ms);
int64_t front_history_deadline(const struct front *f);

extern const struct front_method history_methods[];

#endif
