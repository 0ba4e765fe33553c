/* own_member - what the last list of members says of this node's member. */
#include "node/cluster/managed_etcd/seating_parts.h"

/* As etcd has last listed it. */
bool own_member_learns(const struct seating *s)
{
    const uint32_t seat = member_seat(s->member);

    for (size_t i = 0; i < s->member_count; i++) {
        if (council_is_node(&s->members[i].node, &s->config.node) && s->members[i].seat == seat) {
            return s->members[i].learns;
        }
    }
    return seat != 0;
}

bool own_member_is_alone(const struct seating *s)
{
    return s->member_count == 1 && member_seat(s->member) != 0 && !own_member_learns(s);
}
