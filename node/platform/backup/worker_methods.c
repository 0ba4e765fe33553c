/* worker_methods - what a backup's worker needs beyond the methods that users call. */
#include <string.h>

#include "fly/v1/backup_nodes.rpc.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/domains/domains.h"
#include "node/platform/platform_base/front_round.h"
#include "node/server/forward.h"

enum { QUESTION_MAX = 512, PART_MS = 15000 };

static void refuse(struct rpc_call *call, enum fly_status status, const char *text)
{
    front_refuse(call, status, FLY__V1__REASON__REASON_NONE, status == FLY_UNAVAILABLE, NULL, "%s",
                 text);
}

/* --- files of releases --- */

static void on_part(void *user, uint64_t ticket, const struct agent_told *told)
{
    struct front *f = user;
    struct rpc_call *call = front_slot_give(&f->served, ticket);
    Fly__V1__LayerReply reply = FLY__V1__LAYER_REPLY__INIT;

    if (call != NULL && told->error.status != FLY_OK) {
        refuse(call, told->error.status, told->error.text);
    } else if (call != NULL) {
        reply.size = told->have;
        reply.bytes =
            (ProtobufCBinaryData){told->bytes.size, (uint8_t *)(uintptr_t)told->bytes.data};
        rpc_call_reply(call, &reply.base);
    }
}

static void read_file(struct front *f, const struct front_request *in)
{
    const Fly__V1__ReadReleaseFileRequest *q = in->message;
    const struct peer *peer = rpc_call_peer(in->call);
    const bool forwarded = peer->kind == PEER_NODE;
    const struct gate_peer *user =
        forwarded ? front_presented(f, in->call, TOKEN_SCOPE_ADMIN, q->token_hash, in->now)
                  : in->user;
    uint8_t packed[QUESTION_MAX];
    struct agent_upload about = {.size = 0};

    if (user == NULL || !front_may_be_in(in->call, user, "")) {
        return;
    }
    const struct remote_call remote = {.to = directory_host(f->config.directory, q->slice),
                                       .method = &rpc_backup_nodes_read_file,
                                       .request = &q->base,
                                       .timeout_ms = PART_MS};
    if (q->file == NULL || q->file->digest.len != sizeof about.digest.bytes ||
        fly__v1__folder_request__get_packed_size(q->file) > sizeof packed) {
        refuse(in->call, FLY_INVALID_ARGUMENT, "the request needs an app and a 32-byte digest");
    } else if (q->slice != f->config.tag) {
        if (forwarded || !front_forward(f, in->call, remote, front_relay)) {
            refuse(in->call, FLY_UNAVAILABLE, "the host is unreachable");
        }
    } else if (q->layer) {
        memcpy(about.digest.bytes, q->file->digest.data, sizeof about.digest.bytes);
        about.offset = q->file->offset;
        front_ask_agent(f, in->call, AGENT_LAYER_GET, &about, on_part, f);
    } else {
        about.bytes = (struct fly_bytes){packed, fly__v1__folder_request__pack(q->file, packed)};
        front_ask_agent(f, in->call, AGENT_FOLDER_GET, &about, on_part, f);
    }
}

const struct front_method backup_worker_methods[] = {
    {&rpc_backup_nodes_read_file, .scope = TOKEN_SCOPE_ADMIN, .roles = NODE_ROLE_EDGE,
     .unmetered = true, .handle = read_file},
    {&rpc_backup_nodes_restore_domain, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_EDGE,
     .handle = domains_serve_restore},
    {.method = NULL},
};
