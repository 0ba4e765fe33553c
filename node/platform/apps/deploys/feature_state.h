/* feature_state - what the feature "deploys" keeps in memory. Private to this directory. */
#ifndef FLY_NODE_APPS_DEPLOYS_FEATURE_STATE_H
#define FLY_NODE_APPS_DEPLOYS_FEATURE_STATE_H

#include "node/server/feature.h"

struct deploys_state {
    struct deploy_jobs *deploys;
    struct follower *follower; /* of git branches */
    struct hooks *hooks;
};

extern const struct feature deploys_feature;

static inline struct deploys_state *deploys_state(const struct front *f)
{
    return feature_state(f, &deploys_feature);
}

#endif
