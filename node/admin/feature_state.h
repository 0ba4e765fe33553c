/* feature_state - what the feature "admin" keeps in memory. Private to this directory. */
#ifndef FLY_NODE_ADMIN_FEATURE_STATE_H
#define FLY_NODE_ADMIN_FEATURE_STATE_H

#include "node/server/feature.h"
#include "proto/base/list.h"

struct admin_state {
    struct front_cordons *cordons;
    uint64_t settings_taken; /* version of the book's settings that the catalog has */
    bool remembers_lan_only; /* the state directory says so, in case the book is lost */
    uint64_t machines_nonce; /* of this run: places in its pages of machines are its own */
    uint64_t regions_version;
    bool has_quotas;
    struct fly_list quota_locks;
    struct known_uses *known_uses; /* NULL: this node keeps none */
};

extern const struct feature admin_feature;

static inline struct admin_state *admin_state(const struct front *f)
{
    return feature_state(f, &admin_feature);
}

#endif
