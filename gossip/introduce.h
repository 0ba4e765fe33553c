/* introduce - tells a member about this node, in case the member has restarted. Pure. */
#ifndef FLY_GOSSIP_INTRODUCE_H
#define FLY_GOSSIP_INTRODUCE_H

#include "gossip/gossip.h"

/* Sends one JOIN. Unlike gossip_join, it does so even if the member there counts as up. */
void gossip_introduce(struct gossip *g, const struct gossip_address *to);

#endif
