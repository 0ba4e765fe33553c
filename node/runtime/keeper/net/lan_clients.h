/*
 * lan_clients - the definition of the LAN, and the file that limits the host ports of VMs to it.
 * Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_LAN_CLIENTS_H
#define FLY_NODE_RUNTIME_KEEPER_NET_LAN_CLIENTS_H

#include "node/runtime/keeper/net/source.h"

/* The loopback, private (RFC 1918, 4193), shared (RFC 6598) and link-local ranges. The node setting
 * lan-networks adds to them. */
#define LAN_RANGES                                                                                 \
    "127.0.0.0/8,10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,100.64.0.0/10,169.254.0.0/16,::1/128,"    \
    "fc00::/7,fe80::/10"

/* In the directory that holds the VMs' directories. While it exists, host ports accept only the
 * LAN. Its first line has further networks, and each other line is the OWNER/NAME of an exempt app.
 */
#define LAN_LIMIT_FILE "lan-only"

/* `networks` is a list of ADDR[/BITS] with commas. Invalid entries match nothing. */
bool lan_networks_contain(const char *networks, const union ip_address *address);
/* Whether the peer of a connected socket is this machine, in LAN_RANGES, or in `networks`. */
bool lan_has_client(int fd, const char *networks);
/* Whether the limit file at `path` lets this client reach a VM of `app`, which may be "". It admits
 * only the LAN if it cannot be read. */
bool lan_limit_admits(const char *path, const char *app, int fd);

#endif
