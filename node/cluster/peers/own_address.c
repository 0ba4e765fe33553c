#include "node/cluster/peers/own_address.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"

enum { LOOK_MS = 200, LIST_SIZE = 160 };

/* Anything but "no such address" is for those to tell who listen. */
static bool is_missing(const struct config_address *a)
{
    struct sockaddr_in v4 = {.sin_family = AF_INET};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6};
    bool is_v4 = inet_pton(AF_INET, a->host, &v4.sin_addr) == 1;

    if (a->any || a->host[0] == '\0' ||
        (!is_v4 && inet_pton(AF_INET6, a->host, &v6.sin6_addr) != 1)) {
        return false;
    }
    int fd = socket(is_v4 ? AF_INET : AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool missing = fd >= 0 &&
                   bind(fd, is_v4 ? (struct sockaddr *)&v4 : (struct sockaddr *)&v6,
                        is_v4 ? sizeof v4 : sizeof v6) != 0 &&
                   errno == EADDRNOTAVAIL;
    if (fd >= 0) {
        (void)close(fd);
    }
    return missing;
}

static const struct config_address *find_missing(const struct config_run *run)
{
    const struct config_address *const all[] = {&run->rpc, &run->gossip, &run->pub};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(all); i++) {
        if (is_missing(all[i])) {
            return all[i];
        }
    }
    return NULL;
}

/* Those that others could reach: "10.0.0.9, fd00::9"; as many as fit. */
static void list_addresses(char out[static LIST_SIZE])
{
    struct ifaddrs *all = NULL;
    size_t size = 0;

    (void)snprintf(out, LIST_SIZE, "none");
    if (getifaddrs(&all) != 0) {
        return;
    }
    for (const struct ifaddrs *at = all; at != NULL; at = at->ifa_next) {
        char text[INET6_ADDRSTRLEN] = "";
        if (at->ifa_addr == NULL || (at->ifa_flags & IFF_LOOPBACK) != 0) {
            continue;
        }
        if (at->ifa_addr->sa_family == AF_INET) {
            (void)inet_ntop(AF_INET, &((const struct sockaddr_in *)at->ifa_addr)->sin_addr, text,
                            sizeof text);
        } else if (at->ifa_addr->sa_family == AF_INET6) {
            const struct in6_addr *ip = &((const struct sockaddr_in6 *)at->ifa_addr)->sin6_addr;
            if (!IN6_IS_ADDR_LINKLOCAL(ip)) {
                (void)inet_ntop(AF_INET6, ip, text, sizeof text);
            }
        }
        if (text[0] != '\0' && size + strlen(text) + 3 < LIST_SIZE) {
            size +=
                (size_t)snprintf(out + size, LIST_SIZE - size, "%s%s", size > 0 ? ", " : "", text);
        }
    }
    freeifaddrs(all);
}

enum fly_status own_address_wait(const struct config_run *run, int64_t timeout_ms,
                                 struct fly_error *error)
{
    const int64_t until_ms = fly_clock_boot_ms() + timeout_ms;
    const struct config_address *missing = find_missing(run);
    char has[LIST_SIZE];

    if (missing != NULL && timeout_ms > 0) {
        list_addresses(has);
        fly_log_warn("node.waits_for_address", F_STR("address", missing->host),
                     F_STR("host_has", has), F_I64("ms", timeout_ms));
    }
    while (missing != NULL && fly_clock_boot_ms() < until_ms) {
        (void)poll(NULL, 0, LOOK_MS);
        missing = find_missing(run);
    }
    if (missing == NULL) {
        return FLY_OK;
    }
    list_addresses(has);
    return fly_error_set(error, FLY_UNAVAILABLE,
                         "%s is not an address of this host, which has: %s; if the address "
                         "changed, start with --advertise ADDR",
                         missing->host, has);
}
