/* node_store - the RPC methods of the managed etcd. */
#include "fly/v1/council.rpc.h"
#include "node/loop/node_parts.h"
#include "node/server/handler.h"
#include "node/successor/key_home.h"

static void store(struct front *f, const struct front_request *in)
{
    struct node *n = f->config.agent_user;
    char missing[MISSING_TEXT_SIZE] = "";
    const struct seating_cluster cluster = {.directory = &n->directory,
                                            .root_tag = n->identity.record.root_tag,
                                            .leases = n->hooks->leases,
                                            .user = n,
                                            .missing = missing,
                                            .successor = key_home_successor(f)};

    if (n->gossip != NULL) {
        missing_text(&n->forgotten_members, n->peers, &n->directory, n->keys.store, missing);
    }
    (void)seating_call(n->seating, &cluster, in->call);
}

const struct front_method store_methods[] = {
    {&rpc_council_replicas, .scope = TOKEN_SCOPE_READ | TOKEN_SCOPE_ADMIN, .handle = store},
    {&rpc_council_settle, .scope = TOKEN_SCOPE_ADMIN, .handle = store},
    {&rpc_council_rescue, .scope = TOKEN_SCOPE_ADMIN, .handle = store},
    {&rpc_council_copy, .roles = NODE_ROLE_PEER, .handle = store},
    {&rpc_council_carry, .roles = NODE_ROLE_PEER, .while_stopping = true, .handle = store},
    {&rpc_council_sit, .roles = NODE_ROLE_PEER, .handle = store},
    {.method = NULL},
};
