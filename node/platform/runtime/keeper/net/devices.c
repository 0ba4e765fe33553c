#include "node/platform/runtime/keeper/net/devices.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <linux/rtnetlink.h>
#include <linux/veth.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/net/netlink.h"
#include "proto/base/bytes.h"

static void put_end(struct netlink_request *r, const char *name, uint32_t address)
{
    const uint8_t mac[] = {0x02,
                           0x42,
                           (uint8_t)(address >> 24),
                           (uint8_t)(address >> 16),
                           (uint8_t)(address >> 8),
                           (uint8_t)address};

    netlink_put(r, IFLA_IFNAME, name, strlen(name) + 1);
    netlink_put(r, IFLA_ADDRESS, mac, sizeof mac);
    netlink_put_number(r, IFLA_NUM_TX_QUEUES, 1);
    netlink_put_number(r, IFLA_NUM_RX_QUEUES, 1);
}

bool devices_add_pair(int netlink, const char *near, const char *far, int far_namespace,
                      uint32_t address)
{
    const struct ifinfomsg up = {.ifi_flags = IFF_UP | IFF_NOARP, .ifi_change = IFF_UP | IFF_NOARP};
    const struct ifinfomsg down = {.ifi_flags = IFF_NOARP, .ifi_change = IFF_NOARP};
    struct netlink_request r = netlink_begin(RTM_NEWLINK, NETLINK_NEW, &up, sizeof up);

    put_end(&r, near, address);
    const size_t info = netlink_open_nest(&r, IFLA_LINKINFO);
    netlink_put(&r, IFLA_INFO_KIND, "veth", sizeof "veth");
    const size_t data = netlink_open_nest(&r, IFLA_INFO_DATA);
    const size_t peer = netlink_open_nest(&r, VETH_INFO_PEER);
    netlink_append(&r, &down, sizeof down);
    put_end(&r, far, address);
    netlink_put_number(&r, IFLA_NET_NS_FD, (uint32_t)far_namespace);
    netlink_close_nest(&r, peer);
    netlink_close_nest(&r, data);
    netlink_close_nest(&r, info);
    return netlink_submit(netlink, &r) && errno != EEXIST;
}

int devices_open_tun(const char *name, int flags)
{
    struct ifreq device = {.ifr_flags = (short)(IFF_TUN | IFF_NO_PI | flags)};
    const int fd = open("/dev/net/tun", O_RDWR | O_CLOEXEC | O_NONBLOCK);

    (void)fly_copy_string(device.ifr_name, sizeof device.ifr_name, name);
    if (fd >= 0 && ioctl(fd, TUNSETIFF, &device) != 0) {
        const int error = errno;
        (void)close(fd);
        errno = error;
        return -1;
    }
    return fd;
}

uint32_t devices_bring_up(int netlink, const char *name)
{
    const uint32_t index = if_nametoindex(name);
    const struct ifinfomsg up = {
        .ifi_index = (int)index, .ifi_flags = IFF_UP, .ifi_change = IFF_UP};
    const struct netlink_request r = netlink_begin(RTM_NEWLINK, 0, &up, sizeof up);

    return index != 0 && netlink_submit(netlink, &r) ? index : 0;
}

bool devices_set_group(int netlink, uint32_t device, uint32_t group)
{
    const struct ifinfomsg body = {.ifi_index = (int)device};
    struct netlink_request r = netlink_begin(RTM_NEWLINK, 0, &body, sizeof body);

    netlink_put_number(&r, IFLA_GROUP, group);
    return netlink_submit(netlink, &r);
}

bool devices_remove(int netlink, uint32_t device)
{
    const struct ifinfomsg body = {.ifi_index = (int)device};
    const struct netlink_request r = netlink_begin(RTM_DELLINK, 0, &body, sizeof body);

    return netlink_submit(netlink, &r);
}

bool devices_add_address(int netlink, uint32_t device, uint32_t address, uint8_t bits)
{
    const struct ifaddrmsg body = {
        .ifa_family = AF_INET, .ifa_prefixlen = bits, .ifa_index = device};
    struct netlink_request r = netlink_begin(RTM_NEWADDR, NETLINK_NEW, &body, sizeof body);

    netlink_put_number(&r, IFA_LOCAL, htonl(address));
    return netlink_submit(netlink, &r);
}

bool devices_set(const char *name, const char *value)
{
    char path[128];

    (void)snprintf(path, sizeof path, "/proc/sys/net/%s", name);
    const int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    const bool written = write(fd, value, strlen(value)) > 0;
    const int error = errno;
    (void)close(fd);
    errno = error;
    return written;
}

bool devices_configure(const char *device, const char *name, const char *value)
{
    char path[96];

    (void)snprintf(path, sizeof path, "ipv4/conf/%s/%s", device, name);
    return devices_set(path, value);
}
