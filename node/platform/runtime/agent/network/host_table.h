/*
 * host_table - our nftables table on the host, which has the name of the uplink. Shell.
 *
 * Forwarding is on only for packets from the uplink. The table copies the replies to the router
 * before the kernel routes them, so no other device needs forwarding. The host therefore cannot
 * route for other machines because of us, even without the table, and the table need not drop what
 * the user, Docker or a VPN forwards. A copy bypasses the kernel's NAT, so the table itself undoes
 * another table's destination NAT, such as that of a port that Docker publishes.
 *
 * The router sends its packets from 0.0.0.0, which the kernel refuses, and the table restores their
 * source. So nothing leaves without NAT while a firewall reload has removed the table.
 *
 * The kernel does not translate a TCP segment outside its connection's window, so the host would
 * answer it with a reset. The table drops such a segment unless the host has a socket for it.
 *
 * The rules name devices by text only, so a saved copy of the host's rule set also loads at boot.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_NETWORK_HOST_TABLE_H
#define FLY_NODE_RUNTIME_AGENT_NETWORK_HOST_TABLE_H

#include "node/platform/runtime/agent/network/uplink.h"

enum { HOST_TABLE_TEXT_SIZE = 2048 };

/* An argument for nft(8), which replaces the table at once. */
void host_table_text(const struct uplink *u, char out[static HOST_TABLE_TEXT_SIZE]);
void host_table_remove(const struct uplink *u);
/* Reads all events from a socket of the group NFNLGRP_NFTABLES. `intact` is what was known about
 * the table before them, and the result is what is known now. */
bool host_table_read_events(const struct uplink *u, int fd, bool intact);

#endif
