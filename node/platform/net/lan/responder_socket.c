#include "node/platform/net/lan/responder_socket.h"

#include <errno.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

enum { HOPS = 255 }; /* RFC 6762, section 11 */

union socket_address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

static union socket_address socket_address(const struct interface *i, const struct mdns_peer *peer)
{
    static const uint8_t group4[4] = {224, 0, 0, 251};
    static const uint8_t group6[16] = {0xff, 0x02, [15] = 0xfb};
    const bool group = peer->port == 0;
    const in_port_t port = htons(group ? MDNS_PORT : peer->port);
    union socket_address out = {
        .v6 = {.sin6_family = AF_INET6, .sin6_port = port, .sin6_scope_id = i->index}};

    if (i->address.size == 4) {
        out.v4 = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = port};
        memcpy(&out.v4.sin_addr, group ? group4 : peer->address.bytes, sizeof group4);
    } else {
        memcpy(&out.v6.sin6_addr, group ? group6 : peer->address.bytes, sizeof group6);
    }
    return out;
}

static bool set_int(int fd, int level, int option, int value)
{
    return setsockopt(fd, level, option, &value, sizeof value) == 0;
}

static bool join_v4(int fd, const struct interface *i, const struct sockaddr_in *group)
{
    struct ip_mreqn join = {.imr_multiaddr = group->sin_addr, .imr_ifindex = (int)i->index};

    memcpy(&join.imr_address, i->address.bytes, sizeof join.imr_address);
    /* IP_MULTICAST_ALL would deliver the group's packets from interfaces that avahi has joined. */
    return set_int(fd, IPPROTO_IP, IP_MULTICAST_ALL, 0) &&
           set_int(fd, IPPROTO_IP, IP_MULTICAST_TTL, HOPS) &&
           set_int(fd, IPPROTO_IP, IP_TTL, HOPS) &&
           setsockopt(fd, IPPROTO_IP, IP_MULTICAST_IF, &join, sizeof join) == 0 &&
           setsockopt(fd, IPPROTO_IP, IP_ADD_MEMBERSHIP, &join, sizeof join) == 0;
}

static bool join_v6(int fd, const struct interface *i, const struct sockaddr_in6 *group)
{
    const struct ipv6_mreq join = {.ipv6mr_multiaddr = group->sin6_addr,
                                   .ipv6mr_interface = i->index};

    return set_int(fd, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, HOPS) &&
           set_int(fd, IPPROTO_IPV6, IPV6_UNICAST_HOPS, HOPS) &&
           set_int(fd, IPPROTO_IPV6, IPV6_MULTICAST_IF, (int)i->index) &&
           setsockopt(fd, IPPROTO_IPV6, IPV6_JOIN_GROUP, &join, sizeof join) == 0;
}

int responder_socket_open(const struct interface *i)
{
    const union socket_address group = socket_address(i, &(struct mdns_peer){.port = 0});
    const int fd = socket(group.any.sa_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0) {
        return -1;
    }
    if (set_int(fd, SOL_SOCKET, SO_REUSEADDR, 1) && bind(fd, &group.any, sizeof group) == 0 &&
        (i->address.size == 4 ? join_v4(fd, i, &group.v4) : join_v6(fd, i, &group.v6))) {
        return fd;
    }
    const int cause = errno;
    (void)close(fd);
    errno = cause;
    return -1;
}

int responder_socket_receive(int fd, const struct interface *i, struct mdns_peer *from,
                             uint8_t out[static MDNS_RECEIVE_MAX])
{
    union socket_address sender = {.v6 = {.sin6_port = 0}};
    socklen_t sender_size = sizeof sender;
    const ssize_t size = recvfrom(fd, out, MDNS_RECEIVE_MAX, MSG_TRUNC, &sender.any, &sender_size);
    const bool v4 = i->address.size == 4;

    *from = (struct mdns_peer){.address.size = i->address.size,
                               .port = ntohs(v4 ? sender.v4.sin_port : sender.v6.sin6_port)};
    memcpy(from->address.bytes, v4 ? (const void *)&sender.v4.sin_addr : &sender.v6.sin6_addr,
           from->address.size);
    from->on_link = interface_in_subnet(i, &from->address) ||
                    (!v4 && IN6_IS_ADDR_LINKLOCAL(&sender.v6.sin6_addr));
    return size > MDNS_RECEIVE_MAX ? 0 : (int)size;
}

void responder_socket_send(int fd, const struct interface *i, const struct mdns_peer *to,
                           struct fly_bytes packet)
{
    const union socket_address target = socket_address(i, to);

    (void)sendto(fd, packet.data, packet.size, 0, &target.any, sizeof target);
}
