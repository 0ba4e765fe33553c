/*
 * gauge - the space that this host's trash can give back. Only the agent can read the trash, so the
 * node uses the agent's previous answer. The loop's thread only.
 */
#ifndef FLY_NODE_APPS_TRASH_GAUGE_H
#define FLY_NODE_APPS_TRASH_GAUGE_H

#include "node/platform/images/fetch.h"

/* Starts as all zero, and must outlive `fetch`. */
struct trash_gauge {
    uint64_t bytes;
    int64_t next_ms; /* when it may ask again */
    bool asking;
};

/* Returns the latest measurement, and asks for a new one. `fetch` may be NULL. */
uint64_t trash_gauge_read(struct trash_gauge *gauge, struct fetch *fetch);

#endif
