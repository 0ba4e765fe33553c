/*
 * front_upload - Upload: a part of a folder, or of an image's layer, on its way from a user to the
 * host that is to run something with it. The edge keeps nothing of it.
 */
#include <string.h>

#include "fly/v1/slice.rpc.h"
#include "node/front/core/front_parts.h"
#include "node/images/fetch.h"
#include "proto/model/archive.h"
#include "proto/model/workload.h"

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

void front_upload_take(struct front *f, struct rpc_call *call, const char *subject,
                       const Fly__V1__UploadRequest *q)
{
    struct agent_upload part = {
        .size = q->size, .offset = q->offset, .bytes = {q->bytes.data, q->bytes.len}};

    if (q->digest.len != sizeof part.digest || q->size == 0 ||
        q->size > (q->layer ? WORKLOAD_LAYER_MAX : ARCHIVE_SIZE_MAX) ||
        q->bytes.len > ARCHIVE_PIECE_MAX) {
        refuse(
            call, FLY_INVALID_ARGUMENT,
            q->layer
                ? "a layer has a digest of 32 bytes, at most 32 GiB, and comes in parts of 64 KiB"
                : "a folder has a digest of 32 bytes, at most 1 GB, and comes in parts of 64 KiB");
        return;
    }
    memcpy(part.digest.bytes, q->digest.data, sizeof part.digest);
    (void)fly_copy_string(part.subject, sizeof part.subject, subject);
    uint64_t ticket = front_slot_take(&f->served, call);
    if (ticket == 0) {
        front_refuse_overloaded(call, "calls");
    } else if (!(q->layer ? fetch_upload(f->config.fetch, &part, on_layer, f, ticket)
                          : f->config.upload(f->config.agent_user, &part, ticket))) {
        refuse(front_slot_give(&f->served, ticket), FLY_UNAVAILABLE,
               "the host takes no folder now: try again");
    }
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
        rpc_call_reply(call, &reply.base);
    }
}

static void on_reply(void *user, uint64_t context, struct rpc_reply *reply)
{
    const Fly__V1__UploadReply *taken = (const Fly__V1__UploadReply *)reply->message;
    struct agent_told told = {.have = 0};

    if (reply->status == FLY_OK) {
        told.have = taken->have;
        told.comes = taken->comes != 0;
    } else {
        (void)fly_error_set(&told.error, reply->status, "%s", reply->text);
    }
    front_uploaded(user, context, &told);
    rpc_reply_fini(reply);
}

/* False: its node cannot be asked now. */
static bool ask_away(struct front *f, struct rpc_call *call, uint64_t ticket)
{
    Fly__V1__UploadRequest *q = (Fly__V1__UploadRequest *)(uintptr_t)rpc_call_request(call);
    const struct rpc_call_options options = {.timeout_ms = AWAY_MS, .parent = call};
    Fly__V1__SliceUploadRequest away = FLY__V1__SLICE_UPLOAD_REQUEST__INIT;
    uint8_t hash[TOKEN_HASH_SIZE];
    const struct gossip_member *owner = front_owner_away(f, call, q->slice, hash);

    away.upload = q;
    away.token_hash = (ProtobufCBinaryData){.len = sizeof hash, .data = hash};
    return owner != NULL &&
           links_call(f->config.links, &owner->credential.id, &rpc_slice_upload, &away.base,
                      &options, host_now().boot_ms, on_reply, f, ticket) == FLY_OK;
}

void front_upload(struct front *f, struct rpc_call *call)
{
    const Fly__V1__UploadRequest *q = (const Fly__V1__UploadRequest *)rpc_call_request(call);

    if (q->slice == f->config.tag && f->config.upload != NULL) {
        front_upload_take(f, call, front_user(call)->subject, q);
        return;
    }
    uint64_t ticket = front_slot_take(&f->served, call);
    if (ticket == 0) {
        front_refuse_overloaded(call, "calls");
    } else if (!ask_away(f, call, ticket)) {
        refuse(front_slot_give(&f->served, ticket), FLY_UNAVAILABLE,
               "the host that is to have the folder cannot be asked: try again");
    }
}
