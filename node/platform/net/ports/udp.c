/*
 * udp - passes the datagrams of a UDP port to replicas, and their replies back.
 *
 * There is no state for each client. A channel serves all clients that reach one replica through
 * one local address, because a reply must come from the address that was asked.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/net/ports/listener.h"
#include "node/platform/net/tunnel/tunnel.h"
#include "node/platform/runtime/keeper/net/datagram.h"
#include "proto/base/check.h"
#include "proto/base/descriptors.h"
#include "proto/base/fnv.h"

enum { DATAGRAMS_MAX = 128 }; /* in one turn of the loop */

/* The address that a datagram was sent to. */
struct local_address {
    int fd;    /* the listener's socket that received it */
    bool ipv6; /* the socket's family */
    struct in_pktinfo v4;
    struct in6_pktinfo v6;
};

union control {
    struct cmsghdr header;
    uint8_t bytes[CMSG_SPACE(sizeof(struct in6_pktinfo))];
};

struct channel {
    struct fly_list link;
    struct route route;
    struct local_address local;
    struct ends ends;
    struct end end;
    struct datagram_stream stream;
};

static void on_gone(struct ends *ends)
{
    free(FLY_CONTAINER(ends, struct channel, ends));
}

static void close_channel(struct channel *channel)
{
    fly_list_drop(&channel->link);
    datagram_stream_fini(&channel->stream);
    end_close(&channel->end);
    ends_leave(&channel->ends);
}

void udp_close_channels(struct listener *listener)
{
    for (struct fly_list *at = listener->channels.next, *next; at != &listener->channels;
         at = next) {
        next = at->next;
        close_channel(FLY_CONTAINER(at, struct channel, link));
    }
}

/* --- replies --- */

static union ip_address as_ipv6(const union ip_address *peer)
{
    union ip_address out = {.v6 = {.sin6_family = AF_INET6, .sin6_port = peer->v4.sin_port}};

    out.v6.sin6_addr.s6_addr32[2] = htonl(0xffff);
    out.v6.sin6_addr.s6_addr32[3] = peer->v4.sin_addr.s_addr;
    return peer->any.sa_family == AF_INET6 ? *peer : out;
}

static void reply(const struct channel *channel, const struct datagram *datagram)
{
    const struct local_address *local = &channel->local;
    const size_t size = local->ipv6 ? sizeof local->v6 : sizeof local->v4;
    union ip_address peer = local->ipv6 ? as_ipv6(&datagram->peer) : datagram->peer;
    struct iovec payload = {(void *)(uintptr_t)datagram->data, datagram->size};
    union control control = {.bytes = {0}};
    const struct msghdr message = {.msg_name = &peer,
                                   .msg_namelen = local->ipv6 ? sizeof peer.v6 : sizeof peer.v4,
                                   .msg_iov = &payload,
                                   .msg_iovlen = 1,
                                   .msg_control = &control,
                                   .msg_controllen = CMSG_SPACE(size)};

    control.header.cmsg_len = CMSG_LEN(size);
    control.header.cmsg_level = local->ipv6 ? IPPROTO_IPV6 : IPPROTO_IP;
    control.header.cmsg_type = local->ipv6 ? IPV6_PKTINFO : IP_PKTINFO;
    memcpy(control.bytes + CMSG_LEN(0), local->ipv6 ? (const void *)&local->v6 : &local->v4, size);
    (void)sendmsg(local->fd, &message, MSG_DONTWAIT);
}

static void watch(struct channel *channel)
{
    end_wait(&channel->end, UV_READABLE | (channel->stream.unsent != NULL ? UV_WRITABLE : 0));
}

static void on_channel(struct end *end)
{
    struct channel *channel = FLY_CONTAINER(end, struct channel, end);
    enum datagram_result result = DATAGRAM_RECEIVED;
    struct datagram datagram;

    (void)datagram_flush(&channel->stream, end->fd);
    for (int i = 0; i < DATAGRAMS_MAX && result == DATAGRAM_RECEIVED; i++) {
        result = datagram_receive(&channel->stream, end->fd, &datagram);
        if (result == DATAGRAM_RECEIVED) {
            reply(channel, &datagram);
        }
    }
    if (result == DATAGRAM_CLOSED) {
        close_channel(channel);
    } else {
        watch(channel);
    }
}

/* --- requests --- */

/* The channel notices a failure when its other end closes. */
static void on_carried(void *user, uint64_t context, int fd, const struct fly_error *error)
{
    (void)user;
    (void)context;
    (void)error;
    if (fd >= 0) {
        (void)close(fd);
    }
}

/* NULL: the node is out of descriptors. */
static struct channel *open_channel(struct listener *listener, struct route route,
                                    const struct local_address *local)
{
    const struct service *service = &listener->service;
    const struct tunnel_entry entry = {.vm = route.vm,
                                       .subject = service->owner,
                                       .port = route.port,
                                       .udp = true,
                                       .done = on_carried};
    int fds[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, fds) != 0) {
        return NULL;
    }
    if (!descriptors_spare(fds[1])) {
        (void)close(fds[0]);
        (void)close(fds[1]);
        return NULL;
    }
    struct channel *channel = calloc(1, sizeof *channel);
    FLY_CHECK(channel != NULL);
    channel->route = route;
    channel->local = *local;
    channel->ends = (struct ends){.loop = service->config->loop, .gone = on_gone};
    channel->end = (struct end){.of = &channel->ends, .ready = on_channel};
    datagram_prepare(fds[0]);
    end_open(&channel->end, fds[0]);
    fly_list_append(&listener->channels, &channel->link);
    tunnels_carry(service->config->tunnels, &entry, fds[1]);
    return channel;
}

static struct channel *channel_for(struct listener *listener, struct route route,
                                   const struct local_address *local)
{
    for (struct fly_list *at = listener->channels.next; at != &listener->channels; at = at->next) {
        struct channel *channel = FLY_CONTAINER(at, struct channel, link);
        if (channel->route.vm == route.vm && channel->route.port == route.port &&
            channel->local.v4.ipi_spec_dst.s_addr == local->v4.ipi_spec_dst.s_addr &&
            channel->local.v6.ipi6_ifindex == local->v6.ipi6_ifindex &&
            IN6_ARE_ADDR_EQUAL(&channel->local.v6.ipi6_addr, &local->v6.ipi6_addr)) {
            return channel;
        }
    }
    return open_channel(listener, route, local);
}

/* Only a link-local address fixes the interface of the reply. */
static struct local_address local_address_of(int fd, const union control *control)
{
    struct local_address local = {.fd = fd, .ipv6 = control->header.cmsg_level == IPPROTO_IPV6};

    if (local.ipv6) {
        memcpy(&local.v6, control->bytes + CMSG_LEN(0), sizeof local.v6);
        local.v6.ipi6_ifindex =
            IN6_IS_ADDR_LINKLOCAL(&local.v6.ipi6_addr) ? local.v6.ipi6_ifindex : 0;
    } else {
        memcpy(&local.v4, control->bytes + CMSG_LEN(0), sizeof local.v4);
        local.v4.ipi_ifindex = 0;
    }
    return local;
}

static uint64_t hash_of(const union ip_address *peer)
{
    const union ip_address at = as_ipv6(peer);
    uint64_t hash = at.v6.sin6_port;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(at.v6.sin6_addr.s6_addr32); i++) {
        hash = hash * FLY_FNV64_PRIME + at.v6.sin6_addr.s6_addr32[i];
    }
    return hash;
}

void udp_receive(struct listener *listener, const struct end *end)
{
    static uint8_t bytes[DATAGRAM_MAX]; /* the loop's thread only */

    for (int i = 0; i < DATAGRAMS_MAX; i++) {
        struct datagram datagram = {.data = bytes};
        struct iovec payload = {bytes, sizeof bytes};
        union control control = {.bytes = {0}};
        struct msghdr message = {.msg_name = &datagram.peer,
                                 .msg_namelen = sizeof datagram.peer,
                                 .msg_iov = &payload,
                                 .msg_iovlen = 1,
                                 .msg_control = &control,
                                 .msg_controllen = sizeof control};
        struct route route = {0};
        const ssize_t size = recvmsg(end->fd, &message, MSG_DONTWAIT);
        if (size < 0) {
            return;
        }
        datagram.size = (size_t)size;
        const struct local_address local = local_address_of(end->fd, &control);
        struct channel *channel = route_by_hash(&listener->service, hash_of(&datagram.peer), &route)
                                      ? channel_for(listener, route, &local)
                                      : NULL;
        if (channel != NULL) {
            (void)datagram_send(&channel->stream, channel->end.fd, &datagram);
            watch(channel);
        }
    }
}
