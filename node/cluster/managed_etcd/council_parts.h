/* council_parts - what council.c and council_logs.c both read from a view. */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_COUNCIL_PARTS_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_COUNCIL_PARTS_H

#include "node/cluster/managed_etcd/council.h"

static inline const struct council_node *node_of(const struct council_view *v,
                                                 const struct council_member *m)
{
    for (size_t i = 0; i < v->node_count; i++) {
        if (council_is_node(&m->node, &v->nodes[i].id)) {
            return &v->nodes[i];
        }
    }
    return NULL;
}

/* Its node runs it. */
static inline bool runs(const struct council_view *v, const struct council_member *m)
{
    const struct council_node *n = node_of(v, m);

    return n != NULL && n->lives && n->seat == m->seat && !n->fails;
}

static inline bool for_long(const struct council_view *v, int64_t since_ms, int64_t time_ms)
{
    return v->now_ms >= since_ms + time_ms;
}

static inline size_t voters(const struct council_view *v, bool running)
{
    size_t count = 0;

    for (size_t i = 0; i < v->member_count; i++) {
        count += !v->members[i].learns && (!running || runs(v, &v->members[i]));
    }
    return count;
}

/* The votes that remain after all announced stops, and after that of `leaver`, which may be NULL.
 */
static inline size_t staying_voters(const struct council_view *v, const struct node_id *leaver)
{
    size_t count = 0;

    for (size_t i = 0; i < v->member_count; i++) {
        const struct council_member *m = &v->members[i];
        count += !m->learns && runs(v, m) && !node_of(v, m)->stops &&
                 (leaver == NULL || !council_is_node(&m->node, leaver));
    }
    return count;
}

/* `only_running`: the stop is not over yet. */
static inline bool has_stopping_voter(const struct council_view *v, bool only_running)
{
    for (size_t i = 0; i < v->member_count; i++) {
        const struct council_node *n = node_of(v, &v->members[i]);
        if (!v->members[i].learns && n != NULL && n->stops && (n->lives || !only_running)) {
            return true;
        }
    }
    return false;
}

#endif
