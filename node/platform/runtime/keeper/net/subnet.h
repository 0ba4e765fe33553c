/*
 * subnet - the addresses that slirp4netns uses inside a VM. A machine of the LAN in the same /24
 * would be unreachable, so the subnet is an unusual one that the host has no route to. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_SUBNET_H
#define FLY_NODE_RUNTIME_KEEPER_NET_SUBNET_H

#include <stdbool.h>
#include <stdint.h>

/* slirp4netns cannot change these. */
#define SUBNET_ADDRESS_V6 "fd00::100"
#define SUBNET_GATEWAY_V6 "fd00::2"

/* Offsets in the /24. */
enum {
    SUBNET_GATEWAY_HOST = 2,
    SUBNET_SILENT_HOST = 99, /* nobody answers there */
    SUBNET_OWN_HOST = 100,   /* a routed replica does without this address */
};

/* A /24, in host byte order. `routes_path` has the format of /proc/net/route. */
uint32_t subnet_choose(const char *routes_path);
/* The first route inside the private network's subnet. False: there is none, and nothing is set. */
bool subnet_find_private_route(const char *routes_path, uint32_t *destination, uint32_t *mask);
/* Whether a VM may have this address, or its subnet's broadcast address. Host byte order. */
bool subnet_is_local(uint32_t address);
/* Whether the host has an IPv6 address other than loopback and link-local ones. */
bool subnet_host_has_ipv6(void);

#endif
