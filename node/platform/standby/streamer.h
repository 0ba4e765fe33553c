/*
 * streamer - starts the stream of writes to a synchronous standby. The nodes only agree on a key;
 * flyvolume has both ends of the stream (node/platform/runtime/standby/stream/relay.h).
 */
#ifndef FLY_NODE_STANDBY_STREAMER_H
#define FLY_NODE_STANDBY_STREAMER_H

#include "node/platform/standby/parts.h"

/* Must follow a complete round. The step succeeds when stream `id` is live. */
void streamer_begin(struct group *g, const struct duty_facts *facts, uint64_t id, step_done *done);

#endif
