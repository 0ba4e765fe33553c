/*
 * lan_clients - the file that limits the host ports of VMs to the LAN. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_LAN_CLIENTS_H
#define FLY_NODE_RUNTIME_KEEPER_NET_LAN_CLIENTS_H

#include "node/platform/runtime/keeper/net/source.h"

/* In the directory that holds the VMs' directories. While it exists, host ports accept only the
 * LAN. Its first line has further networks, and each other line is the OWNER/NAME of an exempt app.
 */
#define LAN_LIMIT_FILE "lan-only"

/* Whether the peer of a connected socket is this machine, in LAN_RANGES, or in `networks`. */
bool lan_has_client(int fd, const char *networks);
/* Whether the limit file at `path` lets this client reach a VM of `app`, which may be "". It admits
 * only the LAN if it cannot be read. */
bool lan_limit_admits(const char *path, const char *app, int fd);

#endif
