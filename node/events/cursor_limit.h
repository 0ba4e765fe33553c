/*
 * cursor_limit - how many slices the cursor of a caller may name.
 *
 * An older flyrpc drops a cursor that it cannot read, and would then miss events without a message.
 * The edge refuses such a caller instead.
 */
#ifndef FLY_NODE_EVENTS_CURSOR_LIMIT_H
#define FLY_NODE_EVENTS_CURSOR_LIMIT_H

#include "node/server/handler.h"
#include "proto/events/cursors.h"

_Static_assert((int)STREAMS_MAX <= (int)CURSORS_MAX, "a cursor names every slice");

static inline uint32_t cursor_limit(const struct rpc_call *call)
{
    const struct peer *peer = rpc_call_peer(call);

    return peer != NULL && peer->has_short_cursors ? CURSORS_OLD_MAX : CURSORS_MAX;
}

/* The reason for a refusal beyond that limit. */
static inline const char *cursor_limit_text(const struct rpc_call *call)
{
    return cursor_limit(call) < CURSORS_MAX
               ? "too many slices to fit in a cursor: upgrade flyrpc to 0.19.0 or later"
               : "too many slices to fit in a cursor: watch again without the cursor";
}

#endif
