#include "node/platform/domains/domains.h"

#include <stdlib.h>

#include "fly/v1/domain_nodes.rpc.h"
#include "fly/v1/domains.rpc.h"
#include "node/platform/apps/records/extensions.h"
#include "node/platform/domains/changes.h"
#include "node/platform/domains/lego.h"
#include "node/platform/domains/listing.h"
#include "node/platform/domains/orders.h"
#include "node/platform/domains/parts.h"
#include "node/platform/domains/push.h"
#include "node/platform/domains/sync.h"
#include "node/platform/domains/view.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { SAVE_POLL_MS = 20 };

static bool takes_part(const struct front *f)
{
    return (f->config.roles & (NODE_ROLE_PEER | NODE_ROLE_EDGE)) != 0 && f->open && !f->stopping &&
           !domains_of(f)->closed;
}

static void domains_create(struct front *f)
{
    const struct node_config *settings = f->config.settings;
    struct domains *d = domains_of(f);

    apps_use_domains(f, &d->table.set);
    d->f = f;
    d->proxy = ingress_domains(f->config.platform->ingress);
    d->closed = settings == NULL;
    d->resolved_table = UINT64_MAX;
    fly_list_init(&d->jobs);
    domain_table_open(&d->table, settings != NULL ? &f->config.identity->folder : NULL);
    if (settings != NULL) {
        lego_clean_up(settings);
    }
    (void)domains_view(d); /* HAProxy starts with the stored domains */
}

static void domains_close(struct front *f)
{
    domains_of(f)->closed = true;
    domains_of(f)->proxy = NULL;
    domains_orders_close(domains_of(f));
}

static void domains_destroy(struct front *f)
{
    FLY_CHECK(fly_list_empty(&domains_of(f)->jobs));
    domain_table_close(&domains_of(f)->table);
}

static void domains_tick(struct front *f, struct owner_now now)
{
    struct domains *d = domains_of(f);

    if (takes_part(f)) {
        domains_sync_turn(d, now.boot_ms);
        domains_orders_turn(d, now);
        domains_view_turn(d, now.boot_ms);
    }
    domain_table_save(&d->table);
}

static int64_t domains_deadline(const struct front *f)
{
    const struct domains *d = domains_of(f);

    if (!takes_part(f)) {
        return INT64_MAX;
    }
    int64_t due_ms = d->sync_ms < d->orders_ms ? d->sync_ms : d->orders_ms;
    if (d->orders_table != d->table.version ||
        (d->table.file != NULL && d->table.handed != d->table.version)) {
        const int64_t soon_ms = fly_clock_boot_ms() + SAVE_POLL_MS;
        due_ms = soon_ms < due_ms ? soon_ms : due_ms;
    }
    return due_ms;
}

static const struct front_method domain_methods[] = {
    {&rpc_domains_list, .scope = TOKEN_SCOPE_READ | TOKEN_SCOPE_RUN, .route = ROUTE_EDGE,
     .handle = domains_serve_list},
    {&rpc_domains_change, .scope = TOKEN_SCOPE_RUN, .route = ROUTE_EDGE,
     .handle = domains_serve_change},
    {&rpc_domain_nodes_store, .roles = NODE_ROLE_PEER, .handle = domains_serve_store},
    {&rpc_domain_nodes_sync, .roles = NODE_ROLE_EDGE | NODE_ROLE_PEER,
     .handle = domains_serve_sync},
    {&rpc_domain_nodes_report, .roles = NODE_ROLE_EDGE, .handle = domains_serve_report},
    {&rpc_domain_nodes_commit, .roles = NODE_ROLE_EDGE, .handle = domains_serve_commit},
    {.method = NULL},
};

static void domains_abandon(struct front *f, struct owner_now now)
{
    (void)now;
    domains_close(f);
}

const struct feature domains_feature = {
    .methods = FEATURE_METHODS(domain_methods),
    .state_size = sizeof(struct domains),
    .create = domains_create,
    .tick = domains_tick,
    .deadline = domains_deadline,
    .abandon = domains_abandon,
    .close = domains_close,
    .destroy = domains_destroy,
};
