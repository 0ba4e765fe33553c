/*
 * permissions - applies the rule for entrances to a user who may change an app's domains.
 */
#ifndef FLY_NODE_DOMAINS_PERMISSIONS_H
#define FLY_NODE_DOMAINS_PERMISSIONS_H

#include "fly/v1/domains.pb-c.h"
#include "node/platform/apps/core/access/rule.h"
#include "node/platform/platform_base/handler.h"

struct entrance_actor domains_actor(const struct gate_peer *user);

/* These return false after they have refused the call. */
bool domains_is_in_region(struct rpc_call *call, const struct gate_peer *user,
                          const Fly__V1__App *app);
bool domains_may_add_route(struct front *f, struct rpc_call *call, const struct gate_peer *user,
                           const char *name, const Fly__V1__App *app,
                           const Fly__V1__ChangeDomainRequest *q);
bool domains_may_restore(struct rpc_call *call, const struct gate_peer *user,
                         const Fly__V1__App *app);

#endif
