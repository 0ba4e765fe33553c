#include "node/cluster/managed_etcd/council_logs.h"

#include "node/cluster/managed_etcd/council_parts.h"

/* --- a node that stops --- */

static bool is_heir(const struct council_node *n, const struct node_id *leaver)
{
    return n->lives && !n->stops && !node_id_equal(&n->id, leaver);
}

bool council_has_heir(const struct council_view *v, const struct node_id *leaver)
{
    for (size_t i = 0; i < v->node_count; i++) {
        if (is_heir(&v->nodes[i], leaver)) {
            return true;
        }
    }
    return false;
}

/* Only a node that stays can suspend failover, and only with a quorum. The leaver's records show
 * the commit, and each primary tells when it has seen it. */
bool council_awaits_suspension(const struct council_view *v, const struct node_id *leaver)
{
    bool has_leases = v->leases == COUNCIL_VOLUME_LEASES;

    for (size_t i = 0; i < v->node_count; i++) {
        has_leases = has_leases || (is_heir(&v->nodes[i], leaver) && v->nodes[i].holds_lease);
    }
    return has_leases && council_has_heir(v, leaver) && council_has_majority(v) &&
           staying_voters(v, leaver) <= voters(v, false) / 2;
}

/* --- where logs belong --- */

enum council_leases council_leases(bool volumes, bool replicas, bool together)
{
    return volumes                ? COUNCIL_VOLUME_LEASES
           : replicas && together ? COUNCIL_REPLICA_LEASES
                                  : COUNCIL_NO_LEASES;
}

/* Nodes that are there, or will be again. Only an admin can say that one will not. */
static size_t nodes(const struct council_view *v)
{
    size_t count = 0;

    for (size_t i = 0; i < v->node_count; i++) {
        count += v->nodes[i].lives || !v->nodes[i].forgotten;
    }
    return count;
}

/* After all were off, nodes and slices are known only little by little. */
static bool are_few(const struct council_view *v, size_t count)
{
    return count < COUNCIL_LEAST && for_long(v, v->began_ms, COUNCIL_HOME_MS);
}

/* A missing member's slice is not led at once, and a node without a member is never missing. */
static bool wants_home(const struct council_view *v)
{
    return v->wanted == 0 ||
           are_few(v, nodes(v) + (v->absent > v->missing ? v->absent : v->missing));
}

/* Gossip may be wrong about deaths, so those alone suspend nothing. */
bool council_suspends(const struct council_view *v)
{
    return v->wanted == 0 || are_few(v, nodes(v) + v->missing) ||
           (has_stopping_voter(v, false) && staying_voters(v, NULL) <= voters(v, false) / 2);
}

bool council_inherits(const struct council_view *v)
{
    for (size_t i = 0; i < v->node_count && !wants_home(v); i++) {
        if (v->nodes[i].lives && v->nodes[i].together) {
            return true;
        }
    }
    return false;
}

bool council_together(const struct council_view *v, bool was)
{
    if (wants_home(v)) {
        return was && v->leases == COUNCIL_VOLUME_LEASES;
    }
    return was || (voters(v, true) >= COUNCIL_LEAST && voters(v, true) == voters(v, false));
}

bool council_follows(bool was, enum council_leases leases, bool together, bool suspends)
{
    return together || (was && leases != COUNCIL_NO_LEASES && !suspends);
}

/* --- an admin's choice --- */

bool council_is_local(uint16_t choice)
{
    return choice % 2 == 1;
}

uint16_t council_choose(uint16_t previous, bool local)
{
    const uint16_t next = (uint16_t)(previous + (council_is_local(previous) == local ? 2 : 1));

    return next != 0 ? next : 2;
}

uint16_t council_later_choice(uint16_t own, uint16_t heard)
{
    return own == 0 || (heard != 0 && (uint16_t)(heard - own) <= INT16_MAX) ? heard : own;
}

/* After `store together` too: the root slice's leader brings the logs together again. */
bool council_stands_in(uint16_t choice, bool root_is_away, bool has_retired, bool has_members)
{
    return ((choice != 0 && root_is_away) || has_retired) && has_members;
}
