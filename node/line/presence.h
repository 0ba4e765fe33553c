/*
 * presence - whether the line has waiters, as each edge knows it without asking.
 *
 * A plain launch asks the line only if it has, and a launch waits for a line that cannot be reached
 * only if it last had. The acting node tells all edges of each change, and repeats that while there
 * are waiters. One of the previous release tells nothing, so its line counts as empty.
 */
#ifndef FLY_NODE_LINE_PRESENCE_H
#define FLY_NODE_LINE_PRESENCE_H

#include "fly/v1/line_nodes.pb-c.h"
#include "node/server/handler.h"

/* All zero: nothing is known. */
struct presence {
    /* What this edge has heard. */
    uint32_t term;
    uint64_t version;
    int64_t forget_ms; /* the line of `term` counts as having waiters until then */

    /* What the acting node has told. */
    Fly__V1__LineState told;
    uint64_t directory_updates;
    int64_t tell_ms;
};

/* The term of the line that last had waiters; 0: there are none. */
uint32_t presence_term(struct front *f, int64_t now_ms);
/* `state` is NULL if the acting node has answered without one. */
void presence_hear(struct front *f, const Fly__V1__LineState *state, int64_t now_ms);
/* On the acting node. It is valid until the next call. */
Fly__V1__LineState *presence_state(struct front *f, int64_t now_ms);
void presence_tick(struct front *f, int64_t now_ms);
int64_t presence_deadline(const struct front *f);

#endif
