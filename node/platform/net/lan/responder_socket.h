/*
 * responder_socket - the multicast DNS group on one interface. The socket shares its port with
 * avahi, and is bound to the group's address so that it takes none of avahi's unicast packets.
 * Shell.
 */
#ifndef FLY_NODE_NET_LAN_RESPONDER_SOCKET_H
#define FLY_NODE_NET_LAN_RESPONDER_SOCKET_H

#include "node/platform/net/lan/interface.h"
#include "node/platform/net/lan/mdns.h"

/* A non-blocking socket, or -1 with errno. */
int responder_socket_open(const struct interface *i);
/* The packet's size; 0: it is empty or too large; -1: none is waiting. */
int responder_socket_receive(int fd, const struct interface *i, struct mdns_peer *from,
                             uint8_t out[static MDNS_RECEIVE_MAX]);
void responder_socket_send(int fd, const struct interface *i, const struct mdns_peer *to,
                           struct fly_bytes packet);

#endif
