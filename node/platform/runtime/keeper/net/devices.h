/*
 * devices - network devices and kernel settings of the namespace that the calling thread is in.
 * `netlink` is a NETLINK_ROUTE socket of that namespace. Addresses are IPv4, in host byte order.
 * Each failure sets errno. Sources: rtnetlink(7), docs.kernel.org/networking/tuntap.html. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_DEVICES_H
#define FLY_NODE_RUNTIME_KEEPER_NET_DEVICES_H

#include <stdbool.h>
#include <stdint.h>

/* Both ends get one MAC address and need no ARP, so the kernel's limit of neighbours, which all
 * namespaces share, does not limit the replicas. The near end is up. */
bool devices_add_pair(int netlink, const char *near, const char *far, int far_namespace,
                      uint32_t address);
/* Returns a non-blocking descriptor; -1: failed. `flags`: besides IFF_TUN and IFF_NO_PI. */
int devices_open_tun(const char *name, int flags);
/* Returns the device's index; 0: failed. */
uint32_t devices_bring_up(int netlink, const char *name);
bool devices_set_group(int netlink, uint32_t device, uint32_t group);
/* Also removes the other end of a pair. */
bool devices_remove(int netlink, uint32_t device);
bool devices_add_address(int netlink, uint32_t device, uint32_t address, uint8_t bits);
/* `name` is a path below /proc/sys/net. */
bool devices_set(const char *name, const char *value);
/* The same for an IPv4 setting of one device. */
bool devices_configure(const char *device, const char *name, const char *value);

#endif
