/* feature_state - what the feature "successor" keeps in memory. Private to this directory. */
#ifndef FLY_NODE_SUCCESSOR_FEATURE_STATE_H
#define FLY_NODE_SUCCESSOR_FEATURE_STATE_H

#include "node/successor/key_home.h"

struct successor_state {
    struct successor agreement;
    struct late_file *file;
    uint64_t written;                    /* the version that the file's writer has */
    bool is_asked[SUCCESSOR_SLICES_MAX]; /* by the slice's place in the known record */
    uint32_t awaited;                    /* the slice for which the candidate said it waits */
    int64_t ask_ms;
    int64_t pause_ms;
    int64_t due_ms;
};

extern const struct feature successor_feature;

static inline struct successor_state *successor_state(const struct front *f)
{
    return feature_state(f, &successor_feature);
}

/* obstacle.c: what keeps the peers from agreeing. */

/* Whether this peer may vote: it serves its slice, and has learned which other slices exist. */
bool obstacle_is_clear(const struct front *f);
/* The slice whose peer most likely delays the agreement; 0: no slice remains. */
uint32_t obstacle_slice(const struct front *f);

#endif
