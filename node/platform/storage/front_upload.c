/*
 * front_upload - Upload: a part of a folder, or of an image's layer, on its way from a user to the
 * host that is to run something with it. The edge keeps nothing of it.
 */
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "fly/v1/slice.rpc.h"
#include "node/platform/images/fetch.h"
#include "node/platform/platform_base/handler.h"
#include "node/platform/storage/storage.h"
#include "node/server/part_calls.h"
#include "proto/model/archive.h"
#include "proto/model/workload.h"
#include "proto/wire/window.h"

enum { AWAY_MS = 60000 }; /* the last part waits for the host's disk */

static void refuse(struct rpc_call *call, enum fly_status status, const char *text)
{
    front_refuse(call, status, FLY__V1__REASON__REASON_NONE, status == FLY_UNAVAILABLE, NULL, "%s",
                 text);
}

static void on_layer(void *user, uint64_t ticket, const struct agent_told *told)
{
    front_uploaded(user, ticket, told);
}

static struct part part_of(const Fly__V1__UploadRequest *q)
{
    return (struct part){.pipeline = q->pipeline, .ahead = q->ahead != 0, .bytes = q->bytes.len};
}

static void ask_agent(struct front *f, uint64_t ticket, const char *subject)
{
    const struct rpc_call *call = front_slot_peek(&f->served, ticket);
    const void *request = rpc_call_request(call);
    const Fly__V1__UploadRequest *q = rpc_call_method(call) == &rpc_slice_upload
                                          ? ((const Fly__V1__SliceUploadRequest *)request)->upload
                                          : request;
    struct agent_upload part = {
        .size = q->size, .offset = q->offset, .bytes = {q->bytes.data, q->bytes.len}};

    memcpy(part.digest.bytes, q->digest.data, sizeof part.digest);
    (void)fly_copy_string(part.subject, sizeof part.subject, subject);
    if (!(q->layer ? fetch_upload(f->config.platform->fetch, &part, on_layer, f, ticket)
                   : f->config.platform->upload(f->config.agent_user, &part, ticket))) {
        refuse(front_slot_give(&f->served, ticket), FLY_UNAVAILABLE,
               "the host cannot accept uploads at the moment: try again");
        parts_end(f, ticket, true);
    }
}

static void front_upload_take(struct front *f, struct rpc_call *call, const char *subject,
                              const Fly__V1__UploadRequest *q)
{
    if (q->digest.len != FLY_WORKLOAD_SIZE || q->size == 0 ||
        q->size > (q->layer ? WORKLOAD_LAYER_MAX : ARCHIVE_SIZE_MAX) ||
        q->bytes.len > ARCHIVE_PIECE_MAX) {
        refuse(call, FLY_INVALID_ARGUMENT,
               q->layer ? "a layer must have a 32-byte digest, be at most 32 GiB, and be sent in "
                          "64 KiB chunks"
                        : "a directory must have a 32-byte digest, be at most 1 GB, and be sent in "
                          "64 KiB chunks");
        return;
    }
    parts_serve(f, call, subject, part_of(q), ask_agent);
}

void front_uploaded(struct front *f, uint64_t ticket, const struct agent_told *told)
{
    struct rpc_call *call = front_slot_give(&f->served, ticket);
    Fly__V1__UploadReply reply = FLY__V1__UPLOAD_REPLY__INIT;

    if (call != NULL && told->error.status != FLY_OK) {
        refuse(call, told->error.status, told->error.text);
    } else if (call != NULL) {
        reply.have = told->have;
        reply.comes = told->comes;
        reply.window = parts_window(f, WINDOW_MAX);
        rpc_call_reply(call, &reply.base);
    }
    parts_end(f, ticket, told->error.status != FLY_OK);
}

static void on_reply(struct front *f, struct rpc_call *call, const struct rpc_reply *reply)
{
    if (reply->status == FLY_OK) {
        front_relay(f, call, reply);
    } else {
        refuse(call, reply->status, reply->text);
    }
}

static void front_upload(struct front *f, const struct front_request *in)
{
    const Fly__V1__UploadRequest *q = in->message;
    const struct remote_call remote = {.to = directory_host(f->config.directory, q->slice),
                                       .method = &rpc_slice_upload,
                                       .request = &q->base,
                                       .timeout_ms = AWAY_MS,
                                       .bulk = q->ahead != 0};

    if (q->slice == f->config.tag && f->config.platform->upload != NULL) {
        front_upload_take(f, in->call, in->user->subject, q);
    } else if (!parts_forward(f, in->call, remote, part_of(q), on_reply)) {
        refuse(in->call, FLY_UNAVAILABLE,
               "the target host of the upload is unreachable: try again");
    }
}

static void front_slice_upload(struct front *f, const struct front_request *in)
{
    const Fly__V1__SliceUploadRequest *q = in->message;

    if (q->upload == NULL || f->config.platform->upload == NULL) {
        rpc_call_turn_away(in->call, FLY_FAILED_PRECONDITION, "this node runs no programs",
                           (struct fly_bytes){.size = 0});
    } else if (front_leader(f, in->call, q->upload->slice) != NULL) {
        const struct gate_peer *user =
            front_presented(f, in->call, TOKEN_SCOPE_RUN, q->token_hash, in->now);
        if (user != NULL) {
            front_upload_take(f, in->call, user->subject, q->upload);
        }
    }
}

const struct front_method upload_methods[] = {
    {&rpc_edge_upload, .scope = TOKEN_SCOPE_RUN, .route = ROUTE_EDGE, .unmetered = true,
     .handle = front_upload},
    {&rpc_slice_upload, .roles = NODE_ROLE_EDGE, .handle = front_slice_upload},
    {.method = NULL},
};
