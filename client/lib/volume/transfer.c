#include "client/lib/volume/transfer.h"

#include <errno.h>
#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/lib/session/pipeline.h"
#include "fly/v1/volume_transfers.rpc.h"
#include "proto/base/check.h"
#include "proto/model/image_stream.h"

enum {
    CHUNK_BYTES = 512 << 10,
    PART_BYTES =
        64 << 10, /* of an import with a window; a slow uplink sends it before a keepalive ends */
    INPUT_BYTES = 2 * (WINDOW_MAX + CHUNK_BYTES),
    ID_BYTES = 16,
    CALL_MS = 120000,
    CANCEL_MS = 3000,
    /* A slow producer or consumer must not let the transfer expire. */
    WAIT_MS = 1000,
    WAITS_PER_RENEWAL = 60,
    AHEAD_WAIT_MS = 20, /* for input, while replies may be waiting */
};

struct stream {
    struct session *session;
    const struct volume_transfer *transfer;
    const struct rpc_method *method;
    struct failure *failure;
    Fly__V1__VolumeTransferRequest request;
    Fly__V1__OpenVolumeTransfer open;
    uint8_t id[ID_BYTES];
    struct pipeline *pipeline;
    struct rpc_reply reply;
    uint64_t reply_tag; /* import: where its part ends; export: whether its call was ahead */
    uint32_t window;    /* since `reply`; 0: one call at a time */
    uint64_t position;  /* the bytes before it have arrived */
    unsigned waits;

    /* Import: the input from `position` on, which may have to be sent again. */
    uint8_t *input;
    size_t input_start;
    size_t input_size;
    bool input_ended;
    int input_error; /* a failed read stays failed, so no later one hides a gap */
    uint64_t sent;   /* where the latest part ends */
};

/* The reply lives until the next call. NULL: s->failure is filled. */
static const Fly__V1__VolumeTransferReply *call(struct stream *s)
{
    rpc_reply_fini(&s->reply);
    if (pipeline_next(s->pipeline, &s->reply, &s->reply_tag, s->failure) != FLY_OK) {
        return NULL;
    }
    const Fly__V1__VolumeTransferReply *reply = (const void *)s->reply.message;
    s->request.open = NULL;
    s->window = reply->window;
    pipeline_allow(s->pipeline, s->window);
    return reply;
}

static void describe(struct stream *s, pipeline_make *make, uint32_t part_bytes)
{
    const struct volume_transfer *t = s->transfer;
    const struct pipeline_config config = {.session = s->session,
                                           .method = s->method,
                                           .timeout_ms = CALL_MS,
                                           .part_bytes = part_bytes,
                                           .make = make,
                                           .user = s};

    fly__v1__volume_transfer_request__init(&s->request);
    fly__v1__open_volume_transfer__init(&s->open);
    randombytes_buf(s->id, sizeof s->id);
    s->pipeline = pipeline_create(&config);
    s->request.pipeline = fly_rng_next(&s->session->rng) | 1;
    s->request.slice = t->slice;
    s->request.id = (ProtobufCBinaryData){sizeof s->id, s->id};
    s->request.open = &s->open;
    s->open.name = (char *)(uintptr_t)t->name;
    s->open.subject = (char *)(uintptr_t)(t->subject != NULL ? t->subject : "");
    s->open.format = t->image ? FLY__V1__VOLUME_FORMAT__VOLUME_FORMAT_IMAGE
                              : FLY__V1__VOLUME_FORMAT__VOLUME_FORMAT_TAR;
    s->open.snapshot = t->snapshot;
    s->open.replace = t->replace;
    s->open.purge = t->purge;
    s->open.size_bytes = t->size_bytes;
}

static enum fly_status fail_errno(const struct stream *s, struct failure *failure, const char *what)
{
    char text[RPC_TEXT_SIZE];

    if (session_stopped(s->session)) {
        return failure_set(failure, FLY_CANCELLED, "interrupted");
    }
    (void)snprintf(text, sizeof text, "cannot %s: %s", what, strerror(errno));
    return failure_set(failure, FLY_FAILED_PRECONDITION, text);
}

static void report(const struct stream *s, uint64_t estimate_bytes)
{
    if (s->transfer->progress != NULL) {
        s->transfer->progress(s->transfer->user, s->position, estimate_bytes);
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

/* --- exports --- */

static bool make_question(void *user, bool ahead, struct pipeline_part *part,
                          struct failure *failure)
{
    struct stream *s = user;

    (void)failure;
    s->request.offset = s->position;
    s->request.ahead = ahead;
    *part = (struct pipeline_part){.request = &s->request.base, .bytes = CHUNK_BYTES, .tag = ahead};
    return true;
}

/* The next chunk, which may be empty. NULL: s->failure is filled. */
static const Fly__V1__VolumeTransferReply *receive(struct stream *s)
{
    const Fly__V1__VolumeTransferReply *reply = NULL;

    /* The host chooses where a call that was ahead continues. */
    while ((reply = call(s)) != NULL && s->reply_tag != 0 &&
           (reply->window == 0 || reply->offset != s->position)) {
        pipeline_drop(s->pipeline);
    }
    if (reply != NULL) {
        s->position += reply->data.len;
    }
    return reply;
}

/* Asks for the next chunk without taking it, which changes nothing else. */
static void renew(struct stream *s)
{
    struct pipeline_part part;
    struct rpc_reply repeated = {0};

    pipeline_drop(s->pipeline);
    (void)make_question(s, false, &part, NULL);
    (void)session_call(s->session, s->method, part.request, CALL_MS, &repeated, NULL);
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

    while ((reply = receive(s)) != NULL) {
        if (!write_all(s, reply->data)) {
            return fail_errno(s, s->failure, "write the exported volume");
        }
        report(s, reply->estimate_bytes);
        if (reply->done) {
            return FLY_OK;
        }
    }
    return s->failure->status;
}

/* --- imports --- */

/* Reads until the input has `size` bytes, or ends or pauses. False: errno. */
static bool read_more(struct stream *s, size_t size, bool ahead)
{
    struct pollfd event = {.fd = s->transfer->fd, .events = POLLIN};

    if (s->input_start >= s->input_size) {
        memmove(s->input, s->input + s->input_start, s->input_size);
        s->input_start = 0;
    }
    FLY_CHECK(s->input_start + size <= INPUT_BYTES);
    while (!s->input_ended && s->input_error == 0 && s->input_size < size &&
           (ahead ? poll(&event, 1, AHEAD_WAIT_MS) > 0 : is_ready(s, POLLIN))) {
        const ssize_t got =
            read(event.fd, s->input + s->input_start + s->input_size, size - s->input_size);
        if (got < 0) {
            s->input_error = errno == EINTR || errno == EAGAIN ? 0 : errno;
            break;
        }
        s->input_size += (size_t)got;
        s->input_ended = got == 0;
    }
    errno = s->input_error;
    return s->input_error == 0;
}

/* The end of the stream changes the volume, so it goes alone, and its outcome is judged as that of
 * any single call. */
static bool make_chunk(void *user, bool ahead, struct pipeline_part *part, struct failure *failure)
{
    struct stream *s = user;
    Fly__V1__VolumeTransferRequest *q = &s->request;
    const size_t skip = ahead ? (size_t)(s->sent - s->position) : 0;
    const size_t most = s->window != 0 ? PART_BYTES : CHUNK_BYTES;

    if (q->open == NULL && !read_more(s, skip + most, ahead)) {
        (void)fail_errno(s, failure, "read the data to import");
        return false;
    }
    const size_t left = s->input_size - skip;
    if (ahead && (left == 0 || (left < most && !s->input_ended))) {
        return false;
    }
    q->ahead = ahead;
    q->offset = s->position + skip;
    q->data = (ProtobufCBinaryData){left < most ? left : most, s->input + s->input_start + skip};
    q->end = !ahead && s->input_ended && left <= most;
    s->sent = q->offset + q->data.len;
    *part = (struct pipeline_part){
        .request = &q->base, .bytes = q->data.len, .tag = s->sent, .alone = q->end != 0};
    return true;
}

static enum fly_status send_all(struct stream *s)
{
    const Fly__V1__VolumeTransferReply *reply = NULL;

    while ((reply = call(s)) != NULL) {
        if (reply->done) {
            s->position = s->sent;
            report(s, 0);
            return FLY_OK;
        }
        if (reply->received > s->position + s->input_size ||
            (reply->received < s->position && s->window == 0)) {
            return failure_set(s->failure, FLY_INTERNAL, "the host reported an invalid offset");
        }
        if (reply->received < s->reply_tag || reply->received > s->sent) {
            pipeline_drop(s->pipeline);
        }
        if (reply->received > s->position) {
            s->input_start += (size_t)(reply->received - s->position);
            s->input_size -= (size_t)(reply->received - s->position);
            s->position = reply->received;
        }
        report(s, 0);
    }
    return s->failure->status;
}

/* --- both --- */

/* Frees the host's resources now, and not at the transfer's expiry. */
static void finish(struct stream *s)
{
    const bool interrupted = session_resume();

    pipeline_destroy(s->pipeline);
    rpc_reply_fini(&s->reply);
    s->reply = (struct rpc_reply){0};
    if (s->request.open == NULL || interrupted) {
        s->request.open = NULL;
        s->request.data.len = 0;
        s->request.end = false;
        s->request.ahead = false;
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

    s->session->limits = (struct session_limits){.time_ms = 0}; /* a volume may take hours */
    s->session->patient = true;
    const enum fly_status status = move(s);
    s->session->patient = patient;
    finish(s);
    s->session->limits = limits;
    return status;
}

enum fly_status volume_export(struct session *session, const struct volume_transfer *transfer,
                              struct failure *failure)
{
    struct stream s = {.session = session,
                       .transfer = transfer,
                       .method = &rpc_volume_transfers_export,
                       .failure = failure};

    describe(&s, make_question, CHUNK_BYTES);
    return run(&s, receive_all);
}

enum fly_status volume_import(struct session *session, const struct volume_transfer *transfer,
                              struct failure *failure)
{
    struct stream s = {.session = session,
                       .transfer = transfer,
                       .method = &rpc_volume_transfers_import,
                       .failure = failure,
                       .input = malloc(INPUT_BYTES)};

    FLY_CHECK(s.input != NULL);
    describe(&s, make_chunk, PART_BYTES);
    const enum fly_status status = run(&s, send_all);
    free(s.input);
    return status;
}

/* --- several volumes --- */

struct volume_reader {
    struct stream stream;
    struct volume_transfer to;
    struct session_limits limits; /* of the session, before */
    bool patient;
    ProtobufCBinaryData chunk; /* what is left of the last reply */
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
    describe(&r->stream, make_question, CHUNK_BYTES);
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
        const Fly__V1__VolumeTransferReply *reply = receive(&r->stream);
        if (reply == NULL) {
            return r->chunk;
        }
        r->chunk = reply->data;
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
    return fail_errno(&r->stream, r->stream.failure, "write the exported volume");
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
