#include "client/lib/volume/transfer.h"

#include <errno.h>
#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fly/v1/volume_transfers.rpc.h"
#include "proto/base/check.h"
#include "proto/model/image_stream.h"

enum {
    CHUNK_BYTES = 512 << 10,
    ID_BYTES = 16,
    CALL_MS = 120000,
    CANCEL_MS = 3000,
    /* A slow producer or consumer must not let the transfer expire. */
    WAIT_MS = 1000,
    WAITS_PER_RENEWAL = 60,
};

struct stream {
    struct session *session;
    const struct volume_transfer *transfer;
    const struct rpc_method *method;
    struct failure *failure;
    Fly__V1__VolumeTransferRequest request;
    Fly__V1__OpenVolumeTransfer open;
    uint8_t id[ID_BYTES];
    struct rpc_reply reply;
    unsigned waits;
};

/* The reply lives until the next call. NULL: s->failure is filled. */
static const Fly__V1__VolumeTransferReply *call(struct stream *s)
{
    rpc_reply_fini(&s->reply);
    s->reply = (struct rpc_reply){0};
    if (session_call_again(s->session, s->method, &s->request.base, CALL_MS, &s->reply,
                           s->failure) != FLY_OK) {
        return NULL;
    }
    s->request.open = NULL;
    return (const Fly__V1__VolumeTransferReply *)s->reply.message;
}

static void describe(struct stream *s)
{
    const struct volume_transfer *t = s->transfer;

    fly__v1__volume_transfer_request__init(&s->request);
    fly__v1__open_volume_transfer__init(&s->open);
    randombytes_buf(s->id, sizeof s->id);
    s->request.slice = t->slice;
    s->request.id = (ProtobufCBinaryData){sizeof s->id, s->id};
    s->request.open = &s->open;
    s->open.name = (char *)(uintptr_t)t->name;
    s->open.subject = (char *)(uintptr_t)(t->subject != NULL ? t->subject : "");
    s->open.format = t->image ? FLY__V1__VOLUME_FORMAT__VOLUME_FORMAT_IMAGE
                              : FLY__V1__VOLUME_FORMAT__VOLUME_FORMAT_TAR;
    s->open.snapshot = t->snapshot;
    s->open.replace = t->replace;
    s->open.size_bytes = t->size_bytes;
}

static enum fly_status fail_errno(struct stream *s, const char *what)
{
    char text[RPC_TEXT_SIZE];

    if (session_stopped(s->session)) {
        return failure_set(s->failure, FLY_CANCELLED, "interrupted");
    }
    (void)snprintf(text, sizeof text, "cannot %s: %s", what, strerror(errno));
    return failure_set(s->failure, FLY_FAILED_PRECONDITION, text);
}

static void report(const struct stream *s, uint64_t estimate_bytes)
{
    if (s->transfer->progress != NULL) {
        s->transfer->progress(s->transfer->user, s->request.offset, estimate_bytes);
    }
}

static bool is_ready(const struct stream *s, short events)
{
    struct pollfd event = {.fd = s->transfer->fd, .events = events};
    const int ready = poll(&event, 1, WAIT_MS);

    if (ready == 0 && s->transfer->waited != NULL) {
        s->transfer->waited(s->transfer->waiter);
    }
    return ready > 0;
}

/* Asks for the same chunk again, which changes nothing else. */
static void renew(struct stream *s)
{
    struct rpc_reply repeated = {0};

    (void)session_call(s->session, s->method, &s->request.base, CALL_MS, &repeated, NULL);
    rpc_reply_fini(&repeated);
}

static bool write_all(struct stream *s, ProtobufCBinaryData data)
{
    for (size_t at = 0; at < data.len;) {
        const ssize_t size = write(s->transfer->fd, data.data + at, data.len - at);
        if (size < 0 && ((errno != EINTR && errno != EAGAIN) || session_stopped(s->session))) {
            return false;
        }
        if (size < 0 && !is_ready(s, POLLOUT) && ++s->waits % WAITS_PER_RENEWAL == 0) {
            renew(s);
        }
        at += size > 0 ? (size_t)size : 0;
    }
    return true;
}

static enum fly_status receive_all(struct stream *s)
{
    const Fly__V1__VolumeTransferReply *reply = NULL;

    while ((reply = call(s)) != NULL) {
        if (!write_all(s, reply->data)) {
            return fail_errno(s, "write the exported volume");
        }
        s->request.offset += reply->data.len;
        report(s, reply->estimate_bytes);
        if (reply->done) {
            return FLY_OK;
        }
    }
    return s->failure->status;
}

/* Adds to the request's data until it is full, or the input ends or pauses. False: errno. */
static bool read_more(struct stream *s)
{
    ProtobufCBinaryData *data = &s->request.data;

    while (!s->request.end && data->len < CHUNK_BYTES && is_ready(s, POLLIN)) {
        const ssize_t size = read(s->transfer->fd, data->data + data->len, CHUNK_BYTES - data->len);
        if (size < 0) {
            return errno == EINTR || errno == EAGAIN;
        }
        data->len += (size_t)size;
        s->request.end = size == 0;
    }
    return true;
}

static enum fly_status send_all(struct stream *s)
{
    Fly__V1__VolumeTransferRequest *q = &s->request;
    const Fly__V1__VolumeTransferReply *reply = NULL;

    while ((reply = call(s)) != NULL) {
        if (reply->done) {
            q->offset += q->data.len;
            report(s, 0);
            return FLY_OK;
        }
        if (reply->received < q->offset || reply->received - q->offset > q->data.len) {
            return failure_set(s->failure, FLY_INTERNAL, "the host reported an invalid offset");
        }
        const size_t taken = (size_t)(reply->received - q->offset);
        q->data.len -= taken;
        memmove(q->data.data, q->data.data + taken, q->data.len);
        q->offset = reply->received;
        report(s, 0);
        if (!read_more(s)) {
            return fail_errno(s, "read the data to import");
        }
    }
    return s->failure->status;
}

/* Frees the host's resources now, and not at the transfer's expiry. */
static void finish(struct stream *s)
{
    const bool interrupted = session_resume();

    rpc_reply_fini(&s->reply);
    s->reply = (struct rpc_reply){0};
    if (s->request.open == NULL || interrupted) {
        s->request.open = NULL;
        s->request.data.len = 0;
        s->request.end = false;
        s->request.cancel = true;
        (void)session_call(s->session, s->method, &s->request.base, CANCEL_MS, &s->reply, NULL);
        rpc_reply_fini(&s->reply);
    }
    if (interrupted) {
        session_interrupt();
    }
}

static enum fly_status run(struct stream *s, enum fly_status (*move)(struct stream *s))
{
    const struct session_limits limits = s->session->limits;
    const bool patient = s->session->patient;
    uint8_t *chunk = malloc(CHUNK_BYTES);

    FLY_CHECK(chunk != NULL);
    describe(s);
    s->request.data.data = chunk;
    s->session->limits = (struct session_limits){.time_ms = 0}; /* a volume may take hours */
    s->session->patient = true;
    const enum fly_status status = move(s);
    s->session->patient = patient;
    finish(s);
    s->session->limits = limits;
    free(chunk);
    return status;
}

enum fly_status volume_export(struct session *session, const struct volume_transfer *transfer,
                              struct failure *failure)
{
    struct stream s = {.session = session,
                       .transfer = transfer,
                       .method = &rpc_volume_transfers_export,
                       .failure = failure};

    return run(&s, receive_all);
}

enum fly_status volume_import(struct session *session, const struct volume_transfer *transfer,
                              struct failure *failure)
{
    struct stream s = {.session = session,
                       .transfer = transfer,
                       .method = &rpc_volume_transfers_import,
                       .failure = failure};

    return run(&s, send_all);
}

/* --- several volumes --- */

struct volume_reader {
    struct stream stream;
    struct volume_transfer to;
    struct session_limits limits; /* of the session, before */
    bool patient;
    ProtobufCBinaryData chunk; /* what is left of the last reply */
    size_t chunk_size;
    bool done;
};

struct volume_reader *volume_reader_create(struct session *session, uint32_t slice,
                                           Fly__V1__OpenVolumeTransfer *open)
{
    struct volume_reader *r = malloc(sizeof *r);

    FLY_CHECK(r != NULL);
    *r = (struct volume_reader){
        .stream = {.session = session, .transfer = &r->to, .method = &rpc_volume_transfers_export},
        .to = {.slice = slice},
        .limits = session->limits,
        .patient = session->patient};
    describe(&r->stream);
    r->stream.request.open = open;
    session->limits = (struct session_limits){.time_ms = 0};
    session->patient = true;
    return r;
}

void volume_reader_destroy(struct volume_reader *r)
{
    r->stream.session->patient = r->patient;
    r->stream.request.open = NULL; /* a refusal on the host may have left a transfer too */
    finish(&r->stream);
    r->stream.session->limits = r->limits;
    free(r);
}

/* Between 1 and `max` bytes, which live until the next call. None: the failure is filled. */
static ProtobufCBinaryData take(struct volume_reader *r, uint64_t max)
{
    while (r->chunk.len == 0) {
        if (r->done) {
            (void)failure_set(r->stream.failure, FLY_INTERNAL, "the host's stream is truncated");
            return r->chunk;
        }
        r->stream.request.offset += r->chunk_size;
        const Fly__V1__VolumeTransferReply *reply = call(&r->stream);
        if (reply == NULL) {
            return r->chunk;
        }
        r->chunk = reply->data;
        r->chunk_size = reply->data.len;
        r->done = reply->done;
    }
    const ProtobufCBinaryData piece = {r->chunk.len < max ? r->chunk.len : (size_t)max,
                                       r->chunk.data};
    r->chunk.data += piece.len;
    r->chunk.len -= piece.len;
    return piece;
}

enum fly_status volume_reader_read(struct volume_reader *r, uint8_t *out, size_t size,
                                   struct failure *failure)
{
    r->stream.failure = failure;
    for (size_t at = 0; at < size;) {
        const ProtobufCBinaryData piece = take(r, size - at);
        if (piece.len == 0) {
            return failure->status;
        }
        memcpy(out + at, piece.data, piece.len);
        at += piece.len;
    }
    return FLY_OK;
}

static enum fly_status copy_extent(struct volume_reader *r, ProtobufCBinaryData header,
                                   uint64_t length)
{
    ProtobufCBinaryData piece = header;

    while (write_all(&r->stream, piece)) {
        if (length == 0) {
            return FLY_OK;
        }
        piece = take(r, length);
        if (piece.len == 0) {
            return r->stream.failure->status;
        }
        length -= piece.len;
    }
    return fail_errno(&r->stream, "write the exported volume");
}

enum fly_status volume_reader_copy_image(struct volume_reader *r, const struct volume_transfer *to,
                                         uint64_t estimate_bytes, struct failure *failure)
{
    struct image_stream image = {.size_bytes = 0};
    uint8_t header[IMAGE_STREAM_HEADER_SIZE];

    r->to = *to;
    for (uint64_t done = 0; !image.ended;) {
        if (volume_reader_read(r, header, sizeof header, failure) != FLY_OK) {
            return failure->status;
        }
        if (!image_stream_decode(&image, header)) {
            return failure_set(failure, FLY_INTERNAL, "the host sent an invalid image");
        }
        if (copy_extent(r, (ProtobufCBinaryData){sizeof header, header}, image.length) != FLY_OK) {
            return failure->status;
        }
        done += image.length;
        if (to->progress != NULL) {
            to->progress(to->user, done, estimate_bytes);
        }
    }
    return FLY_OK;
}
