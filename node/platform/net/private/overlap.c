#include "node/platform/net/private/overlap.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <stdio.h>
#include <string.h>

#include "node/platform/runtime/keeper/net/subnet.h"
#include "proto/model/ports/subnet.h"

static bool find_address(uint32_t *out)
{
    struct ifaddrs *all = NULL;
    bool found = false;

    if (getifaddrs(&all) != 0) {
        return false;
    }
    for (const struct ifaddrs *at = all; at != NULL && !found; at = at->ifa_next) {
        if (at->ifa_addr != NULL && at->ifa_addr->sa_family == AF_INET) {
            struct sockaddr_in address;
            memcpy(&address, at->ifa_addr, sizeof address);
            *out = ntohl(address.sin_addr.s_addr);
            found = private_contains(*out);
        }
    }
    freeifaddrs(all);
    return found;
}

void overlap_find(char *out, size_t size)
{
    char text[PRIVATE_TEXT_SIZE];
    uint32_t address = 0;
    uint32_t mask = UINT32_MAX;

    out[0] = '\0';
    if (subnet_find_private_route("/proc/net/route", &address, &mask) || find_address(&address)) {
        (void)snprintf(out, size, "%s/%d", private_format(address, text), __builtin_popcount(mask));
    }
}
