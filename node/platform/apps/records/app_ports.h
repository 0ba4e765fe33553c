/*
 * app_ports - connects the ports of apps (node/platform/apps/core/ports_claim.h,
 * node/platform/net/ports) to the calls that change and describe apps. The loop's thread only.
 */
#ifndef FLY_NODE_APPS_RECORDS_APP_PORTS_H
#define FLY_NODE_APPS_RECORDS_APP_PORTS_H

#include "fly/v1/app_nodes.pb-c.h"
#include "fly/v1/domain_nodes.pb-c.h"
#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/ports_claim.h"
#include "node/server/pool.h"

struct front;
struct gate_peer;

/* A view with this node's records and no conflicts. It has room for `more` further records. */
struct ports_view app_ports_view(const struct front *f, size_t more, struct pool *pool);
/* Adds a packed record that is being committed. */
void app_ports_add_record(struct ports_view *v, const uint8_t *packed, size_t size,
                          struct pool *pool);
/* Adds the conflicts that a node has reported. `reply` may be NULL, and is borrowed. */
void app_ports_add_conflicts(struct ports_view *v, const Fly__V1__AppExchangeReply *reply,
                             struct pool *pool);

/* The ports that the edges must check before `release` of `app` is deployed. */
Fly__V1__PublishedPort **app_ports_to_probe(const struct front *f, const Fly__V1__App *app,
                                            const Fly__V1__AppRelease *release, size_t *count,
                                            struct pool *pool);
/* Fills the reply's conflicts. */
void app_ports_probe(const struct front *f, const Fly__V1__AppExchangeRequest *request,
                     Fly__V1__AppExchangeReply *reply, struct pool *pool);

/* How clients reach the app through this edge. */
Fly__V1__AppAddress *app_ports_address(const struct front *f, const Fly__V1__App *app,
                                       struct pool *pool);
/* Completes status->address with the fields from which clients derive each audience. */
void app_ports_add_audience(const struct front *f, Fly__V1__AppStatus *status, struct pool *pool);
/* Adds the ports at which this node should serve the app, and cannot. */
void app_ports_report(const struct front *f, const Fly__V1__App *app, struct pool *pool,
                      Fly__V1__AppReport *report);

/* One route of a domain, for a status or for the trash. */
Fly__V1__AppRoute *app_ports_route(const Fly__V1__DomainRecord *r,
                                   const Fly__V1__StoredRoute *route, struct pool *pool);
/* Gives the draft's processes private addresses that no other record of the view has. */
void app_ports_assign_addresses(const struct ports_view *view, struct app_draft *d,
                                struct pool *pool);

#endif
