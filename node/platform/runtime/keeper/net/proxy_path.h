/*
 * proxy_path - the addresses with which a host's HAProxy reaches routed replicas through the
 * router. See decision 0099. IPv4, in host byte order.
 *
 * HAProxy connects to 247.N.X.Y for the replica 172.23.X.Y, where N is the number of the router's
 * device on the host. The range is reserved (RFC 1112), so no network uses it. The router replaces
 * the source by the address that the keeper's relay would show.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_PROXY_PATH_H
#define FLY_NODE_RUNTIME_KEEPER_NET_PROXY_PATH_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/private_subnet.h"

#define PROXY_FIRST_SUBNET UINT32_C(0xf7000000)

/* HAProxy's own addresses. The router accepts no others. */
#define PROXY_SOURCES UINT32_C(0xf7ff0000)
#define PROXY_SOURCES_TEXT "247.255.0.0/30"
#define PROXY_WEB_SOURCE "247.255.0.1"   /* for a replica's web port */
#define PROXY_OTHER_SOURCE "247.255.0.2" /* for its other ports */

/* A program sees SOURCE_GATEWAY_V4 at its other ports, but from PROXY_HIGH_PORT on it sees this
 * address, which no replica has. Routing rules cannot tell a reply from such a port from a
 * connection that the program opens. */
#define PROXY_HIGH_PORT_CALLER (PRIVATE_SUBNET + 0xfffe)

enum { PROXY_SOURCES_BITS = 30, PROXY_HIGH_PORT = 32768 };

/* Whether a connection that has arrived at eth0 from this address is the proxy's. */
static inline bool proxy_path_is_caller(uint32_t address)
{
    return !private_contains(address) || address == PROXY_HIGH_PORT_CALLER;
}

/* The address that a program sees at its web port, if host ports listen at `bind`. 0: that is an
 * IPv6 address, which the router cannot show. */
uint32_t proxy_path_web_caller(const char *bind);

/* In the VM: sends the replies to the proxy through `device`, whatever the default route is.
 * `netlink` is a NETLINK_ROUTE socket. False: errno. */
bool proxy_path_route_replies(int netlink, uint32_t device, uint32_t own, const char *bind,
                              uint16_t web_port);

#endif
