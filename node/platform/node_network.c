/* node_network - connects the private network to the app records, the agent and the RPC server. */
#include <unistd.h>

#include "fly/v1/slice.rpc.h"
#include "fly/v1/volume_transfers.rpc.h"
#include "node/platform/apps/host/host.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/net/private/control.h"
#include "node/platform/parts.h"
#include "node/platform/runtime/standby/stream/handover.h"
#include "node/server/part_calls.h"

static uint64_t records_version(void *user)
{
    const struct node *n = user;

    return n->front != NULL ? apps_version(n->front) : 0;
}

static void on_told(void *user, uint64_t ticket, const struct agent_told *told)
{
    const struct node *n = user;

    (void)ticket;
    private_network_told(n->platform->network, told);
}

static bool ask(void *user, struct fly_bytes plan)
{
    struct node *n = user;
    const struct agent_upload about = {.bytes = plan};

    return n->platform->fetch != NULL &&
           fetch_ask(n->platform->fetch, AGENT_NETWORK, &about, on_told, n, 0);
}

static bool accepts(void *user, const struct node_id *id)
{
    const struct node *n = user;

    return key_store_accepts(n->keys.store, id);
}

void node_network_open(struct node *n, const struct tunnels_config *tunnels, bool nat)
{
    const struct private_network_config config = {.node = *tunnels,
                                                  .nat = nat,
                                                  .directory = n->identity.folder.fd,
                                                  .accepts = accepts,
                                                  .apps_version = records_version,
                                                  .ask = ask};

    n->platform->network = private_network_create(&config);
}

void node_network_serve(void *user, struct rpc_call *call, struct fly_bytes key)
{
    const struct node *n = user;

    private_network_serve(n->platform->network, call, key);
}

void node_network_turn(struct node *n, int64_t now_ms)
{
    if (private_network_tick(n->platform->network, now_ms)) {
        reconciler_wake(n->front);
    }
}

static void dial(struct front *f, const struct front_request *in)
{
    struct node *n = f->config.agent_user;
    const struct peer *caller = rpc_call_peer(in->call);

    tunnels_serve(n->platform->tunnels, in->call, (caller->node.roles & NODE_ROLE_PEER) != 0);
}

const struct front_method tunnel_methods[] = {
    {&rpc_slice_dial, .roles = NODE_ROLE_PEER | NODE_ROLE_EDGE, .handle = dial},
    {.method = NULL},
};

static void on_divert(void *user, int fd)
{
    struct node *n = user;

    if (!mailbox_post(&n->mailbox, MAIL_CONTROL, MAIL_DIVERTED, (void *)(intptr_t)fd)) {
        (void)close(fd);
    }
}

static bool is_bulk(const void *peer, const struct rpc_method *method)
{
    return (method == &rpc_slice_dial || method == &rpc_slice_exec || method == &rpc_slice_upload ||
            method == &rpc_volume_transfers_export || method == &rpc_volume_transfers_import) &&
           ((const struct peer *)peer)->kind == PEER_NODE;
}

void node_network_configure_server(struct rpc_server_config *config)
{
    config->out_max = PARTS_OUT_MAX;
    config->is_bulk = is_bulk;
    config->bulk_calls_max = LINK_BULK_CALLS_MAX;
    config->divert_marker = CARRIER_MARKER;
    config->on_divert = on_divert;
    config->divert_prefix = STREAM_MARKER_PREFIX;
    config->on_divert_prefix = stream_handover_give;
}
