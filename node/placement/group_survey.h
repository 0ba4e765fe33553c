/*
 * group_survey - asks the owners which machines each part of a booking could have for a period, and
 * chooses among them (core/group.h). A plan and the search for a later period both use it.
 */
#ifndef FLY_NODE_PLACEMENT_GROUP_SURVEY_H
#define FLY_NODE_PLACEMENT_GROUP_SURVEY_H

#include "node/placement/core/group.h"
#include "node/server/handler.h"

struct group_query {
    const struct launch_spec *parts; /* one for each part of `wish`; borrowed only for the call */
    struct group_wish wish;
    uint32_t starts_s;
    uint32_t until_s;
    bool urgent; /* it may pass waiters */
    /* Also finds `next_ms`, and counts the quota over time. A plan has that in `wish.largest`. */
    bool looks_ahead;
};

/* Borrowed for the callback. */
struct group_answer {
    const struct refusal *failure; /* not NULL: nothing is known */
    struct group_choice choice;
    const struct group_offer *offers; /* as group_choose leaves them */
    uint32_t offer_count;
    uint32_t awaited;       /* free machines that are left out, because others wait for them */
    int64_t next_ms;        /* as group_next_start */
    const uint32_t *silent; /* slices whose owners have not answered */
    uint32_t silent_count;
};

/* Must answer `call`, or keep it. NULL: the call has ended, and there is no answer. */
typedef void group_surveyed(struct front *f, struct rpc_call *call,
                            const struct group_answer *answer, void *user);
/* Holds the call, and runs `done` once, possibly before it returns. */
void group_survey(struct front *f, struct rpc_call *call, const struct group_query *query,
                  group_surveyed *done, void *user);

#endif
