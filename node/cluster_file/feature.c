/* feature - the cluster's machines file. An edge that is no peer forwards its calls to a peer. */
#include "fly/v1/machines_file.rpc.h"
#include "fly/v1/machines_file_nodes.rpc.h"
#include "node/cluster_file/calls.h"
#include "node/cluster_file/exchange.h"
#include "node/cluster_file/feature_state.h"
#include "node/cluster_file/fetch.h"
#include "node/server/part_calls.h"
#include "proto/wire/window.h"

enum { FORWARD_MS = 60000 };

struct cluster_file cluster_file_get(const struct front *f)
{
    const struct file_replica *r = cluster_file_state(f)->replica;

    return r != NULL ? r->shown : (struct cluster_file){.version = 0};
}

void cluster_file_confirm(struct front *f)
{
    struct file_replica *r = cluster_file_state(f)->replica;

    if (r != NULL) {
        r->confirmation = file_replica_confirm(r);
        r->shown.changes += r->shown.current;
        r->shown.current = false;
    }
}

static void apply_here(struct front *f, const struct front_request *in)
{
    struct cluster_file_state *s = cluster_file_state(f);
    const Fly__V1__ApplyMachinesRequest *q = in->message;
    Fly__V1__ApplyMachinesReply taken = FLY__V1__APPLY_MACHINES_REPLY__INIT;
    ProtobufCBinaryData text = {0, NULL};
    struct fly_error error;

    if (file_uploads_add(&s->uploads, q, in->now.boot_ms, &text, &error) != FLY_OK) {
        front_turn_away(in->call, error.status, FLY__V1__REASON__REASON_NONE, false, NULL, "%s",
                        error.text);
    } else if (q->more) {
        taken.window = parts_window(f, WINDOW_MAX);
        rpc_call_reply(in->call, &taken.base);
    } else {
        file_serve_apply(s->replica, in, text, &s->applies);
    }
}

static void export_here(struct front *f, const struct front_request *in)
{
    file_serve_export(cluster_file_state(f)->replica, in);
}

static bool can_store(const struct gossip_member *m, const void *front)
{
    return directory_serves(m) && !m->meta.disk_failed && !m->meta.disk_full &&
           file_is_kept_by(front, m);
}

static bool forward(struct front *f, const struct front_request *in, struct remote_call remote)
{
    const Fly__V1__ApplyMachinesRequest *q = in->message;

    if (remote.method != &rpc_machines_file_nodes_apply || !q->more) {
        return front_forward(f, in->call, remote, front_relay);
    }
    const struct part part = {.pipeline = q->upload, .ahead = q->ahead != 0, .bytes = q->text.len};
    return parts_forward(f, in->call, remote, part, front_relay);
}

static void serve_user(struct front *f, const struct front_request *in,
                       const struct rpc_method *method, front_handler *here)
{
    const struct directory *d = f->config.directory;
    const struct gossip_member *self = directory_member(d, &f->config.identity->credential.id);
    const struct remote_call remote = {.to = directory_acting(d, can_store, f),
                                       .method = method,
                                       .request = in->message,
                                       .timeout_ms = FORWARD_MS};

    if (!front_may_be_in(in->call, in->user, "")) {
        return;
    }
    if (cluster_file_state(f)->replica != NULL &&
        (remote.to == NULL || self == NULL || can_store(self, f))) {
        here(f, in);
    } else if (!forward(f, in, remote)) {
        front_turn_away(in->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                        "`flyrpc members` shows which peers are down",
                        "this edge reaches no peer that stores the machines file");
    }
}

static void serve_apply(struct front *f, const struct front_request *in)
{
    serve_user(f, in, &rpc_machines_file_nodes_apply, apply_here);
}

static void serve_export(struct front *f, const struct front_request *in)
{
    serve_user(f, in, &rpc_machines_file_nodes_export, export_here);
}

/* False: the call has been refused. */
static bool is_peer(const struct front *f, struct rpc_call *call)
{
    if (cluster_file_state(f)->replica == NULL) {
        front_turn_away(call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false, NULL,
                        "node %s is not a peer", f->config.node_name);
        return false;
    }
    return true;
}

static void serve_edge(struct front *f, struct front_request in, const void *request,
                       ProtobufCBinaryData token_hash, front_handler *here)
{
    in.message = request;
    if (request == NULL) {
        front_turn_away(in.call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_NONE, false, NULL,
                        "the field `request` is missing");
        return;
    }
    in.user = front_presented(f, in.call, TOKEN_SCOPE_ADMIN, token_hash, in.now);
    if (in.user != NULL && front_may_be_in(in.call, in.user, "") && is_peer(f, in.call)) {
        here(f, &in);
    }
}

static void serve_forwarded_apply(struct front *f, const struct front_request *in)
{
    const Fly__V1__PeerApplyMachinesRequest *q = in->message;

    serve_edge(f, *in, q->request, q->token_hash, apply_here);
}

static void serve_forwarded_export(struct front *f, const struct front_request *in)
{
    const Fly__V1__PeerExportMachinesRequest *q = in->message;

    serve_edge(f, *in, q->request, q->token_hash, export_here);
}

static void serve_poll(struct front *f, const struct front_request *in)
{
    if (is_peer(f, in->call)) {
        file_exchange_serve_poll(cluster_file_state(f)->replica, in);
    }
}

static void serve_fetch(struct front *f, const struct front_request *in)
{
    if (is_peer(f, in->call)) {
        file_fetch_serve(cluster_file_state(f)->replica, in);
    }
}

static const struct front_method methods[] = {
    {&rpc_machines_file_apply, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_EDGE,
     .handle = serve_apply},
    {&rpc_machines_file_export, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_EDGE,
     .handle = serve_export},
    {&rpc_machines_file_nodes_apply, .roles = NODE_ROLE_EDGE, .handle = serve_forwarded_apply},
    {&rpc_machines_file_nodes_export, .roles = NODE_ROLE_EDGE, .handle = serve_forwarded_export},
    {&rpc_machines_file_nodes_poll, .roles = NODE_ROLE_PEER, .handle = serve_poll},
    {&rpc_machines_file_nodes_fetch, .roles = NODE_ROLE_PEER, .handle = serve_fetch},
    {.method = NULL},
};

static void create(struct front *f)
{
    if ((f->config.roles & NODE_ROLE_PEER) != 0 && f->config.settings != NULL) {
        cluster_file_state(f)->replica = file_replica_create(f);
    }
}

static void tick(struct front *f, struct owner_now now)
{
    struct cluster_file_state *s = cluster_file_state(f);

    if (s->replica != NULL && !f->stopping) {
        file_uploads_expire(&s->uploads, now.boot_ms);
        file_replica_tick(s->replica, now.boot_ms);
    }
}

static int64_t deadline(const struct front *f)
{
    const struct file_replica *r = cluster_file_state(f)->replica;

    return r != NULL && !f->stopping ? r->due_ms : INT64_MAX;
}

static void destroy(struct front *f)
{
    struct cluster_file_state *s = cluster_file_state(f);

    file_uploads_expire(&s->uploads, INT64_MAX);
    if (s->replica != NULL) {
        file_replica_destroy(s->replica);
    }
}

const struct feature cluster_file_feature = {
    .methods = FEATURE_METHODS(methods),
    .state_size = sizeof(struct cluster_file_state),
    .create = create,
    .tick = tick,
    .deadline = deadline,
    .destroy = destroy,
};
