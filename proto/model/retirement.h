/* retirement - how many slices without a peer a cluster can keep. Pure. */
#ifndef FLY_PROTO_MODEL_RETIREMENT_H
#define FLY_PROTO_MODEL_RETIREMENT_H

#include <stdbool.h>
#include <stdint.h>

enum {
    RETIREMENT_PEERS_MIN = 3, /* fewer peers do not replicate their slices */
    RETIREMENT_LEADS_MAX = 3, /* slices of other nodes that one peer can lead */
};

/* A cluster after the removal of a peer, without that peer's slice. */
struct retirement_census {
    uint32_t peers; /* whether they run or not */
    uint32_t running;
    uint32_t guests; /* slices whose peer is removed or down */
};

/* Whether one more slice may retire: every slice then keeps a leader if another peer fails. */
static inline bool retirement_has_room(struct retirement_census c)
{
    return c.running >= RETIREMENT_PEERS_MIN &&
           c.guests + 2 <= (c.running - 1) * RETIREMENT_LEADS_MAX;
}

/* Whether the remaining peers can go on serving the slices that are retired already. */
static inline bool retirement_lasts(struct retirement_census c)
{
    const uint32_t without_peer = c.guests - (c.peers - c.running);

    return c.peers >= RETIREMENT_PEERS_MIN && without_peer <= c.peers * RETIREMENT_LEADS_MAX;
}

#endif
