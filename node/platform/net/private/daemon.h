/*
 * daemon - the carrier: the process that carries the packets of routed replicas between hosts, and
 * outlives its node (decision 0098). It has one thread, and decides nothing: its node names the
 * hosts, their keys and their addresses (control.h). Shell.
 *
 * Without a node, the carrier exits when its last connection ends, or after CARRIER_ALONE_MS.
 */
#ifndef FLY_NODE_NET_PRIVATE_DAEMON_H
#define FLY_NODE_NET_PRIVATE_DAEMON_H

/* Starts in the state directory. Standard input is the socket to the node. Returns the exit code.
 */
int carrier_daemon_main(void);

#endif
