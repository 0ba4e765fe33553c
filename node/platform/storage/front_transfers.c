/*
 * front_transfers - the VolumeTransfers service. An edge forwards each call to the volume's host.
 * The host's node checks the user, and turns the call into questions that fit its agent's socket.
 */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/volume_transfers.rpc.h"
#include "node/platform/platform_base/handler.h"
#include "node/platform/storage/storage.h"
#include "node/platform/storage/volume_records.h"
#include "node/server/part_calls.h"
#include "proto/base/check.h"
#include "proto/model/archive.h"
#include "proto/rpc/widening.h"
#include "proto/wire/window.h"

enum { CHUNK_BYTES = 512 << 10, CALL_MS = 3000, FORWARD_MS = 30000 };

/* One call on the host. */
struct exchange {
    struct front *front;
    uint64_t ticket;
    bool is_import;
    char user[FLY_SUBJECT_SIZE];
    char owner[FLY_SUBJECT_SIZE];
    int64_t until_ms;
    uint64_t offset; /* of the chunk */
    size_t moved;    /* bytes of the chunk */
    uint8_t *data;   /* export: the chunk */
};

static void refuse(struct rpc_call *call, enum fly_status status, const char *text)
{
    front_refuse(call, status, FLY__V1__REASON__REASON_NONE, status == FLY_UNAVAILABLE, NULL, "%s",
                 text);
}

/* Returns the call, or NULL if it was answered before. */
static struct rpc_call *take_call(const struct exchange *x)
{
    return front_slot_give(&x->front->served, x->ticket);
}

static void end(struct exchange *x, bool failed)
{
    struct front *f = x->front;
    const uint64_t ticket = x->ticket;

    free(x->data);
    free(x);
    parts_end(f, ticket, failed);
}

static void finish(struct exchange *x, enum fly_status status, const char *text)
{
    struct rpc_call *call = take_call(x);

    if (call != NULL) {
        refuse(call, status, text);
    }
    end(x, true);
}

static void on_told(void *user, uint64_t ticket, const struct agent_told *told);

static void ask_agent(struct exchange *x, const Fly__V1__VolumeTransferRequest *asked)
{
    static uint8_t packed[AGENT_BYTES_MAX]; /* the loop's thread only */
    Fly__V1__AgentTransferRequest q = FLY__V1__AGENT_TRANSFER_REQUEST__INIT;
    Fly__V1__VolumeTransferRequest piece = *asked;
    Fly__V1__OpenVolumeTransfer open;

    if (asked->open != NULL) {
        open = *asked->open;
        open.subject = x->owner;
        piece.open = &open;
    }
    const size_t left = x->is_import ? asked->data.len - x->moved : 0;
    piece.offset = x->offset + x->moved;
    piece.ahead = asked->ahead && x->moved == 0;
    piece.data.len = left < ARCHIVE_PIECE_MAX ? left : ARCHIVE_PIECE_MAX;
    piece.data.data = left > 0 ? asked->data.data + x->moved : NULL;
    piece.end = asked->end && piece.data.len == left;
    piece.token_hash.len = 0;
    q.request = &piece;
    q.is_import = x->is_import;
    q.user = x->user;
    q.pipelines = asked->pipeline != 0;
    q.wait = x->is_import || x->moved == 0;
    if (fly__v1__agent_transfer_request__get_packed_size(&q) > sizeof packed) {
        finish(x, FLY_INVALID_ARGUMENT, "the request is too large");
        return;
    }
    const struct agent_upload about = {
        .bytes = {packed, fly__v1__agent_transfer_request__pack(&q, packed)}};
    if (!fetch_ask(x->front->config.platform->fetch, AGENT_TRANSFER, &about, on_told, x, 0)) {
        finish(x, FLY_UNAVAILABLE, "the host's agent is busy or restarting");
    }
}

/* Whether the agent can do more for this call. */
static bool take_piece(struct exchange *x, const Fly__V1__VolumeTransferRequest *asked,
                       const Fly__V1__VolumeTransferReply *piece)
{
    if (x->is_import) {
        const uint64_t taken = piece->received - asked->offset;
        x->moved = taken < asked->data.len ? (size_t)taken : asked->data.len;
        return x->moved < asked->data.len;
    }
    if (asked->ahead && x->moved == 0 && piece->window != 0) {
        x->offset = piece->offset;
    }
    if (piece->data.len == 0 || piece->data.len > CHUNK_BYTES - x->moved) {
        return false;
    }
    memcpy(x->data + x->moved, piece->data.data, piece->data.len);
    x->moved += piece->data.len;
    return x->moved + ARCHIVE_PIECE_MAX <= CHUNK_BYTES;
}

static void on_told(void *user, uint64_t ticket, const struct agent_told *told)
{
    struct exchange *x = user;
    const struct rpc_call *call = front_slot_peek(&x->front->served, x->ticket);

    (void)ticket;
    if (call == NULL || told->error.status != FLY_OK) {
        finish(x, told->error.status, told->error.text);
        return;
    }
    const Fly__V1__VolumeTransferRequest *asked = (const void *)rpc_call_request(call);
    Fly__V1__VolumeTransferReply *piece =
        fly__v1__volume_transfer_reply__unpack(NULL, told->bytes.size, told->bytes.data);
    if (piece == NULL) {
        finish(x, FLY_INTERNAL, "the host's agent sent an invalid answer");
        return;
    }
    if (take_piece(x, asked, piece) && !piece->done && !asked->cancel &&
        host_now().boot_ms < x->until_ms) {
        ask_agent(x, asked);
    } else if (asked->ahead && !x->is_import && rpc_call_is_crowded(call)) {
        /* Other transfers have filled the connection while the agent read this chunk. */
        front_refuse(take_call(x), FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY, true, NULL,
                     "the connection has no room for a chunk that is ahead: ask for it alone");
        end(x, true);
    } else {
        Fly__V1__VolumeTransferReply reply = *piece;
        reply.data = (ProtobufCBinaryData){x->is_import ? 0 : x->moved, x->data};
        reply.offset = x->is_import ? 0 : x->offset;
        /* The agent knows how much of an export it can send again. */
        reply.window = parts_window(x->front, x->is_import ? WINDOW_MAX : piece->window);
        if (x->is_import && reply.done) {
            volume_records_refresh(x->front);
        }
        rpc_call_reply(take_call(x), &reply.base);
        end(x, false);
    }
    fly__v1__volume_transfer_reply__free_unpacked(piece, NULL);
}

static bool may_open(struct front *f, const struct front_request *in, const struct gate_peer *user,
                     bool is_import)
{
    const Fly__V1__OpenVolumeTransfer *open =
        ((const Fly__V1__VolumeTransferRequest *)in->message)->open;
    const bool foreign = open->subject[0] != '\0' && strcmp(open->subject, user->subject) != 0;
    const bool raw = is_import && open->format != FLY__V1__VOLUME_FORMAT__VOLUME_FORMAT_TAR;

    return front_may_be_in(in->call, user, "") &&
           (!(foreign || raw) || front_scope(f, in->call, user, TOKEN_SCOPE_ADMIN, in->now));
}

static struct part part_of(const struct front_request *in)
{
    const Fly__V1__VolumeTransferRequest *q = in->message;
    const bool is_import = rpc_call_method(in->call) == &rpc_volume_transfers_import;

    return (struct part){.pipeline = q->pipeline,
                         .ahead = q->ahead != 0,
                         .bytes = is_import ? q->data.len : CHUNK_BYTES};
}

static void ask_first(struct front *f, void *user)
{
    struct exchange *x = user;
    const struct rpc_call *call = front_slot_peek(&f->served, x->ticket);

    if (call == NULL) {
        end(x, true);
        return;
    }
    x->until_ms = host_now().boot_ms + CALL_MS;
    ask_agent(x, (const void *)rpc_call_request(call));
}

static void begin(struct front *f, uint64_t ticket, const char *subject)
{
    const struct rpc_call *call = front_slot_peek(&f->served, ticket);
    const Fly__V1__VolumeTransferRequest *q = (const void *)rpc_call_request(call);
    const bool is_import = rpc_call_method(call) == &rpc_volume_transfers_import;
    struct exchange *x = malloc(sizeof *x);

    FLY_CHECK(x != NULL);
    *x = (struct exchange){.front = f,
                           .ticket = ticket,
                           .is_import = is_import,
                           .offset = q->offset,
                           .data = is_import ? NULL : malloc(CHUNK_BYTES)};
    FLY_CHECK(is_import || x->data != NULL);
    (void)fly_copy_string(x->user, sizeof x->user, subject);
    (void)fly_copy_string(x->owner, sizeof x->owner,
                          q->open != NULL && q->open->subject[0] != '\0' ? q->open->subject
                                                                         : subject);
    const bool may_create = is_import && q->open != NULL && !q->cancel;
    volume_records_await(f, may_create ? volume_records_plan(f, x->owner, q->open->name) : 0,
                         ask_first, x);
}

static void serve_here(struct front *f, const struct front_request *in,
                       const struct gate_peer *user)
{
    const Fly__V1__VolumeTransferRequest *q = in->message;
    const bool is_import = rpc_call_method(in->call) == &rpc_volume_transfers_import;

    if (q->slice != f->config.tag || f->config.platform->fetch == NULL) {
        refuse(in->call, FLY_FAILED_PRECONDITION,
               "this node is not the host of that slice's volumes");
        return;
    }
    if (!front_slice_runs(f, q->slice)) { /* as while its log leaves etcd */
        refuse(in->call, FLY_UNAVAILABLE, "the volume's host is not serving its slice now");
        return;
    }
    if (q->open != NULL && !may_open(f, in, user, is_import)) {
        return;
    }
    parts_serve(f, in->call, user->subject, part_of(in), begin);
}

static void forward(struct front *f, const struct front_request *in)
{
    const Fly__V1__VolumeTransferRequest *q = in->message;
    const struct gossip_member *host = directory_host(f->config.directory, q->slice);
    const struct remote_call remote = {.to = host,
                                       .method = rpc_call_method(in->call),
                                       .request = in->message,
                                       .timeout_ms = FORWARD_MS,
                                       .bulk = q->ahead != 0};

    if (!parts_forward(f, in->call, remote, part_of(in), front_relay)) {
        refuse(in->call, FLY_UNAVAILABLE, "the volume's host is unreachable");
    }
}

void front_transfer(struct front *f, const struct front_request *in)
{
    const Fly__V1__VolumeTransferRequest *q = in->message;
    const struct peer *peer = rpc_call_peer(in->call);

    if (q->data.len > CHUNK_BYTES) {
        refuse(in->call, FLY_INVALID_ARGUMENT, "a chunk is limited to 512 KiB");
    } else if (peer->kind == PEER_NODE) {
        const struct gate_peer *user =
            front_presented(f, in->call, TOKEN_SCOPE_RUN, q->token_hash, in->now);
        if (user != NULL) {
            serve_here(f, in, user);
        }
    } else if (q->slice == f->config.tag) {
        serve_here(f, in, in->user);
    } else {
        forward(f, in);
    }
}
