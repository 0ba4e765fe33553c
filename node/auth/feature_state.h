/* feature_state - what the feature "auth" keeps in memory. Private to this directory. */
#ifndef FLY_NODE_AUTH_FEATURE_STATE_H
#define FLY_NODE_AUTH_FEATURE_STATE_H

#include "node/auth/holder_exchange.h"
#include "node/server/feature.h"
#include "proto/base/list.h"

struct auth_state {
    struct holder_table holders;
    struct front_tokens *tokens;
    struct fly_list key_searches; /* those that wait for a connection */
    int64_t refusal_log_ms;       /* no line about a refused node before */
    uint64_t refusals_unlogged;
};

extern const struct feature auth_feature;

static inline struct auth_state *auth_state(const struct front *f)
{
    return feature_state(f, &auth_feature);
}

#endif
