/* interface - the host's network interface that has a given address. Shell. */
#ifndef FLY_NODE_NET_LAN_INTERFACE_H
#define FLY_NODE_NET_LAN_INTERFACE_H

#include <net/if.h>

#include "node/platform/net/lan/mdns_packet.h"

enum { INTERFACE_MAC_SIZE = 6, INTERFACE_MACS_MAX = 16 };

struct interface {
    unsigned index;
    char label[IF_NAMESIZE]; /* of the address: "eth0", "eth0:fly" */
    struct mdns_address address;
    struct mdns_address netmask;
    bool running;
    bool multicast; /* never for loopback */
    bool ethernet;  /* it uses ARP, and has `mac` */
    uint8_t mac[INTERFACE_MAC_SIZE];
    uint8_t host_macs[INTERFACE_MACS_MAX][INTERFACE_MAC_SIZE]; /* of the host's first interfaces */
    unsigned host_mac_count;
};

/* False: `text` is no numeric IPv4 or IPv6 address. */
bool interface_parse_address(const char *text, struct mdns_address *out);
/* False: no interface has the address. */
bool interface_find(const struct mdns_address *address, struct interface *out);
bool interface_in_subnet(const struct interface *i, const struct mdns_address *address);

#endif
