/*
 * gather - an entry in etcd takes milliseconds, and one is under way at a time. Those whom it
 * answers mostly ask again at once, just too late for the next one, so each entry would have half
 * of all callers. It waits a moment for them, where they are many and it is far from full. Pure.
 */
#ifndef FLY_NODE_SLICE_GATHER_H
#define FLY_NODE_SLICE_GATHER_H

#include <stdbool.h>
#include <stdint.h>

enum { GATHER_MS = 2, GATHER_LEAST = 8, GATHER_MOST = 128 };

struct gather {
    uint32_t calls;    /* since the last entry was sent */
    uint32_t answered; /* by it */
    uint32_t early;    /* calls that came before */
    int64_t until_ms;  /* of the wait; 0: there is none */
};

static inline void gather_answered(struct gather *g, int64_t now_ms)
{
    if (++g->answered == GATHER_LEAST) {
        g->early = g->calls;
        g->until_ms = now_ms + GATHER_MS;
    }
}

/* `free`: the log takes an entry. False: what waits is sent now. */
static inline bool gather_waits(struct gather *g, bool free, int64_t now_ms)
{
    if (!free) {
        g->until_ms = 0;
        return true;
    }
    if (now_ms < g->until_ms && g->calls < GATHER_MOST &&
        g->calls - g->early < g->answered - g->answered / 8) {
        return true;
    }
    *g = (struct gather){.calls = 0};
    return false;
}

static inline int64_t gather_deadline(const struct gather *g, int64_t due_ms)
{
    return g->until_ms != 0 && g->until_ms < due_ms ? g->until_ms : due_ms;
}

#endif
