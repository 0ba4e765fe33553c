/*
 * council_logs - whether the slices' logs belong in etcd or at home, and when failover rests. Pure.
 *
 * A node that stops keeps its member, and leaves its slice in etcd for another node to lead. While
 * a volume has failover, its primary needs etcd to keep running. Failover is therefore suspended
 * before logs go home, and before a stop ends the quorum.
 *
 * An admin can choose to keep logs at home. Any peer takes that choice, and gossip spreads it. If
 * the root slice's own node is away then, that slice stays in etcd, and the other peers lead it
 * there.
 */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_COUNCIL_LOGS_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_COUNCIL_LOGS_H

#include "node/cluster/managed_etcd/council.h"

/* `volumes` and `replicas`: whether any app has such leases. */
enum council_leases council_leases(bool volumes, bool replicas, bool together);

/* Whether another node runs, and is not stopping too. */
bool council_has_heir(const struct council_view *v, const struct node_id *leaver);
/* Whether `leaver`, which stops, keeps its member running so that failover can be suspended. */
bool council_awaits_suspension(const struct council_view *v, const struct node_id *leaver);
/* Whether failover is to be suspended: an admin wants logs at home, too few nodes are left, or
 * announced stops end the quorum. */
bool council_suspends(const struct council_view *v);
/* Whether logs belong together; `was`: they do. */
bool council_together(const struct council_view *v, bool was);
/* Whether they do because other nodes say so. The root slice's own node may start with its log at
 * home, and must not take the others there. Needs no members in the view. */
bool council_inherits(const struct council_view *v);
/* The same for a node that hears what the root slice's leader has decided. A leader that has
 * just started with its log at home does not take a holder of leases there. */
bool council_follows(bool was, enum council_leases leases, bool together, bool suspends);

/* A choice is a serial number, odd for `flyrpc store local`. 0: no admin has chosen. */
uint16_t council_choose(uint16_t previous, bool local);
uint16_t council_later_choice(uint16_t own, uint16_t heard);
bool council_is_local(uint16_t choice);

/* Whether a node offers to lead the root slice even while its own log is at home. `root_is_away`:
 * that slice's own node is down, and is not known to have its log at home. It also offers to lead
 * a retired slice, which has no home. */
bool council_stands_in(uint16_t choice, bool root_is_away, bool has_retired, bool has_members);

#endif
