/*
 * source - the address from which a program sees an outside caller connect. It is never a loopback
 * address, because many servers trust those. See decision 0031. Shell.
 */
#ifndef FLY_KEEPER_SOURCE_H
#define FLY_KEEPER_SOURCE_H

#include <netinet/in.h>
#include <stdbool.h>
#include <sys/socket.h>

/* For callers whose own address cannot be shown. Private, and outside the VM's own subnet. */
#define SOURCE_GATEWAY_V4 "10.0.3.2"
#define SOURCE_GATEWAY_V6 "fd66:6c79::2"

union ip_address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

/* Turns an IPv4-mapped address into an IPv4 address. */
void source_unmap(union ip_address *address);
/* The peer of the socket `caller`. AF_UNSPEC: there is none, or it would look local in a VM. */
union ip_address source_of(int caller);
/* Binds `fd` to `source`, or to the gateway address if `source` has another family. False: errno.
 */
bool source_bind(int fd, int family, const union ip_address *source);
/* Keeps all packets from the loopback address in the network namespace of the NETLINK_ROUTE socket,
 * so that replies reach the sockets of source_bind(). False: errno. */
bool source_route_replies(int netlink, int family);

#endif
