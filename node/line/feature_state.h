/* feature_state - what the feature "line" keeps in memory. Private to this directory. */
#ifndef FLY_NODE_LINE_FEATURE_STATE_H
#define FLY_NODE_LINE_FEATURE_STATE_H

#include "node/line/occupancy.h"
#include "node/line/presence.h"
#include "node/server/handler.h"

struct line_state {
    /* Who keeps the line, as of the directory's last update. */
    enum { LINE_NOWHERE, LINE_HERE, LINE_ELSEWHERE } location;
    struct node_id acting_id; /* LINE_ELSEWHERE */
    struct acting *acting;    /* LINE_HERE */
    uint64_t directory_updates;
    bool was_in_minority;
    struct occupancy occupancy; /* of `acting`, which its calls may outlive */
    struct presence presence;

    /* waits.c */
    struct fly_list waits;
    uint32_t wait_count;
    uint32_t asking_count;
    uint64_t last_wait_id;
    int64_t waits_due_ms;

    /* launches.c */
    struct fly_list launches;
    uint32_t launch_count;
    uint32_t launches_asking;
    int64_t launches_due_ms;
};

extern const struct feature line_feature;

static inline struct line_state *line_state(const struct front *f)
{
    return feature_state(f, &line_feature);
}

/* NULL: the line is here, or nowhere. */
static inline const struct gossip_member *line_remote_node(const struct front *f)
{
    const struct line_state *s = line_state(f);

    return s->location == LINE_ELSEWHERE ? directory_member(f->config.directory, &s->acting_id)
                                         : NULL;
}

static inline void line_refuse_unreachable(struct rpc_call *call)
{
    front_refuse(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                 "try again in a moment; `flyrpc members` shows which nodes are down",
                 "this edge cannot reach the node that keeps the line");
}

#endif
