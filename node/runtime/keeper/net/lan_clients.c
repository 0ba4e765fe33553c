#include "node/runtime/keeper/net/lan_clients.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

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

    source_unmap(&plain);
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

bool lan_has_client(int fd, const char *networks)
{
    union ip_address peer = {.v6.sin6_family = AF_UNSPEC};
    union ip_address own = {.v6.sin6_family = AF_UNSPEC};
    socklen_t peer_size = sizeof peer;
    socklen_t own_size = sizeof own;

    return getpeername(fd, &peer.any, &peer_size) == 0 &&
           (lan_networks_contain(LAN_RANGES, &peer) || lan_networks_contain(networks, &peer) ||
            (getsockname(fd, &own.any, &own_size) == 0 && source_same_host(&peer, &own)));
}

bool lan_limit_admits(const char *path, const char *app, int fd)
{
    FILE *file = fopen(path, "re");
    char *line = NULL;
    size_t capacity = 0;

    if (file == NULL) {
        return errno == ENOENT || lan_has_client(fd, "");
    }
    const bool has_networks = getline(&line, &capacity, file) > 0;
    bool admits = lan_has_client(fd, has_networks ? line : "");
    while (!admits && app[0] != '\0' && getline(&line, &capacity, file) > 0) {
        line[strcspn(line, "\n")] = '\0';
        admits = strcmp(line, app) == 0;
    }
    free(line);
    (void)fclose(file);
    return admits;
}
