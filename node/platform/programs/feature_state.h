/* feature_state - what the feature "programs" keeps in memory. Private to this directory. */
#ifndef FLY_NODE_PROGRAMS_FEATURE_STATE_H
#define FLY_NODE_PROGRAMS_FEATURE_STATE_H

#include "node/server/feature.h"
#include "proto/base/list.h"

struct programs_state {
    struct fly_list readers; /* of logs */
    uint32_t reader_count;
    uint64_t reader_next_id;
};

extern const struct feature programs_feature;

static inline struct programs_state *programs_state(const struct front *f)
{
    return feature_state(f, &programs_feature);
}

#endif
