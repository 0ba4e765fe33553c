#include "node/platform/net/private/old_host.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "fly/v1/slice.rpc.h"
#include "node/cluster/peers/ends.h"
#include "node/cluster/peers/pump.h"
#include "node/platform/net/private/packet.h"
#include "proto/base/check.h"

enum { BATCH_MAX = 64 };

struct old_host {
    struct ends ends;
    struct end carrier;
    const struct tunnels_config *node;

    struct links_stream incoming;
    struct packet_reader reader;

    struct rpc_call *outgoing;
    size_t sent; /* of `frame` */
    size_t size;
    uint8_t frame[PACKET_PREFIX_SIZE + PACKET_FRAME_MAX];
};

/* The next stream must not begin in the middle of a packet. */
static void end_outgoing(struct old_host *host)
{
    if (host->outgoing != NULL) {
        rpc_call_reply(host->outgoing, NULL);
        host->outgoing = NULL;
        host->sent = host->size = 0;
    }
}

/* False: the carrier has no frame now. */
static bool take_frame(struct old_host *host)
{
    const ssize_t size =
        recv(host->carrier.fd, host->frame + PACKET_PREFIX_SIZE, PACKET_FRAME_MAX, MSG_DONTWAIT);

    if (size > 0) {
        packet_put_prefix(host->frame, (size_t)size);
        host->sent = 0;
        host->size = PACKET_PREFIX_SIZE + (size_t)size;
    } else if (size == 0 || errno != EAGAIN) {
        end_close(&host->carrier);
    }
    return size > 0;
}

/* While the stream takes nothing, the frames wait in the carrier. */
static void flush(struct old_host *host)
{
    Fly__V1__SliceDial piece = FLY__V1__SLICE_DIAL__INIT;
    bool flows = host->outgoing != NULL;

    rpc_batch_begin();
    for (int i = 0; flows && (host->sent < host->size || (i < BATCH_MAX && take_frame(host)));
         i++) {
        const size_t left = host->size - host->sent;
        piece.bytes =
            (ProtobufCBinaryData){left < PUMP_CHUNK ? left : PUMP_CHUNK, host->frame + host->sent};
        flows = rpc_call_send(host->outgoing, &piece.base) == FLY_OK;
        host->sent += flows ? piece.bytes.len : 0;
    }
    rpc_batch_end();
    if (host->outgoing != NULL && rpc_call_cancelled(host->outgoing)) {
        end_outgoing(host);
    }
    end_wait(&host->carrier, flows && host->outgoing != NULL ? UV_READABLE : 0);
}

static void on_carrier(struct end *end)
{
    flush(FLY_CONTAINER(end, struct old_host, carrier));
}

/* Any thread. The host may be gone by now. */
static void on_call_changed(void *user, struct rpc_call *call)
{
    const struct tunnels_config *node = user;

    (void)call;
    node->ring(node->user);
}

void old_host_serve(struct old_host *host, struct rpc_call *call)
{
    end_outgoing(host);
    host->outgoing = call;
    rpc_call_watch(call, on_call_changed, (void *)host->node);
    host->node->ring(host->node->user);
}

/* False: there is nothing more for now. */
static bool receive(struct old_host *host)
{
    struct rpc_reply got;
    const enum rpc_next next = rpc_stream_next(host->incoming.stream, 0, &got);
    enum packet_result result = PACKET_MORE;

    if (next == RPC_NEXT_MESSAGE) {
        const Fly__V1__SliceDial *piece = (const Fly__V1__SliceDial *)got.message;
        struct fly_bytes in = {piece->bytes.data, piece->bytes.len};
        struct fly_bytes frame;
        while ((result = packet_read(&host->reader, &in, &frame)) == PACKET_FRAME) {
            if (frame.size >
                0) { /* IP may lose packets, and an empty one would look like the end */
                (void)send(host->carrier.fd, frame.data, frame.size, MSG_DONTWAIT | MSG_NOSIGNAL);
            }
        }
    }
    rpc_reply_fini(&got);
    if (next == RPC_NEXT_END || result == PACKET_BROKEN) {
        links_stream_close(&host->incoming);
    }
    return next == RPC_NEXT_MESSAGE && result != PACKET_BROKEN;
}

void old_host_move(struct old_host *host)
{
    int count = 0;

    while (host->incoming.stream != NULL && count < BATCH_MAX && receive(host)) {
        count++;
    }
    if (count == BATCH_MAX) {
        host->node->ring(host->node->user);
    }
    flush(host);
}

bool old_host_ask(struct old_host *host, const struct node_id *id)
{
    const struct rpc_call_options options = {.bulk = true};
    Fly__V1__SliceDial first = FLY__V1__SLICE_DIAL__INIT;

    first.packets = true;
    host->reader.size = 0;
    host->incoming = (struct links_stream){.changed = host->node->ring, .user = host->node->user};
    if (!links_stream_open(host->node->links, id, &rpc_slice_dial, &options, &host->incoming)) {
        return false;
    }
    if (rpc_stream_send(host->incoming.stream, &first.base, 0) != FLY_OK) {
        links_stream_close(&host->incoming);
    }
    host->node->ring(host->node->user); /* a stream tells only who has looked */
    return true;
}

bool old_host_is_asked(const struct old_host *host)
{
    return host->incoming.stream != NULL;
}

bool old_host_is_broken(const struct old_host *host)
{
    return host->carrier.fd < 0;
}

static void on_gone(struct ends *ends)
{
    free(FLY_CONTAINER(ends, struct old_host, ends));
}

struct old_host *old_host_open(const struct tunnels_config *node, int fd)
{
    struct old_host *host = calloc(1, sizeof *host);

    FLY_CHECK(host != NULL);
    host->ends = (struct ends){.loop = node->loop, .gone = on_gone};
    host->carrier = (struct end){.of = &host->ends, .ready = on_carrier, .fd = -1};
    host->node = node;
    end_open(&host->carrier, fd);
    return host;
}

void old_host_close(struct old_host *host)
{
    if (host != NULL) {
        end_outgoing(host);
        links_stream_close(&host->incoming);
        end_close(&host->carrier);
        ends_leave(&host->ends);
    }
}
