/*
 * where - to which VM a name leads, on which node that is, and whose it is. Shell: reads what the
 * node knows.
 */
#ifndef FLY_NODE_NET_TUNNEL_WHERE_H
#define FLY_NODE_NET_TUNNEL_WHERE_H

#include <jansson.h>

#include "node/platform/net/tunnel/choose.h"
#include "node/platform/net/tunnel/tunnel.h"
#include "proto/base/status.h"
#include "proto/model/placement.h"

struct tunnel_target {
    uint64_t vm;
    const struct gossip_member *owner; /* the node that has it; NULL: this one */
    char subject[FLY_SUBJECT_SIZE];    /* whose VM asks */
    bool starting;                     /* after a failure: a replica is about to run */
};

/* Where a name leads the VM `from`, which is here. The wish's subject and own app are not read.
 * Other than FLY_OK: nowhere, in words; UNAVAILABLE: not now. */
enum fly_status where_leads(const struct tunnels_config *node, uint64_t from,
                            const struct tunnel_wish *wish, struct tunnel_target *out,
                            struct fly_error *error);
/* The answers to a keeper's "resolve" and "reverse" (link_wire.h). NULL: see `error`. */
json_t *where_resolves(const struct tunnels_config *node, uint64_t from,
                       const struct tunnel_wish *wish, struct fly_error *error);
json_t *where_names(const struct tunnels_config *node, uint64_t from,
                    const struct tunnel_wish *wish, struct fly_error *error);
/* It borrows `node`. */
struct tunnel_view where_view(const struct tunnels_config *node);
/* Sets target->owner from target->vm. */
enum fly_status where_runs(const struct tunnels_config *node, struct tunnel_target *target,
                           struct fly_error *error);
/* What the VM's keeper tells its neighbors (node/platform/runtime/keeper/private_net/neighbors.h).
 * NULL: see `error`. */
json_t *where_identity(const struct tunnels_config *node, uint64_t vm, struct fly_error *error);
/* Whether the VM is here; `stranger`: it is not the subject's. */
enum fly_status where_is(const struct tunnels_config *node, uint64_t vm, const char *subject,
                         bool *stranger, struct fly_error *error);
/* Whether the VM is here and is the subject's, and a port or a domain of the edges leads to this
 * port of it. */
bool where_is_served(const struct tunnels_config *node, const struct tunnel_target *target,
                     uint32_t port, bool udp);

#endif
