#include "node/platform/runtime/keeper/private_net/udp_in.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/net/datagram.h"
#include "node/platform/runtime/keeper/net/routes.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/descriptors.h"

enum { BATCH_MAX = 64, STARTING_RETRY_MS = 20, REPLY_BUFFER = 1 << 20 };

struct stream {
    struct fly_list link;
    struct udp_in *in;
    struct loop_watch watch;
    struct datagram_stream frames;
    uint16_t port;
    bool published;
    bool neighbor;
    struct datagram current; /* the last one that was received */
    bool paused;             /* `current` waits for `wait` or `retry` */
    struct gate_wait wait;
    struct loop_timer retry;
};

struct flow {
    struct fly_list link;
    struct fly_list bucket;
    struct stream *stream;
    union ip_address peer;
    union ip_address source; /* what the program sees */
    struct loop_watch watch;
    int64_t used_ms;
};

static void watch_stream(struct stream *s)
{
    loop_change(s->in->loop, &s->watch,
                (s->paused ? 0 : EPOLLIN) | (s->frames.unsent != NULL ? EPOLLOUT : 0));
}

/* --- flows --- */

static struct fly_list *bucket_of(const struct udp_in *in, const union ip_address *peer)
{
    const uint32_t address =
        peer->any.sa_family == AF_INET ? peer->v4.sin_addr.s_addr : peer->v6.sin6_addr.s6_addr32[3];

    return &in->buckets[((address + peer->v4.sin_port) * UINT32_C(0x9e3779b1) >> 16) % UDP_BUCKETS];
}

/* From which a socket on all addresses replies; 0: the loopback address. */
static uint32_t reply_address(const struct udp_in *in)
{
    return in->inside->private_localhost ? in->inside->address : 0;
}

static void remove_route(const struct udp_in *in, const union ip_address *source)
{
    for (const struct fly_list *at = in->flows.next; at != &in->flows; at = at->next) {
        if (source_same_host(&FLY_CONTAINER(at, struct flow, link)->source, source)) {
            return;
        }
    }
    const int netlink = inside_netlink(in->inside);
    if (netlink >= 0) {
        (void)routes_remove_udp_client(netlink, source, reply_address(in));
        (void)close(netlink);
    }
}

static void close_flow(struct flow *f)
{
    struct udp_in *in = f->stream->in;

    loop_close(in->loop, &f->watch);
    fly_list_drop(&f->link);
    fly_list_drop(&f->bucket);
    in->flow_count--;
    remove_route(in, &f->source);
    free(f);
}

static void touch(struct flow *f)
{
    f->used_ms = fly_clock_boot_ms();
    fly_list_drop(&f->link);
    fly_list_append(&f->stream->in->flows, &f->link);
}

static void on_expiry(struct loop_timer *timer)
{
    struct udp_in *in = FLY_CONTAINER(timer, struct udp_in, expiry);

    for (struct fly_list *at = in->flows.next, *next; at != &in->flows; at = next) {
        struct flow *f = FLY_CONTAINER(at, struct flow, link);
        const int64_t left_ms = f->used_ms + DATAGRAM_IDLE_MS - fly_clock_boot_ms();
        if (left_ms > 0) {
            loop_set(in->loop, timer, left_ms + 1000); /* flows expire in batches */
            return;
        }
        next = at->next;
        close_flow(f);
    }
}

static void on_reply(struct loop_watch *watch, uint32_t events)
{
    struct flow *f = FLY_CONTAINER(watch, struct flow, watch);
    struct stream *s = f->stream;
    uint8_t buffer[DATAGRAM_MAX];
    ssize_t size = 0;

    (void)events;
    for (int i = 0; i < BATCH_MAX && (size = recv(watch->fd, buffer, sizeof buffer, 0)) >= 0; i++) {
        const struct datagram reply = {.peer = f->peer, .data = buffer, .size = (size_t)size};
        (void)datagram_send(&s->frames, s->watch.fd, &reply);
    }
    if (size < 0 && errno == ECONNREFUSED) {
        close_flow(f);
    } else {
        touch(f);
    }
    if (s->frames.unsent != NULL) {
        watch_stream(s);
    }
}

/* -1: errno. */
static int connect_flow(const struct stream *s, const union ip_address *source,
                        const union ip_address *to)
{
    const int family = source->any.sa_family;
    const int room = REPLY_BUFFER;
    const int netlink = inside_netlink(s->in->inside);
    const int fd = netlink >= 0 ? inside_socket(s->in->inside, family, SOCK_DGRAM, 0) : -1;
    const bool ok = fd >= 0 && source_bind(fd, source) && connect(fd, &to->any, sizeof *to) == 0 &&
                    routes_add_udp_port(netlink, family, s->port) &&
                    routes_add_udp_client(netlink, source, reply_address(s->in));

    if (netlink >= 0) {
        (void)close(netlink);
    }
    if (!ok && fd >= 0) {
        (void)close(fd);
    }
    if (ok) {
        (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &room, sizeof room);
    }
    return ok ? fd : -1;
}

static struct flow *open_flow(struct stream *s, const union ip_address *source,
                              const union ip_address *to)
{
    struct udp_in *in = s->in;
    const int fd = connect_flow(s, source, to);

    if (fd < 0) {
        return NULL;
    }
    struct flow *f = calloc(1, sizeof *f);
    FLY_CHECK(f != NULL);
    *f = (struct flow){
        .stream = s, .peer = s->current.peer, .source = *source, .watch.ready = on_reply};
    fly_list_append(&in->flows, &f->link);
    fly_list_append(bucket_of(in, &f->peer), &f->bucket);
    if (in->flow_count++ == 0) {
        loop_set(in->loop, &in->expiry, DATAGRAM_IDLE_MS);
    } else if (in->flow_count > UDP_FLOWS_MAX || !descriptors_spare(fd)) {
        close_flow(FLY_CONTAINER(in->flows.next, struct flow, link));
    }
    (void)loop_watch(in->loop, &f->watch, fd, EPOLLIN); /* otherwise the first send fails */
    return f;
}

static struct flow *find_flow(const struct stream *s)
{
    const union ip_address *peer = &s->current.peer;
    const struct fly_list *bucket = bucket_of(s->in, peer);

    for (struct fly_list *at = bucket->next; at != bucket; at = at->next) {
        struct flow *f = FLY_CONTAINER(at, struct flow, bucket);
        if (f->stream == s && f->peer.v4.sin_port == peer->v4.sin_port &&
            source_same_host(&f->peer, peer)) {
            return f;
        }
    }
    return NULL;
}

/* False: nothing listens, and the flow is closed. On loopback the refusal arrives during send(). */
static bool send_current(struct flow *f)
{
    const struct datagram *d = &f->stream->current;
    int error = 0;
    socklen_t size = sizeof error;

    touch(f);
    if (send(f->watch.fd, d->data, d->size, 0) < 0) {
        error = errno == EMSGSIZE || errno == EAGAIN ? 0 : errno;
    } else {
        (void)getsockopt(f->watch.fd, SOL_SOCKET, SO_ERROR, &error, &size);
    }
    if (error != 0) {
        close_flow(f);
    }
    return error == 0;
}

/* False: nothing listens. */
static bool deliver(struct stream *s)
{
    const struct inside *inside = s->in->inside;
    const union ip_address client = s->published  ? source_shown(&s->current.peer)
                                    : s->neighbor ? inside_neighbor(inside)
                                                  : source_parse("");
    union ip_address targets[INSIDE_TARGETS_MAX];
    struct flow *f = find_flow(s);

    if (f != NULL && send_current(f)) {
        return true;
    }
    const int count = inside_targets(inside, client.any.sa_family, s->port, targets);
    for (int i = 0; i < count; i++) {
        const int family = targets[i].any.sa_family;
        /* IPv6 replies come from ::1, the only such address that the VM is sure to have. */
        const union ip_address to =
            family == AF_INET6 ? source_loopback(family, s->port) : targets[i];
        const union ip_address source = source_in_family(family, &client);
        const bool allowed = family == AF_INET || !inside->private_localhost || s->published;
        f = allowed ? open_flow(s, &source, &to) : NULL;
        if (f != NULL && send_current(f)) {
            return true;
        }
    }
    return false;
}

/* --- streams --- */

static void close_stream(struct stream *s)
{
    struct udp_in *in = s->in;

    for (struct fly_list *at = in->flows.next, *next; at != &in->flows; at = next) {
        struct flow *f = FLY_CONTAINER(at, struct flow, link);
        next = at->next;
        if (f->stream == s) {
            close_flow(f);
        }
    }
    gate_leave(&s->wait);
    loop_unset(&s->retry);
    loop_close(in->loop, &s->watch);
    datagram_stream_fini(&s->frames);
    fly_list_drop(&s->link);
    free(s);
}

/* The current datagram has passed the gate. False: the stream is paused or closed. */
static bool pass_on(struct stream *s)
{
    const bool was_paused = s->paused;

    s->paused = !deliver(s) && s->in->starting(s->in);
    if (s->paused) {
        loop_set(s->in->loop, &s->retry, STARTING_RETRY_MS);
    } else if (s->in->inside->vm < 0) { /* the sender should choose another replica */
        close_stream(s);
        return false;
    }
    if (s->paused != was_paused) {
        watch_stream(s);
    }
    return !s->paused;
}

static void on_retry(struct loop_timer *timer)
{
    (void)pass_on(FLY_CONTAINER(timer, struct stream, retry));
}

static void on_gate(struct gate_wait *wait, bool ready)
{
    struct stream *s = FLY_CONTAINER(wait, struct stream, wait);

    if (ready) {
        (void)pass_on(s);
    } else {
        close_stream(s);
    }
}

static void on_stream(struct loop_watch *watch, uint32_t events)
{
    struct stream *s = FLY_CONTAINER(watch, struct stream, watch);

    if ((events & EPOLLOUT) != 0 && datagram_flush(&s->frames, watch->fd)) {
        watch_stream(s);
    }
    if (s->paused && (events & (EPOLLHUP | EPOLLERR)) != 0) {
        close_stream(s);
        return;
    }
    for (int i = 0; i < BATCH_MAX && !s->paused; i++) {
        const enum datagram_result result = datagram_receive(&s->frames, watch->fd, &s->current);
        if (result == DATAGRAM_CLOSED) {
            close_stream(s);
        }
        if (result != DATAGRAM_RECEIVED) {
            return;
        }
        gate_note_use(s->in->inside->gate);
        if (!gate_enter(s->in->inside->gate, &s->wait)) {
            s->paused = true;
            watch_stream(s);
        } else if (!pass_on(s)) {
            return;
        }
    }
}

void udp_in_serve(struct udp_in *in, int fd, uint16_t port, bool published, bool neighbor)
{
    struct stream *s = calloc(1, sizeof *s);

    FLY_CHECK(s != NULL);
    if (in->buckets == NULL) {
        in->buckets = calloc(UDP_BUCKETS, sizeof *in->buckets);
        FLY_CHECK(in->buckets != NULL);
        for (int i = 0; i < UDP_BUCKETS; i++) {
            fly_list_init(&in->buckets[i]);
        }
    }
    *s = (struct stream){.in = in,
                         .watch.ready = on_stream,
                         .port = port,
                         .published = published,
                         .neighbor = neighbor,
                         .wait.done = on_gate,
                         .retry.due = on_retry};
    fly_list_append(&in->streams, &s->link);
    datagram_prepare(fd);
    if (!loop_watch(in->loop, &s->watch, fd, EPOLLIN)) {
        close_stream(s);
    }
}

void udp_in_init(struct udp_in *in)
{
    fly_list_init(&in->streams);
    fly_list_init(&in->flows);
    in->expiry = (struct loop_timer){.due = on_expiry};
}

void udp_in_shut(struct udp_in *in)
{
    for (struct fly_list *at = in->flows.next, *next; at != &in->flows; at = next) {
        next = at->next;
        close_flow(FLY_CONTAINER(at, struct flow, link));
    }
    for (struct fly_list *at = in->streams.next, *next; at != &in->streams; at = next) {
        struct stream *s = FLY_CONTAINER(at, struct stream, link);
        next = at->next;
        if (s->wait.until_ms == 0) {
            close_stream(s);
        }
    }
    loop_unset(&in->expiry);
}
