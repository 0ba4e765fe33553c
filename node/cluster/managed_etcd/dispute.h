/*
 * dispute - keeps the two sides apart while two stores wait for an admin's choice (council_era.h).
 *
 * Both stores lead every slice. If all nodes followed the higher terms, the holders on the other
 * side would lose their reservations. Each node therefore lists the other store's peers as dead, as
 * it did before the sides met. Shell; the loop's thread.
 */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_DISPUTE_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_DISPUTE_H

#include "node/cluster/peers/directory.h"

/* Changes gossip's `members` before the directory takes them, and notes the result in `d`. */
void dispute_separate(struct directory *d, struct gossip_member *members, uint32_t count);

#endif
