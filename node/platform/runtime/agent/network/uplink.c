#include "node/platform/runtime/agent/network/uplink.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <linux/ethtool.h>
#include <linux/netlink.h>
#include <linux/sockios.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/net/devices.h"
#include "node/platform/runtime/keeper/net/routes.h"
#include "proto/base/bytes.h"

/* 169.254.255.2. RFC 3927 keeps this /24 free of automatic addresses. */
#define FIRST_ADDRESS UINT32_C(0xa9feff02)

enum { SLOTS = 100, MAC_ADDRESS_AT = 2 };

static struct uplink in_slot(uint32_t slot)
{
    struct uplink u = {.address = FIRST_ADDRESS + 2 * slot};

    (void)snprintf(u.name, sizeof u.name, "flylight%u", slot % SLOTS);
    return u;
}

/* The MAC address contains the IP address, and exists as soon as the device does. */
static bool find_pair(int netlink, struct uplink *out)
{
    struct ifreq device = {.ifr_name = ROUTER_UPLINK};
    uint32_t address = 0;

    if (ioctl(netlink, SIOCGIFHWADDR, &device) != 0) {
        return false;
    }
    memcpy(&address, device.ifr_hwaddr.sa_data + MAC_ADDRESS_AT, sizeof address);
    *out = in_slot((ntohl(address) - FIRST_ADDRESS) / 2);
    return true;
}

static bool create_pair(const struct host_router *router, int netlink, struct uplink *out)
{
    errno = EEXIST;
    for (uint32_t slot = 0; slot < SLOTS && errno == EEXIST; slot++) {
        *out = in_slot(slot);
        if (devices_add_pair(netlink, ROUTER_UPLINK, out->name, router->home, out->address)) {
            return true;
        }
    }
    return false;
}

static bool set_up_router_end(const struct host_router *router, int netlink, struct uplink *out)
{
    if (!find_pair(netlink, out) && !create_pair(router, netlink, out)) {
        return false;
    }
    const struct route everywhere = {.device = devices_bring_up(netlink, ROUTER_UPLINK)};
    return everywhere.device != 0 &&
           devices_add_address(netlink, everywhere.device, out->address, 32) &&
           routes_set(netlink, &everywhere);
}

/* The kernel forwards a packet if the device that received it allows that. */
static bool set_up_host_end(const struct host_router *router, int netlink, struct uplink *out)
{
    struct route back = {.to = out->address, .bits = 31};
    char ipv6[64];

    (void)router;
    (void)snprintf(ipv6, sizeof ipv6, "ipv6/conf/%s/disable_ipv6", out->name);
    (void)devices_set(ipv6, "1");
    back.device = devices_bring_up(netlink, out->name);
    return back.device != 0 && devices_configure(out->name, "route_localnet", "0") &&
           devices_configure(out->name, "forwarding", "1") && routes_set(netlink, &back);
}

static bool remove_pair(const struct host_router *router, int netlink, struct uplink *out)
{
    (void)router;
    return find_pair(netlink, out) && devices_remove(netlink, if_nametoindex(ROUTER_UPLINK));
}

typedef bool uplink_step(const struct host_router *router, int netlink, struct uplink *out);

static bool run_here(const struct host_router *router, uplink_step *step, struct uplink *out)
{
    const int netlink = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    const bool ok = netlink >= 0 && step(router, netlink, out);
    const int error = errno;

    if (netlink >= 0) {
        (void)close(netlink);
    }
    errno = error;
    return ok;
}

static bool run_in_router(const struct host_router *router, uplink_step *step, struct uplink *out)
{
    if (!host_router_enter(router)) {
        return false;
    }
    const bool ok = run_here(router, step, out);
    host_router_leave(router);
    return ok;
}

static bool read_link(const struct host_router *router, struct uplink *out)
{
    *out = (struct uplink){.address = 0};
    return readlinkat(router->directory, ROUTER_UPLINK_LINK, out->name, sizeof out->name - 1) > 0;
}

bool uplink_connect(const struct host_router *router, struct uplink *out)
{
    struct uplink noted;

    if (!run_in_router(router, set_up_router_end, out)) {
        return false;
    }
    if (!read_link(router, &noted) || strcmp(noted.name, out->name) != 0) {
        host_router_drop_note(router, ROUTER_UPLINK_LINK);
        if (symlinkat(out->name, router->directory, ROUTER_UPLINK_LINK) != 0) {
            return false;
        }
    }
    return run_here(router, set_up_host_end, out);
}

/* The name of an earlier router's device may belong to another agent by now. */
bool uplink_remove(const struct host_router *router, struct uplink *out)
{
    const bool unused = run_in_router(router, remove_pair, out) ||
                        (read_link(router, out) && if_nametoindex(out->name) == 0);

    host_router_drop_note(router, ROUTER_UPLINK_LINK);
    return unused;
}

static bool merges_packets(int fd, const char *name)
{
    struct ethtool_value flags = {.cmd = ETHTOOL_GFLAGS};
    struct ifreq device = {.ifr_data = (void *)&flags};

    (void)fly_copy_string(device.ifr_name, sizeof device.ifr_name, name);
    return ioctl(fd, SIOCETHTOOL, &device) == 0 && (flags.data & ETH_FLAG_LRO) != 0;
}

bool uplink_survey(struct uplink_survey *out)
{
    struct ifaddrs *all = NULL;

    *out = (struct uplink_survey){.has_ipv4 = false};
    if (getifaddrs(&all) != 0) {
        return false;
    }
    const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    for (const struct ifaddrs *at = all; at != NULL; at = at->ifa_next) {
        if (at->ifa_addr == NULL || at->ifa_addr->sa_family != AF_INET ||
            (at->ifa_flags & IFF_LOOPBACK) != 0) {
            continue;
        }
        out->has_ipv4 = true;
        if (merges_packets(fd, at->ifa_name)) {
            (void)fly_copy_string(out->merges, sizeof out->merges, at->ifa_name);
        }
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    freeifaddrs(all);
    return true;
}
