/* listen - the socket of one port. */
#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "node/cluster/peers/own_address.h"
#include "node/platform/net/ports/listener.h"
#include "node/platform/runtime/keeper/net/lan_clients.h"

enum { EARLY_FDS = 256 };

static int bind_address(const char *host, struct app_claim claim, bool may_be_absent)
{
    union ip_address at = {.v4 = {.sin_family = AF_INET, .sin_port = htons(claim.port)}};
    const bool ipv6 = inet_pton(AF_INET, host, &at.v4.sin_addr) != 1;
    const int on = 1;
    const int off = 0;

    if (ipv6) {
        at.v6 = (struct sockaddr_in6){.sin6_family = AF_INET6, .sin6_port = htons(claim.port)};
        (void)inet_pton(AF_INET6, host, &at.v6.sin6_addr);
    }
    const int fd = socket(at.any.sa_family,
                          (claim.udp ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        return -1;
    }
    if (ipv6) {
        (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
    }
    if (may_be_absent) {
        (void)setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &on, sizeof on);
    }
    if (claim.udp) { /* SO_REUSEADDR would share a UDP port with another program */
        (void)setsockopt(fd, ipv6 ? IPPROTO_IPV6 : IPPROTO_IP, ipv6 ? IPV6_RECVPKTINFO : IP_PKTINFO,
                         &on, sizeof on);
    } else {
        (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    }
    if (bind(fd, &at.any, ipv6 ? sizeof at.v6 : sizeof at.v4) != 0) {
        const int error = errno;
        (void)close(fd);
        errno = error;
        return -1;
    }
    return fd;
}

static int bind_to(const char *host, struct app_claim claim)
{
    return bind_address(host, claim, false);
}

static int bind_each_address(const struct ports_config *config, struct app_claim claim,
                             int *floating)
{
    const int fd = bind_to(config->local, claim);

    if (fd < 0 || config->floating[0] == '\0') {
        return fd;
    }
    *floating = bind_address(config->floating, claim, true); /* another edge may hold it now */
    if (*floating < 0) {
        const int error = errno;
        (void)close(fd);
        errno = error;
        return -1;
    }
    return fd;
}

int listen_bind(const struct ports_config *config, struct app_claim claim, int *floating)
{
    *floating = -1;
    if (config->loopback) {
        return bind_to(claim.stable ? directory_vm_host(config->address) : config->address, claim);
    }
    if (claim.loopback) {
        return bind_to("127.0.0.1", claim);
    }
    int fd = bind_to(strchr(config->address, ':') != NULL ? "::" : "0.0.0.0", claim);
    if (fd >= 0 || errno != EADDRINUSE) {
        return fd;
    }
    /* A program on one unrelated address is no conflict: systemd-resolved has 127.0.0.53:53. */
    fd = bind_to("127.0.0.1", claim);
    if (fd < 0) {
        return -1;
    }
    (void)close(fd);
    return bind_each_address(config, claim, floating);
}

bool listen_is_own(struct app_claim claim)
{
    for (int fd = 0; fd < EARLY_FDS; fd++) {
        union ip_address at = {.v6 = {.sin6_family = AF_UNSPEC}};
        socklen_t size = sizeof at;
        int type = 0;
        socklen_t type_size = sizeof type;
        if (getsockname(fd, &at.any, &size) == 0 &&
            (at.any.sa_family == AF_INET || at.any.sa_family == AF_INET6) &&
            ntohs(at.v4.sin_port) == claim.port && /* at the same offset in both families */
            getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &type_size) == 0 &&
            (type == SOCK_DGRAM) == claim.udp) {
            return true;
        }
    }
    return false;
}

void listen_public_address(const struct ports_config *config, char out[static INET6_ADDRSTRLEN])
{
    const bool has_ipv6 = strchr(config->address, ':') != NULL;
    struct ifaddrs *all = NULL;

    (void)snprintf(out, INET6_ADDRSTRLEN, "%s",
                   own_address_is_public(config->address) ? config->address : "");
    if (out[0] != '\0' || getifaddrs(&all) != 0) {
        return;
    }
    for (const struct ifaddrs *one = all; one != NULL && out[0] == '\0'; one = one->ifa_next) {
        const int family = one->ifa_addr != NULL ? one->ifa_addr->sa_family : AF_UNSPEC;
        union ip_address at = {.v6.sin6_family = AF_UNSPEC};
        if (family != AF_INET && (family != AF_INET6 || !has_ipv6)) {
            continue;
        }
        memcpy(&at, one->ifa_addr, family == AF_INET ? sizeof at.v4 : sizeof at.v6);
        if (!lan_networks_contain(LAN_RANGES, &at)) {
            (void)inet_ntop(family, family == AF_INET ? (void *)&at.v4.sin_addr : &at.v6.sin6_addr,
                            out, INET6_ADDRSTRLEN);
        }
    }
    freeifaddrs(all);
}
