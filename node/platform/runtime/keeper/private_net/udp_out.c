#include "node/platform/runtime/keeper/private_net/udp_out.h"

#include <stdlib.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/private_net/steer.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/descriptors.h"

enum {
    CHANNELS_MAX = 2048,
    BATCH_MAX = 64,
    FAILED_MS = 1000, /* after a failure, datagrams are dropped for this long */
};

struct channel {
    struct fly_list link;
    struct udp_out *out;
    struct sockaddr_in to;
    struct loop_watch watch; /* fd -1: the request has failed */
    struct datagram_stream stream;
    int far_end; /* until the request has ended; datagrams queue in the socket meanwhile */
    struct dial dial;
    int64_t used_ms;
};

static void close_far_end(struct channel *c)
{
    if (c->far_end >= 0) {
        (void)close(c->far_end);
    }
    c->far_end = -1;
}

static void close_channel(struct channel *c)
{
    dial_drop(&c->dial);
    close_far_end(c);
    loop_close(c->out->asker->loop, &c->watch);
    datagram_stream_fini(&c->stream);
    fly_list_drop(&c->link);
    c->out->count--;
    free(c);
}

static void touch(struct channel *c)
{
    c->used_ms = fly_clock_boot_ms();
    fly_list_drop(&c->link);
    fly_list_append(&c->out->channels, &c->link);
}

static void on_expiry(struct loop_timer *timer)
{
    struct udp_out *out = FLY_CONTAINER(timer, struct udp_out, expiry);

    for (struct fly_list *at = out->channels.next, *next; at != &out->channels; at = next) {
        struct channel *c = FLY_CONTAINER(at, struct channel, link);
        const int64_t left_ms = c->used_ms + DATAGRAM_IDLE_MS - fly_clock_boot_ms();
        if (left_ms > 0) {
            loop_set(out->asker->loop, timer, left_ms);
            return;
        }
        next = at->next;
        close_channel(c);
    }
}

static void on_stream(struct loop_watch *watch, uint32_t events)
{
    struct channel *c = FLY_CONTAINER(watch, struct channel, watch);
    enum datagram_result result = DATAGRAM_RECEIVED;
    struct datagram reply;

    if ((events & EPOLLOUT) != 0 && datagram_flush(&c->stream, watch->fd)) {
        loop_change(c->out->asker->loop, watch, EPOLLIN);
    }
    for (int i = 0; i < BATCH_MAX && result == DATAGRAM_RECEIVED; i++) {
        result = datagram_receive(&c->stream, watch->fd, &reply);
        if (result == DATAGRAM_RECEIVED && reply.peer.any.sa_family == AF_INET) {
            steer_reply(*c->out->raw, &c->to, &reply);
        }
    }
    if (result == DATAGRAM_CLOSED) {
        close_channel(c);
    } else {
        touch(c);
    }
}

static void on_answer(struct dial *dial, int fd, int error)
{
    struct channel *c = FLY_CONTAINER(dial, struct channel, dial);

    (void)fd;
    close_far_end(c);
    if (error != 0) {
        loop_close(c->out->asker->loop, &c->watch);
        touch(c);
    }
}

static struct channel *open_channel(struct udp_out *out, const struct sockaddr_in *to)
{
    const int index = link_names_at(&out->asker->names, ntohl(to->sin_addr.s_addr));
    int ends[2];

    if (index < 0 ||
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) != 0) {
        return NULL;
    }
    if (out->count == CHANNELS_MAX || (!descriptors_spare(ends[1]) && out->count > 0)) {
        close_channel(FLY_CONTAINER(out->channels.next, struct channel, link));
    }
    struct channel *c = calloc(1, sizeof *c);
    FLY_CHECK(c != NULL);
    *c = (struct channel){.out = out,
                          .to = *to,
                          .watch.ready = on_stream,
                          .far_end = ends[1],
                          .dial.done = on_answer};
    fly_list_append(&out->channels, &c->link);
    if (out->count++ == 0) {
        loop_set(out->asker->loop, &out->expiry, DATAGRAM_IDLE_MS);
    }
    datagram_prepare(ends[0]);
    if (loop_watch(out->asker->loop, &c->watch, ends[0], EPOLLIN)) {
        link_ask_udp(out->asker, &c->dial, index, ntohs(to->sin_port), c->far_end);
    }
    return c;
}

static struct channel *find_channel(const struct udp_out *out, const struct sockaddr_in *to)
{
    for (struct fly_list *at = out->channels.prev; at != &out->channels; at = at->prev) {
        struct channel *c = FLY_CONTAINER(at, struct channel, link);
        if (c->to.sin_addr.s_addr == to->sin_addr.s_addr && c->to.sin_port == to->sin_port) {
            return c;
        }
    }
    return NULL;
}

void udp_out_send(struct udp_out *out, const struct sockaddr_in *to,
                  const struct datagram *datagram)
{
    struct channel *c = find_channel(out, to);

    if (c != NULL && c->watch.fd < 0 && fly_clock_boot_ms() - c->used_ms >= FAILED_MS) {
        close_channel(c);
        c = NULL;
    }
    c = c != NULL ? c : open_channel(out, to);
    if (c == NULL || c->watch.fd < 0) {
        return;
    }
    touch(c);
    if (datagram_send(&c->stream, c->watch.fd, datagram) && c->stream.unsent != NULL) {
        loop_change(out->asker->loop, &c->watch, EPOLLIN | EPOLLOUT);
    }
}

void udp_out_init(struct udp_out *out)
{
    fly_list_init(&out->channels);
    out->count = 0;
    out->expiry = (struct loop_timer){.due = on_expiry};
}
