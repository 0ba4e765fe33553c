#include "node/net/private/carrier.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fly/v1/slice.rpc.h"
#include "node/cluster/peers/peer.h"
#include "node/cluster/peers/pump.h"
#include "node/net/private/flows.h"
#include "proto/base/check.h"
#include "proto/base/private_subnet.h"
#include "proto/model/software.h"
#include "proto/model/vmid.h"

enum {
    QUEUE_SIZE = 1 << 20, /* for each host; a longer queue would only add delay */
    BATCH_BYTES = 1 << 18,
    BATCH_MAX = 64,
    RETRY_MS = 50,
    RETRY_MAX_MS = 500,
};

struct peer_host {
    struct peer_host *next;
    struct carrier *carrier;
    uint32_t slice;
    bool has_replicas;
    bool serves;
    int64_t away_ms; /* since when; 0: it is there */
    bool lost;

    struct links_stream incoming;
    int64_t retry_ms;
    int64_t pause_ms;
    struct packet_reader reader;

    struct rpc_call *outgoing;
    uint8_t *queue; /* allocated with the first packet */
    size_t sent;
    size_t size;
};

struct device {
    struct ends ends;
    struct end end;
    struct carrier *carrier;
};

struct carrier {
    const struct tunnels_config *node;
    const struct owners *owners;
    struct device *device; /* NULL: none */
    struct peer_host *hosts;
    int64_t due_ms;
    bool stopped;
    uint8_t frame[PACKET_FRAME_MAX];
    struct flows flows;
};

static struct peer_host *find(const struct carrier *c, uint32_t slice)
{
    struct peer_host *host = c->hosts;

    while (host != NULL && host->slice != slice) {
        host = host->next;
    }
    return host;
}

static struct peer_host *find_or_add(struct carrier *c, uint32_t slice)
{
    struct peer_host *host = find(c, slice);

    if (host == NULL) {
        host = calloc(1, sizeof *host);
        FLY_CHECK(host != NULL);
        host->next = c->hosts;
        host->carrier = c;
        host->slice = slice;
        c->hosts = host;
    }
    return host;
}

/* --- to other hosts --- */

static void enqueue(void *user, struct fly_bytes frame)
{
    struct peer_host *host = user;
    const size_t needed = PACKET_PREFIX_SIZE + frame.size;

    host->queue = host->queue != NULL ? host->queue : malloc(2 * (size_t)QUEUE_SIZE);
    if (host->queue == NULL || host->size - host->sent + needed > QUEUE_SIZE) {
        return;
    }
    if (host->sent > QUEUE_SIZE) {
        memmove(host->queue, host->queue + host->sent, host->size - host->sent);
        host->size -= host->sent;
        host->sent = 0;
    }
    packet_put_prefix(host->queue + host->size, frame.size);
    memcpy(host->queue + host->size + PACKET_PREFIX_SIZE, frame.data, frame.size);
    host->size += needed;
}

/* The next stream must not begin in the middle of a packet. */
static void end_outgoing(struct peer_host *host)
{
    if (host->outgoing != NULL) {
        rpc_call_reply(host->outgoing, NULL);
        host->outgoing = NULL;
        host->sent = host->size = 0;
    }
}

static void flush(struct peer_host *host)
{
    Fly__V1__SliceDial piece = FLY__V1__SLICE_DIAL__INIT;
    enum fly_status status = FLY_OK;

    while (host->outgoing != NULL && host->sent < host->size && status == FLY_OK) {
        const size_t left = host->size - host->sent;
        piece.bytes =
            (ProtobufCBinaryData){left < PUMP_CHUNK ? left : PUMP_CHUNK, host->queue + host->sent};
        status = rpc_call_send(host->outgoing, &piece.base);
        host->sent += status == FLY_OK ? piece.bytes.len : 0;
    }
    if (host->sent == host->size) {
        host->sent = host->size = 0;
    }
    if (host->outgoing != NULL && rpc_call_cancelled(host->outgoing)) {
        end_outgoing(host);
    }
}

static void route(struct carrier *c, struct fly_bytes frame)
{
    struct packet_head head;
    const struct address_owner *to =
        packet_decode(frame, &head) ? owners_find(c->owners, head.to) : NULL;
    struct peer_host *host = to != NULL ? find(c, vmid_tag(to->vm.id)) : NULL;

    if (host != NULL && !host->lost) {
        flows_note(&c->flows, host->slice, &head, true);
        enqueue(host, frame);
    }
}

static void read_device(struct carrier *c)
{
    size_t total = 0;

    for (int i = 0; i < BATCH_MAX && total < BATCH_BYTES; i++) {
        const ssize_t size = read(c->device->end.fd, c->frame, sizeof c->frame);
        if (size <= 0) {
            break;
        }
        total += (size_t)size;
        route(c, (struct fly_bytes){c->frame, (size_t)size});
    }
    for (struct peer_host *host = c->hosts; host != NULL; host = host->next) {
        flush(host);
    }
}

static void on_device(struct end *end)
{
    rpc_batch_begin();
    read_device(FLY_CONTAINER(end, struct device, end)->carrier);
    rpc_batch_end();
}

/* Any thread. */
static void ring(void *user)
{
    const struct carrier *c = user;

    c->node->ring(c->node->user);
}

static void on_call_changed(void *user, struct rpc_call *call)
{
    (void)call;
    ring(user);
}

void carrier_serve(struct carrier *c, struct rpc_call *call)
{
    const struct peer *caller = rpc_call_peer(call);

    if (c->stopped || caller->node.slice_tag == 0 || caller->node.slice_tag == c->node->tag) {
        rpc_call_reply(call, NULL);
        return;
    }
    struct peer_host *host = find_or_add(c, caller->node.slice_tag);
    end_outgoing(host);
    host->outgoing = call;
    host->retry_ms = host->pause_ms = 0; /* it can be asked too */
    rpc_call_watch(call, on_call_changed, c);
    ring(c);
}

/* --- from other hosts --- */

static void write_device(void *user, struct fly_bytes frame)
{
    const struct carrier *c = user;
    const ssize_t put = c->device != NULL ? write(c->device->end.fd, frame.data, frame.size) : 0;

    (void)put; /* IP may lose packets */
}

/* A host speaks only for its own replicas, some of which this node may not know yet. */
static void deliver(struct peer_host *host, struct fly_bytes frame)
{
    struct carrier *c = host->carrier;
    struct packet_head head;

    if (!packet_decode(frame, &head) || !private_contains(head.from) ||
        !private_contains(head.to)) {
        return;
    }
    const struct address_owner *from = owners_find(c->owners, head.from);
    if (from == NULL || from->gone_ms != 0 || vmid_tag(from->vm.id) == host->slice) {
        flows_note(&c->flows, host->slice, &head, false);
        write_device(c, frame);
    }
}

/* False: there is nothing more for now. */
static bool receive(struct peer_host *host)
{
    struct rpc_reply got;
    const enum rpc_next next = rpc_stream_next(host->incoming.stream, 0, &got);
    enum packet_result result = PACKET_MORE;

    if (next == RPC_NEXT_MESSAGE) {
        const Fly__V1__SliceDial *piece = (const Fly__V1__SliceDial *)got.message;
        struct fly_bytes in = {piece->bytes.data, piece->bytes.len};
        struct fly_bytes frame;
        while ((result = packet_read(&host->reader, &in, &frame)) == PACKET_FRAME) {
            deliver(host, frame);
        }
        host->pause_ms = 0;
    }
    rpc_reply_fini(&got);
    if (next == RPC_NEXT_END || result == PACKET_BROKEN) {
        links_stream_close(&host->incoming);
    }
    return next == RPC_NEXT_MESSAGE && result != PACKET_BROKEN;
}

void carrier_move(struct carrier *c)
{
    bool received = false;

    for (struct peer_host *host = c->hosts; host != NULL; host = host->next) {
        int count = 0;
        while (host->incoming.stream != NULL && count < BATCH_MAX && receive(host)) {
            count++;
        }
        if (count == BATCH_MAX) {
            ring(c);
        }
        received = received || count > 0;
        flush(host);
    }
    if (received && c->device != NULL) { /* the kernel has often answered already */
        read_device(c);
    }
}

static void ask(struct peer_host *host, const struct gossip_member *member, int64_t now_ms)
{
    const struct rpc_call_options options = {.bulk = true};
    struct links *links = host->carrier->node->links;
    Fly__V1__SliceDial first = FLY__V1__SLICE_DIAL__INIT;

    first.packets = true;
    host->pause_ms += host->pause_ms < RETRY_MAX_MS ? RETRY_MS : 0;
    host->retry_ms = now_ms + host->pause_ms;
    host->reader.size = 0;
    host->incoming = (struct links_stream){.changed = ring, .user = host->carrier};
    if (!links_stream_open(links, &member->credential.id, &rpc_slice_dial, &options,
                           &host->incoming)) {
        links_want(links, &member->credential.id, now_ms);
    } else if (rpc_stream_send(host->incoming.stream, &first.base, 0) != FLY_OK) {
        links_stream_close(&host->incoming);
    }
    ring(host->carrier); /* a stream tells only who has looked */
}

/* --- hosts --- */

static void due_at(struct carrier *c, int64_t due_ms)
{
    c->due_ms = due_ms < c->due_ms ? due_ms : c->due_ms;
}

/* Returns whether the host's reachability has changed. */
static bool watch(struct peer_host *host, int64_t now_ms)
{
    struct carrier *c = host->carrier;
    const struct gossip_member *member = directory_host(c->node->directory, host->slice);
    const bool lives =
        member != NULL && (member->state == GOSSIP_ALIVE || member->state == GOSSIP_SUSPECT);
    const bool served = host->serves;
    const bool was_lost = host->lost;

    host->serves = member != NULL && directory_serves(member);
    host->away_ms = lives ? 0 : host->away_ms != 0 ? host->away_ms : now_ms;
    host->lost = !lives && now_ms - host->away_ms >= CARRIER_LOST_MS;
    if (host->lost && !was_lost) {
        end_outgoing(host);
        links_stream_close(&host->incoming);
        host->sent = host->size = 0;
        flows_reset(&c->flows, host->slice, write_device, c);
    } else if (was_lost && !host->lost) {
        flows_probe(&c->flows, host->slice, enqueue, host);
        flush(host);
    } else if (!lives && !host->lost) {
        due_at(c, host->away_ms + CARRIER_LOST_MS);
    }
    if (lives && host->has_replicas && host->incoming.stream == NULL && c->device != NULL &&
        member->meta.software >= SOFTWARE_ADDRESSES) {
        if (now_ms >= host->retry_ms) {
            ask(host, member, now_ms);
        }
        due_at(c, host->retry_ms);
    }
    return served != host->serves || was_lost != host->lost;
}

bool carrier_tick(struct carrier *c, int64_t now_ms)
{
    bool changed = false;

    c->due_ms = INT64_MAX;
    for (struct peer_host *host = c->hosts; host != NULL && !c->stopped; host = host->next) {
        changed = watch(host, now_ms) || changed;
    }
    return changed;
}

int64_t carrier_deadline(const struct carrier *c)
{
    return c->due_ms;
}

void carrier_learn(struct carrier *c)
{
    for (struct peer_host *host = c->hosts; host != NULL; host = host->next) {
        host->has_replicas = false;
    }
    for (size_t i = 0; i < c->owners->count && c->node->links != NULL; i++) {
        const uint32_t slice = vmid_tag(c->owners->list[i].vm.id);
        if (slice != c->node->tag) {
            find_or_add(c, slice)->has_replicas = true;
        }
    }
}

bool carrier_is_lost(const struct carrier *c, uint32_t tag)
{
    const struct peer_host *host = find(c, tag);

    return host == NULL || host->lost;
}

/* --- its life --- */

static void on_device_gone(struct ends *ends)
{
    free(FLY_CONTAINER(ends, struct device, ends));
}

bool carrier_has_device(const struct carrier *c)
{
    return c->device != NULL;
}

void carrier_take_device(struct carrier *c, int fd)
{
    if (c->device != NULL) {
        end_close(&c->device->end);
        ends_leave(&c->device->ends);
        c->device = NULL;
    }
    if (fd >= 0 && c->stopped) {
        (void)close(fd);
    } else if (fd >= 0) {
        struct device *d = calloc(1, sizeof *d);
        FLY_CHECK(d != NULL);
        d->ends = (struct ends){.loop = c->node->loop, .gone = on_device_gone};
        d->end = (struct end){.of = &d->ends, .ready = on_device, .fd = -1};
        d->carrier = c;
        c->device = d;
        end_open(&d->end, fd);
        end_wait(&d->end, UV_READABLE);
    }
}

struct carrier *carrier_create(const struct tunnels_config *node, const struct owners *owners)
{
    struct carrier *c = calloc(1, sizeof *c);

    FLY_CHECK(c != NULL);
    c->node = node;
    c->owners = owners;
    c->due_ms = INT64_MAX;
    return c;
}

void carrier_stop(struct carrier *c)
{
    c->stopped = true;
    c->due_ms = INT64_MAX;
    carrier_take_device(c, -1);
    for (struct peer_host *host = c->hosts; host != NULL; host = host->next) {
        end_outgoing(host);
        links_stream_close(&host->incoming);
    }
}

void carrier_destroy(struct carrier *c)
{
    for (struct peer_host *host = c->hosts, *next = NULL; host != NULL; host = next) {
        next = host->next;
        free(host->queue);
        free(host);
    }
    free(c);
}
