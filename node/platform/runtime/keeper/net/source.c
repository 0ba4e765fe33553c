#include "node/platform/runtime/keeper/net/source.h"

#include <arpa/inet.h>
#include <string.h>

#include "node/platform/runtime/keeper/net/subnet.h"

static bool is_foreign(const union ip_address *at)
{
    if (at->any.sa_family == AF_INET) {
        const uint32_t address = ntohl(at->v4.sin_addr.s_addr);
        return address != INADDR_ANY && address >> IN_CLASSA_NSHIFT != IN_LOOPBACKNET &&
               !subnet_is_local(address);
    }
    return at->any.sa_family == AF_INET6 && !IN6_IS_ADDR_UNSPECIFIED(&at->v6.sin6_addr) &&
           !IN6_IS_ADDR_LOOPBACK(&at->v6.sin6_addr) && !IN6_IS_ADDR_LINKLOCAL(&at->v6.sin6_addr);
}

bool source_same_host(const union ip_address *a, const union ip_address *b)
{
    return a->any.sa_family == b->any.sa_family &&
           (a->any.sa_family == AF_INET
                ? a->v4.sin_addr.s_addr == b->v4.sin_addr.s_addr
                : memcmp(&a->v6.sin6_addr, &b->v6.sin6_addr, sizeof a->v6.sin6_addr) == 0);
}

union ip_address source_loopback(int family, uint16_t port)
{
    union ip_address at = {.v6 = {.sin6_family = (sa_family_t)family, .sin6_port = htons(port)}};

    if (family == AF_INET) {
        at.v4.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    } else {
        at.v6.sin6_addr = in6addr_loopback;
    }
    return at;
}

union ip_address source_shown(const union ip_address *peer)
{
    union ip_address shown = *peer;

    ip_address_unmap(&shown);
    return is_foreign(&shown) ? shown : (union ip_address){.v6.sin6_family = AF_UNSPEC};
}

union ip_address source_of(int caller)
{
    union ip_address peer = {.v6.sin6_family = AF_UNSPEC};
    socklen_t size = sizeof peer;

    if (caller >= 0) {
        (void)getpeername(caller, &peer.any, &size);
    }
    return source_shown(&peer);
}

union ip_address source_parse(const char *text)
{
    union ip_address at = {.v6.sin6_family = AF_UNSPEC};

    if (inet_pton(AF_INET, text, &at.v4.sin_addr) == 1) {
        at.any.sa_family = AF_INET;
    } else if (inet_pton(AF_INET6, text, &at.v6.sin6_addr) == 1) {
        at.any.sa_family = AF_INET6;
    }
    return source_shown(&at);
}

union ip_address source_in_family(int family, const union ip_address *source)
{
    union ip_address at =
        source->any.sa_family == family
            ? *source
            : source_parse(family == AF_INET ? SOURCE_GATEWAY_V4 : SOURCE_GATEWAY_V6);

    at.v4.sin_port = 0; /* at the same offset in both families */
    return at;
}

bool source_bind(int fd, const union ip_address *source)
{
    const int on = 1;

    /* Both options also apply to IPv6 sockets. */
    return setsockopt(fd, IPPROTO_IP, IP_TRANSPARENT, &on, sizeof on) == 0 &&
           setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &on, sizeof on) == 0 &&
           bind(fd, &source->any, sizeof *source) == 0;
}
