#include "node/keeper/net/source.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>
#include <stdint.h>
#include <string.h>

enum {
    REPLY_TABLE = 100,
    LOOPBACK_INDEX = 1,
    VM_ADDRESS = 0x0a000264, /* 10.0.2.100, which slirp4netns gives to every VM */
    VM_BROADCAST = 0x0a0002ff,
    CREATE = NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE,
};

static bool is_foreign(const union ip_address *at)
{
    if (at->any.sa_family == AF_INET) {
        const uint32_t address = ntohl(at->v4.sin_addr.s_addr);
        return address != INADDR_ANY && address >> IN_CLASSA_NSHIFT != IN_LOOPBACKNET &&
               address != VM_ADDRESS && address != VM_BROADCAST;
    }
    return at->any.sa_family == AF_INET6 && !IN6_IS_ADDR_UNSPECIFIED(&at->v6.sin6_addr) &&
           !IN6_IS_ADDR_LOOPBACK(&at->v6.sin6_addr) && !IN6_IS_ADDR_LINKLOCAL(&at->v6.sin6_addr);
}

void source_unmap(union ip_address *address)
{
    if (address->any.sa_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&address->v6.sin6_addr)) {
        const struct sockaddr_in v4 = {.sin_family = AF_INET,
                                       .sin_port = address->v6.sin6_port,
                                       .sin_addr.s_addr = address->v6.sin6_addr.s6_addr32[3]};
        *address = (union ip_address){.v6.sin6_family = AF_UNSPEC};
        address->v4 = v4;
    }
}

union ip_address source_of(int caller)
{
    const union ip_address none = {.v6 = {.sin6_family = AF_UNSPEC}};
    union ip_address peer = none;
    socklen_t size = sizeof peer;

    if (caller < 0 || getpeername(caller, &peer.any, &size) != 0) {
        return none;
    }
    source_unmap(&peer);
    return is_foreign(&peer) ? peer : none;
}

bool source_bind(int fd, int family, const union ip_address *source)
{
    union ip_address at = {.v6 = {.sin6_family = (sa_family_t)family}};
    const int on = 1;

    if (source->any.sa_family == family) {
        at = *source;
        at.v4.sin_port = 0; /* at the same offset in both families */
    } else if (family == AF_INET) {
        (void)inet_pton(family, SOURCE_GATEWAY_V4, &at.v4.sin_addr);
    } else {
        (void)inet_pton(family, SOURCE_GATEWAY_V6, &at.v6.sin6_addr);
    }
    /* Both options also apply to IPv6 sockets. */
    return setsockopt(fd, IPPROTO_IP, IP_TRANSPARENT, &on, sizeof on) == 0 &&
           setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &on, sizeof on) == 0 &&
           bind(fd, &at.any, sizeof at) == 0;
}

/* The kernel replies during send(), so this never waits. */
static bool request(int netlink, const void *message, size_t size)
{
    struct {
        struct nlmsghdr head;
        struct nlmsgerr body;
    } reply;

    if (send(netlink, message, size, 0) < 0 ||
        recv(netlink, &reply, sizeof reply, 0) != (ssize_t)sizeof reply) {
        return false;
    }
    errno = -reply.body.error;
    return reply.body.error == 0;
}

/* ip route add local default dev lo table 100 */
static bool add_route(int netlink, uint8_t family)
{
    const struct {
        struct nlmsghdr head;
        struct rtmsg body;
        struct rtattr attribute;
        uint32_t device;
    } route = {{.nlmsg_len = sizeof route, .nlmsg_type = RTM_NEWROUTE, .nlmsg_flags = CREATE},
               {.rtm_family = family,
                .rtm_table = REPLY_TABLE,
                .rtm_protocol = RTPROT_STATIC,
                .rtm_scope = RT_SCOPE_HOST,
                .rtm_type = RTN_LOCAL},
               {.rta_len = RTA_LENGTH(sizeof route.device), .rta_type = RTA_OIF},
               LOOPBACK_INDEX};

    return request(netlink, &route, sizeof route);
}

/* ip rule add from ADDRESS table 100 */
static bool add_rule(int netlink, uint8_t family, const void *address, uint8_t size)
{
    struct {
        struct nlmsghdr head;
        struct fib_rule_hdr body;
        struct rtattr attribute;
        uint8_t address[sizeof(struct in6_addr)];
    } rule = {{.nlmsg_len = (uint32_t)(sizeof rule - sizeof rule.address + size),
               .nlmsg_type = RTM_NEWRULE,
               .nlmsg_flags = CREATE},
              {.family = family,
               .src_len = (uint8_t)(size * 8),
               .table = REPLY_TABLE,
               .action = FR_ACT_TO_TBL},
              {.rta_len = (uint16_t)RTA_LENGTH(size), .rta_type = FRA_SRC},
              {0}};

    memcpy(rule.address, address, size);
    return request(netlink, &rule, rule.head.nlmsg_len);
}

bool source_route_replies(int netlink, int family)
{
    const in_addr_t loopback = htonl(INADDR_LOOPBACK);

    if (family == AF_INET) {
        return add_rule(netlink, AF_INET, &loopback, sizeof loopback) &&
               add_route(netlink, AF_INET);
    }
    return add_rule(netlink, AF_INET6, &in6addr_loopback, sizeof in6addr_loopback) &&
           add_route(netlink, AF_INET6);
}
