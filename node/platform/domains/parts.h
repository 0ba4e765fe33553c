/*
 * parts - the state that the files about domains share. The loop's thread only.
 */
#ifndef FLY_NODE_DOMAINS_PARTS_H
#define FLY_NODE_DOMAINS_PARTS_H

#include "node/platform/domains/core/allowance.h"
#include "node/platform/domains/table.h"
#include "node/platform/net/proxy/domain_proxy.h"
#include "node/platform/platform_base/handler.h"
#include "node/server/feature.h"

enum { DOMAIN_SOURCES_MAX = 8 }; /* a node reads the peers that have the lowest ids */

/* A peer whose records this node reads. */
struct domain_source {
    struct node_id id;
    uint32_t generation;
    bool listed;
    bool calling;
    bool fetches; /* the digests differ */
    uint64_t after;
    int64_t due_ms;
    int64_t awaited_until_ms; /* 0: it has been read since it appeared */
};

struct domains {
    struct front *f;
    struct domain_proxy *proxy; /* NULL: this node has none */
    struct domain_table table;
    bool closed;

    /* changes.c */
    struct allowances allowances;

    /* view.c */
    uint64_t resolved_table;
    uint64_t resolved_apps;
    uint64_t routes_version; /* that the proxy was last given */
    uint64_t routes_hash;
    int64_t routes_ms; /* when they are compared again */

    /* sync.c */
    struct domain_source sources[DOMAIN_SOURCES_MAX];
    int64_t sync_ms;

    /* orders.c */
    struct fly_list jobs;
    int64_t orders_ms;
    uint64_t orders_table; /* the table's version at the last look */
};

extern const struct feature domains_feature;

static inline struct domains *domains_of(const struct front *f)
{
    return feature_state(f, &domains_feature);
}

#endif
