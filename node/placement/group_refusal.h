/* group_refusal - why a group cannot be booked, and the first later period in which it could. */
#ifndef FLY_NODE_PLACEMENT_GROUP_REFUSAL_H
#define FLY_NODE_PLACEMENT_GROUP_REFUSAL_H

#include "node/placement/group_survey.h"

enum group_lack_kind {
    GROUP_LACKS_OTHER, /* `refusal` says what */
    GROUP_LACKS_ANY,   /* no machine suits the part, as for an ordinary launch */
    GROUP_LACKS_QUOTA,
};

/* What a survey has found, and why that is too little if it is. */
struct group_lack {
    char (*machines)[FLY_NAME_SIZE]; /* the chosen ones; the caller gives room for all VMs */
    uint32_t count;
    uint32_t part;
    enum group_lack_kind kind;
    struct refusal refusal;
};

/* `query` is the whole request, of which `made` VMs were not surveyed. */
void group_lack_take(struct group_lack *lack, const struct front *f,
                     const struct group_query *query, uint32_t made,
                     const struct group_answer *answer);

/* Whether another time might help. */
bool group_refusal_has_time(const struct refusal *r);
/* Holds the call, and answers it with that time and the obstacles. Copies what it needs. */
void group_refuse(struct front *f, struct rpc_call *call, const struct group_query *query,
                  const struct group_lack *lack, const struct refusal *r);

#endif
