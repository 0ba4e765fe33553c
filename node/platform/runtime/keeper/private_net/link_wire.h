/*
 * link_wire - what keepers and their node say to each other about the private network.
 *
 * A keeper sends one packet to LINKS_SOCKET and gets one back. Every request has "vm", the keeper's
 * own id. "process" is optional. "linked" says that the VM has a link to the name, and is true if
 * it is absent. "service" names the Compose service that the VM is, or is a one-off run of.
 *
 *   {"name":"db","port":5432}             {"ok":true,"vm":ID} with a socket that leads there
 *   {"do":"udp","host":"db","port":53}    the same, but the request carries a datagram stream
 *   {"do":"resolve","host":"worker"}      {"ok":true} if the VM may use the name. "addresses" lists
 *                                         those at which a routed replica reaches it, as numbers
 *   {"do":"reverse","host":"172.23.40.7"} {"ok":true,"name":"shop-web-1.shop_default"}
 *   {"do":"identify"}                     {"ok":true,"identity":{…}}, as in neighbors.h
 *
 * The node, or a keeper whose node is down, then sends a line to the target keeper's ctl socket:
 *
 *   {"do":"link","port":5432,"stranger":false,"published":true,"client":"192.0.2.7"}
 *   {"do":"link_udp", the same members}
 *
 * If the line carries a socket, the keeper serves it and answers {"ok":true}. Otherwise the answer
 * carries a socket. Every request may fail with {"error":"…"}, or with {"again":"…"} if a retry may
 * succeed. "starting" says whether the program is starting: callers then wait longer.
 * A line with a socket may add "reuse":true. If the answer repeats that, the keeper
 * takes further requests on the same connection.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_LINK_WIRE_H
#define FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_LINK_WIRE_H

/* Relative to a keeper's directory. The agent listens there for the node. */
#define LINKS_SOCKET "../../links"

/* Ends the text of an "again" with "starting". */
#define LINK_STARTING "the program is still starting"

enum { LINKS_PACKET_MAX = 4096, LINK_ADDRESSES_MAX = 16 };

#endif
