#include "client/lib/upload.h"

#include "client/lib/session/pipeline.h"
#include "fly/v1/edge.rpc.h"
#include "proto/model/archive.h"

enum {
    STANDSTILLS_MAX = 20, /* answers that brought nothing forward: the host began anew, or
                             another sends the same */
    COMES_PAUSE_MS = 200,
    COMES_WAITS_MAX = 18000, /* an hour without a byte more: a large layer is long unpacked */
};

struct upload {
    const struct upload_source *source;
    struct pipeline *pipeline;
    Fly__V1__UploadRequest request;
    bool asks;     /* the next request has no bytes */
    uint64_t have; /* as the host said last */
    uint64_t sent; /* where the latest part ends */
    unsigned standstills;
    unsigned waits;
    uint8_t bytes[ARCHIVE_PIECE_MAX];
};

static bool make_part(void *user, bool ahead, struct pipeline_part *part, struct failure *failure)
{
    struct upload *u = user;
    Fly__V1__UploadRequest *q = &u->request;
    const uint64_t offset = ahead ? u->sent : u->have;
    const uint64_t left = u->asks ? 0 : q->size - offset;

    q->ahead = ahead;
    q->offset = offset;
    q->bytes =
        (ProtobufCBinaryData){left < sizeof u->bytes ? (size_t)left : sizeof u->bytes, u->bytes};
    if (left == 0 ? ahead : u->source->read(u->source->user, offset, q->bytes, failure) != FLY_OK) {
        return false;
    }
    u->sent = offset + q->bytes.len;
    *part = (struct pipeline_part){
        .request = &q->base, .bytes = q->bytes.len, .tag = u->sent, .alone = u->asks};
    return true;
}

/* The host fetches it from another one, or unpacks it. */
static enum fly_status wait_for_host(const struct upload *u, struct failure *failure)
{
    if (u->waits > COMES_WAITS_MAX) {
        return failure_set(failure, FLY_UNAVAILABLE,
                           "the host did not finish preparing the image: try again");
    }
    return session_pause(COMES_PAUSE_MS) ? FLY_OK
                                         : failure_set(failure, FLY_CANCELLED, "interrupted");
}

/* `end`: of the part that the host has answered. */
static enum fly_status take_answer(struct upload *u, const Fly__V1__UploadReply *told, uint64_t end,
                                   struct failure *failure)
{
    const bool moves = told->have > u->have;
    const bool missed = told->have < end;

    /* the host's answer to an empty request moves no bytes */
    if (told->have < u->request.size || !u->asks) {
        u->source->progress(u->source->user, told->have);
    }
    u->have = told->have;
    u->asks = told->comes != 0;
    pipeline_allow(u->pipeline, told->window);
    if (told->comes || missed || u->have > u->sent) {
        pipeline_drop(u->pipeline);
    }
    if (told->comes) {
        u->waits = moves ? 0 : u->waits + 1;
        return wait_for_host(u, failure);
    }
    if (missed && !moves && ++u->standstills > STANDSTILLS_MAX) {
        return failure_set(failure, FLY_UNAVAILABLE,
                           "the host did not accept the upload: try again");
    }
    return FLY_OK;
}

enum fly_status upload_send(struct session *session, const struct upload_source *source,
                            struct failure *failure)
{
    struct upload u = {.source = source, .request = source->about, .asks = true};
    const struct pipeline_config config = {.session = session,
                                           .method = &rpc_edge_upload,
                                           .timeout_ms = source->timeout_ms,
                                           .part_bytes = ARCHIVE_PIECE_MAX,
                                           .make = make_part,
                                           .user = &u};
    enum fly_status status = FLY_OK;
    bool others = false; /* the host had a part of it before */

    u.request.pipeline = fly_rng_next(&session->rng) | 1;
    u.pipeline = pipeline_create(&config);
    for (bool first = true; status == FLY_OK && (u.asks || u.have < u.request.size);
         first = false) {
        struct rpc_reply reply;
        uint64_t end = 0;
        status = pipeline_next(u.pipeline, &reply, &end, failure);
        if (status == FLY_OK) {
            status = take_answer(&u, (const Fly__V1__UploadReply *)reply.message, end, failure);
            others = first ? u.have > 0 : others;
        } else if (status == FLY_INVALID_ARGUMENT && others) { /* that was no good, and is gone */
            failure_fini(failure);
            status = FLY_OK;
            others = false;
            u.asks = true;
            u.have = 0;
        }
        rpc_reply_fini(&reply);
    }
    pipeline_destroy(u.pipeline);
    return status;
}
