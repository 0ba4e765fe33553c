#include "proto/base/sockets.h"

#include <arpa/inet.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void ip_address_unmap(union ip_address *address)
{
    if (address->any.sa_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&address->v6.sin6_addr)) {
        const struct sockaddr_in v4 = {.sin_family = AF_INET,
                                       .sin_port = address->v6.sin6_port,
                                       .sin_addr.s_addr = address->v6.sin6_addr.s6_addr32[3]};
        *address = (union ip_address){.v6.sin6_family = AF_UNSPEC};
        address->v4 = v4;
    }
}

static bool network_contains(char *network, const union ip_address *address)
{
    const bool six = address->any.sa_family == AF_INET6;
    const uint8_t *bytes =
        six ? address->v6.sin6_addr.s6_addr : (const uint8_t *)&address->v4.sin_addr;
    const unsigned long bits_max = six ? 128 : 32;
    unsigned long bits = bits_max;
    char *slash = strchr(network, '/');
    char *end = NULL;
    uint8_t prefix[sizeof(struct in6_addr)];

    if (slash != NULL) {
        *slash = '\0';
        bits = strtoul(slash + 1, &end, 10);
    }
    if ((slash != NULL && (end == slash + 1 || *end != '\0')) || bits > bits_max ||
        inet_pton(address->any.sa_family, network, prefix) != 1) {
        return false;
    }
    return memcmp(bytes, prefix, bits / 8) == 0 &&
           (bits % 8 == 0 || (bytes[bits / 8] ^ prefix[bits / 8]) >> (8 - bits % 8) == 0);
}

bool lan_networks_contain(const char *networks, const union ip_address *address)
{
    union ip_address plain = *address;
    char network[INET6_ADDRSTRLEN + sizeof "/128"];

    ip_address_unmap(&plain);
    for (const char *at = networks + strspn(networks, ", \n"); *at != '\0';) {
        const size_t size = strcspn(at, ", \n");
        (void)snprintf(network, sizeof network, "%.*s", (int)size, at);
        if (size < sizeof network && network_contains(network, &plain)) {
            return true;
        }
        at += size + strspn(at + size, ", \n");
    }
    return false;
}

bool socket_peer_listens(int fd)
{
    struct pollfd one = {.fd = fd};

    return poll(&one, 1, 0) == 0;
}
