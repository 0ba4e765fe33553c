#include "node/platform/runtime/keeper/net/subnet.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/private_subnet.h"

#define MASK UINT32_C(0xffffff00)
#define WIDEST_LAN UINT32_C(0xff000000) /* VPNs use wider routes in place of a default route */

enum { COLUMN_DESTINATION = 1, COLUMN_MASK = 7, COLUMN_SCOPE = 3 };

/* 10.251.87.0, 172.29.251.0, 192.168.251.0 and 198.19.251.0 */
static const uint32_t subnets[] = {0x0afb5700, 0xac1dfb00, 0xc0a8fb00, 0xc613fb00};

static uint32_t hex_column(const char *line, int column)
{
    for (int i = 0; i < column; i++) {
        line += strcspn(line, " \t");
        line += strspn(line, " \t");
    }
    return (uint32_t)strtoul(line, NULL, 16);
}

uint32_t subnet_choose(const char *routes_path)
{
    FILE *table = fopen(routes_path, "re");
    bool taken[FLY_ARRAY_COUNT(subnets)] = {false};
    char line[256];
    size_t first = 0;

    while (table != NULL && fgets(line, sizeof line, table) != NULL) {
        const uint32_t destination = ntohl(hex_column(line, COLUMN_DESTINATION));
        const uint32_t mask = ntohl(hex_column(line, COLUMN_MASK));
        for (size_t i = 0; i < FLY_ARRAY_COUNT(subnets) && mask >= WIDEST_LAN; i++) {
            taken[i] = taken[i] || ((destination ^ subnets[i]) & mask & MASK) == 0;
        }
    }
    if (table != NULL) {
        (void)fclose(table);
    }
    while (first + 1 < FLY_ARRAY_COUNT(subnets) && taken[first]) {
        first++;
    }
    return subnets[first];
}

bool subnet_find_private_route(const char *routes_path, uint32_t *destination, uint32_t *mask)
{
    FILE *table = fopen(routes_path, "re");
    char line[256];
    bool found = false;

    while (table != NULL && !found && fgets(line, sizeof line, table) != NULL) {
        found = private_contains(ntohl(hex_column(line, COLUMN_DESTINATION)));
    }
    if (found) {
        *destination = ntohl(hex_column(line, COLUMN_DESTINATION));
        *mask = ntohl(hex_column(line, COLUMN_MASK));
    }
    if (table != NULL) {
        (void)fclose(table);
    }
    return found;
}

bool subnet_is_local(uint32_t address)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(subnets); i++) {
        if (address == subnets[i] + SUBNET_OWN_HOST || address == (subnets[i] | ~MASK)) {
            return true;
        }
    }
    return false;
}

bool subnet_host_has_ipv6(void)
{
    FILE *table = fopen("/proc/net/if_inet6", "re");
    char line[256];
    bool found = false;

    while (table != NULL && !found && fgets(line, sizeof line, table) != NULL) {
        found = hex_column(line, COLUMN_SCOPE) == 0; /* global, which includes fc00::/7 */
    }
    if (table != NULL) {
        (void)fclose(table);
    }
    return found;
}
