/*
 * port_guard - the file that closes the host ports of apps with a password to all but the proxy.
 * Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_PORT_GUARD_H
#define FLY_NODE_RUNTIME_KEEPER_NET_PORT_GUARD_H

#include <stdbool.h>

/* In the directory that holds the VMs' directories. Its first line has the user ID of this host's
 * proxy, and then the addresses of other proxies that need host ports, each after a comma. Each
 * other line is the OWNER/NAME of a guarded app, or PORT_GUARD_ALL. */
#define PORT_GUARD_FILE "guarded"
#define PORT_GUARD_ALL "*"

/* Whether the file at `path` lets the peer of `fd` reach a VM of `app`, which may be "". It admits
 * nobody if it exists and cannot be read. */
bool port_guard_admits(const char *path, const char *app, int fd);

#endif
