/*
 * sockets - the definition of the LAN, and small questions about sockets. A node's connections and
 * a keeper's relays must agree on these. Shell.
 */
#ifndef FLY_PROTO_BASE_SOCKETS_H
#define FLY_PROTO_BASE_SOCKETS_H

#include <netinet/in.h>
#include <stdbool.h>
#include <sys/socket.h>

/* The loopback, private (RFC 1918, 4193), shared (RFC 6598) and link-local ranges. The node setting
 * lan-networks adds to them. */
#define LAN_RANGES                                                                                 \
    "127.0.0.0/8,10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,100.64.0.0/10,169.254.0.0/16,::1/128,"    \
    "fc00::/7,fe80::/10"

union ip_address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

/* Turns an IPv4-mapped address into an IPv4 address. */
void ip_address_unmap(union ip_address *address);
/* `networks` is a list of ADDR[/BITS] with commas. Invalid entries match nothing. */
bool lan_networks_contain(const char *networks, const union ip_address *address);
/* Whether the other side of a connection, which has said all, still listens. */
bool socket_peer_listens(int fd);

#endif
