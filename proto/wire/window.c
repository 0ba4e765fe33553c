#include "proto/wire/window.h"

enum {
    SLACK_MS = 20,        /* for the scheduling of busy machines */
    GROWTH = 3,           /* in each round trip; a burst may have been faster than the path is */
    SLOW_START_TRIPS = 4, /* what TCP needs for one part while its own window opens */
};

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

struct window window_make(uint32_t least)
{
    return (struct window){.size = least, .least = least, .shortest_ms = INT64_MAX};
}

void window_sample(struct window *w, uint64_t bytes, int64_t latency_ms)
{
    const uint64_t latency = latency_ms > 0 ? smaller((uint64_t)latency_ms, INT32_MAX) : 1;
    const uint64_t shortest = smaller((uint64_t)w->shortest_ms, latency);
    /* On a shorter path, the allowance leaves time to repair a lost packet. */
    const uint64_t target = shortest + smaller(2 * shortest + SLACK_MS, WINDOW_ALLOWANCE_MAX_MS);
    const uint64_t delivered = smaller(bytes, UINT32_MAX);
    uint64_t size = w->size;

    if (latency > WINDOW_SLOW_MS) {
        size = smaller(size, delivered * smaller(target, WINDOW_SLOW_MS) / latency);
    } else if (latency <= target) {
        size = larger(size, smaller(delivered * target / latency, GROWTH * delivered));
        /* The allowance alone would open the window slowly on a long path. */
        const uint64_t rate = 1000 * delivered / latency;
        if (rate > w->record + w->record / 8) {
            w->record = rate;
            size = larger(size, 2 * delivered);
        }
    } else {
        size = smaller(size, delivered * target / latency);
        /* With one part at a time, TCP may begin slowly for each part, and never show its rate. */
        if (latency <= SLOW_START_TRIPS * shortest) {
            size = larger(size, 2 * (uint64_t)w->least);
        }
    }
    w->size = (uint32_t)larger(smaller(size, WINDOW_MAX), w->least);
    w->shortest_ms = (int64_t)shortest;
}

void window_reset(struct window *w)
{
    w->size = w->least;
    w->record = 0;
}

bool window_has_room(const struct window *w, uint64_t in_flight, uint32_t limit)
{
    return in_flight == 0 || in_flight < smaller(w->size, limit);
}
