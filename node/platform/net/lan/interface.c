#include "node/platform/net/lan/interface.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if_arp.h>
#include <netpacket/packet.h>

bool interface_parse_address(const char *text, struct mdns_address *out)
{
    *out = (struct mdns_address){.size = strchr(text, ':') != NULL ? 16 : 4};
    return inet_pton(out->size == 4 ? AF_INET : AF_INET6, text, out->bytes) == 1;
}

static struct mdns_address address_of(const struct sockaddr *socket)
{
    struct mdns_address address = {.size = 0};

    if (socket != NULL && socket->sa_family == AF_INET) {
        address.size = 4;
        memcpy(address.bytes, &((const struct sockaddr_in *)(const void *)socket)->sin_addr, 4);
    } else if (socket != NULL && socket->sa_family == AF_INET6) {
        address.size = 16;
        memcpy(address.bytes, &((const struct sockaddr_in6 *)(const void *)socket)->sin6_addr, 16);
    }
    return address;
}

static void take_link(const struct ifaddrs *entry, struct interface *out)
{
    const struct sockaddr_ll *link = (const void *)entry->ifa_addr;

    if (link == NULL || link->sll_family != AF_PACKET || link->sll_hatype != ARPHRD_ETHER) {
        return;
    }
    if (out->host_mac_count < INTERFACE_MACS_MAX) {
        memcpy(out->host_macs[out->host_mac_count++], link->sll_addr, INTERFACE_MAC_SIZE);
    }
    if ((unsigned)link->sll_ifindex == out->index) {
        memcpy(out->mac, link->sll_addr, INTERFACE_MAC_SIZE);
        out->ethernet = (entry->ifa_flags & IFF_NOARP) == 0;
    }
}

bool interface_find(const struct mdns_address *address, struct interface *out)
{
    struct ifaddrs *all = NULL;

    *out = (struct interface){.address = *address};
    if (getifaddrs(&all) != 0) {
        return false;
    }
    for (const struct ifaddrs *at = all; at != NULL && out->index == 0; at = at->ifa_next) {
        const struct mdns_address found = address_of(at->ifa_addr);
        if (mdns_address_equal(&found, address)) {
            (void)fly_copy_string(out->label, sizeof out->label, at->ifa_name);
            out->index = if_nametoindex(at->ifa_name); /* which ignores a label's suffix */
            out->netmask = address_of(at->ifa_netmask);
            out->running = (at->ifa_flags & IFF_RUNNING) != 0;
            out->multicast = (at->ifa_flags & (IFF_MULTICAST | IFF_LOOPBACK)) == IFF_MULTICAST;
        }
    }
    for (const struct ifaddrs *at = all; at != NULL; at = at->ifa_next) {
        take_link(at, out);
    }
    freeifaddrs(all);
    return out->index != 0;
}

bool interface_in_subnet(const struct interface *i, const struct mdns_address *address)
{
    bool inside = address->size == i->address.size;

    for (size_t k = 0; inside && k < address->size; k++) {
        inside = ((address->bytes[k] ^ i->address.bytes[k]) & i->netmask.bytes[k]) == 0;
    }
    return inside;
}
