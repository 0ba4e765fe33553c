/*
 * routes - routing rules, routes and addresses in a VM's network namespace. `netlink` is a
 * NETLINK_ROUTE socket of that namespace. False: errno. Source: rtnetlink(7). Shell; never waits.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_ROUTES_H
#define FLY_NODE_RUNTIME_KEEPER_NET_ROUTES_H

#include <stdbool.h>
#include <stdint.h>

#include "node/platform/runtime/keeper/net/source.h"

/* Keeps all packets from the loopback address in the namespace, so that replies reach the sockets
 * of source_bind(). */
bool routes_keep_replies(int netlink, int family);

/* A UDP socket that is bound to all addresses does not reply from the loopback address. So the
 * datagrams from `port` to each added client are kept too. Repeating a call is harmless. */
bool routes_add_udp_port(int netlink, int family, uint16_t port);
/* `own`: the IPv4 address from which such a socket replies, in host byte order; 0: loopback. */
bool routes_add_udp_client(int netlink, const union ip_address *client, uint32_t own);
bool routes_remove_udp_client(int netlink, const union ip_address *client, uint32_t own);

enum { ROUTES_KEPT_MARK = 0x464c };

/* Keeps packets with ROUTES_KEPT_MARK in the namespace too, whatever their source. */
bool routes_keep_marked(int netlink, int family);
/* Lets datagrams from the loopback address leave for the private network (localhost.h). */
bool routes_release_datagrams(int netlink);
bool routes_add_mark_rule(int netlink, int family, uint32_t mark, uint8_t table);

/* IPv4, in host byte order. */
struct route {
    uint32_t to;
    uint8_t bits;
    uint32_t device;
    uint32_t gateway; /* 0: none */
    uint32_t metric;
    uint8_t table;   /* 0: main */
    uint32_t source; /* 0: the kernel chooses */
};

/* What a range of TCP ports sends. */
struct route_replies {
    uint32_t from;
    uint32_t to; /* 0: anywhere */
    uint16_t first_port;
    uint16_t last_port;
};

bool routes_add_reply_rule(int netlink, const struct route_replies *replies, uint8_t table);
/* Makes the destination the namespace's own, for as long as the device exists. No device lists it
 * as an address. */
bool routes_set_local(int netlink, const struct route *route);
/* Replaces a route with the same destination and metric. */
bool routes_set(int netlink, const struct route *route);
/* Only a route of this device. */
bool routes_remove(int netlink, const struct route *route);

/* The packets that one socket sends. IPv4, in host byte order. */
struct route_flow {
    uint32_t to;
    uint16_t from_port;
    uint16_t to_port;
    uint32_t protocol;
};

/* Lets the flow consult the table, or no longer. */
bool routes_add_flow_rule(int netlink, const struct route_flow *flow, uint8_t table);
bool routes_remove_flow_rule(int netlink, const struct route_flow *flow, uint8_t table);

/* Gives the device an address in a /64, usable at once, and a default route. */
bool routes_add_ipv6(int netlink, uint32_t device, const struct in6_addr *address,
                     const struct in6_addr *gateway);

#endif
