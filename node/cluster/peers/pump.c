#include "node/cluster/peers/pump.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "proto/base/sockets.h"

enum { MOVES_MAX = 16, GRANT_MIN = PUMP_WINDOW / 4 };

enum moved { MOVED, NOTHING, BROKEN };

/* --- from the stream to the socket --- */

static enum moved take(struct pump *p, const Fly__V1__SliceDial *piece)
{
    if (piece->bytes.len > (p->stream_ended ? 0 : PUMP_WINDOW - p->held)) {
        return BROKEN; /* more than it may send */
    }
    if (p->held == 0 || p->first + p->held + piece->bytes.len > PUMP_WINDOW) {
        memmove(p->out, p->out + p->first, p->held);
        p->first = 0;
    }
    if (piece->bytes.len > 0) {
        memcpy(p->out + p->first + p->held, piece->bytes.data, piece->bytes.len);
    }
    p->held += piece->bytes.len;
    p->granted += piece->grants;
    p->stream_ended = p->stream_ended || piece->ends;
    return MOVED;
}

/* Only the server ends the stream: when all has arrived on both sides. */
static enum moved hear(struct pump *p)
{
    struct rpc_reply got;
    enum rpc_next next = p->call != NULL ? rpc_call_next(p->call, 0, &got)
                                         : rpc_stream_next(p->there->stream, 0, &got);
    enum moved moved = NOTHING;

    if (next == RPC_NEXT_MESSAGE) {
        moved = take(p, (const Fly__V1__SliceDial *)got.message);
    } else if (next == RPC_NEXT_END) {
        p->over = p->call == NULL && got.status == FLY_OK && p->stream_ended && p->said;
        moved = p->over ? NOTHING : BROKEN;
    }
    rpc_reply_fini(&got);
    return moved;
}

static enum moved write_out(struct pump *p)
{
    if (p->held > 0) {
        ssize_t put = send(p->socket->fd, p->out + p->first, p->held, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (put < 0) {
            return errno == EAGAIN ? NOTHING : BROKEN;
        }
        p->first += (size_t)put;
        p->held -= (size_t)put;
        p->taken += (uint32_t)put;
        return MOVED;
    }
    if (p->stream_ended && !p->shut) {
        p->shut = true;
        (void)shutdown(p->socket->fd, SHUT_WR);
    }
    return NOTHING;
}

/* --- from the socket to the stream --- */

/* It has said all, and takes nothing more either: so this was no end. */
static bool has_gone(const struct pump *p)
{
    return p->socket_ended && !p->shut && !socket_peer_listens(p->socket->fd);
}

static bool may_read(const struct pump *p)
{
    return p->size == 0 && p->granted > 0 && !p->socket_ended;
}

static enum moved read_in(struct pump *p)
{
    size_t max = p->granted < sizeof p->chunk ? (size_t)p->granted : sizeof p->chunk;

    if (!may_read(p) || !p->readable) {
        return NOTHING;
    }
    ssize_t got = recv(p->socket->fd, p->chunk, max, MSG_DONTWAIT);
    if (got < 0) {
        p->readable = false;
        return errno == EAGAIN ? NOTHING : BROKEN;
    }
    p->size = (size_t)got;
    p->granted -= (size_t)got;
    p->socket_ended = got == 0;
    return has_gone(p) ? BROKEN : MOVED;
}

static enum moved say(struct pump *p)
{
    Fly__V1__SliceDial piece = FLY__V1__SLICE_DIAL__INIT;
    bool grants = p->taken >= GRANT_MIN && !p->stream_ended;

    if (p->size == 0 && p->socket_ended == p->said && !grants) {
        return NOTHING;
    }
    piece.bytes = (ProtobufCBinaryData){.len = p->size, .data = p->chunk};
    piece.ends = p->socket_ended;
    piece.grants = p->taken;
    enum fly_status status = p->call != NULL ? rpc_call_send(p->call, &piece.base)
                                             : rpc_stream_send(p->there->stream, &piece.base, 0);
    if (status == FLY_RESOURCE_EXHAUSTED || status == FLY_UNAVAILABLE) {
        return NOTHING; /* of a stream that has ended, `hear` tells how, behind what still came */
    }
    if (status != FLY_OK) {
        return BROKEN;
    }
    p->size = 0;
    p->taken = 0;
    p->said = p->socket_ended;
    return MOVED;
}

/* --- both --- */

enum pump_state pump_move(struct pump *p)
{
    static enum moved (*const steps[])(struct pump *) = {hear, write_out, read_in, say};
    bool moved = true;

    for (int i = 0; i < MOVES_MAX && moved; i++) {
        moved = false;
        for (size_t k = 0; k < sizeof steps / sizeof steps[0]; k++) {
            bool cut = p->call == NULL && p->there->stream == NULL;
            enum moved step = cut ? BROKEN : steps[k](p);
            if (step == BROKEN) {
                return PUMP_BROKE;
            }
            moved = moved || step == MOVED;
        }
    }
    if (p->shut && p->said && (p->over || p->call != NULL)) {
        return PUMP_OVER;
    }
    if (has_gone(p)) {
        return PUMP_BROKE;
    }
    /* whoever waits for anything hears of a hang-up, too */
    end_wait(p->socket, (p->held > 0 ? UV_WRITABLE : 0) |
                            (may_read(p) && !p->readable ? UV_READABLE : 0) |
                            (p->socket_ended && !p->shut ? UV_PRIORITIZED : 0));
    return moved ? PUMP_MORE : PUMP_WAITS;
}
