/*
 * responder - runs mdns.h on the interface that has the node's address. It has its own thread, so
 * that the LAN's multicast traffic never delays the node. Any thread may call these functions.
 * Shell.
 */
#ifndef FLY_NODE_NET_LAN_RESPONDER_H
#define FLY_NODE_NET_LAN_RESPONDER_H

#include "node/platform/net/lan/mdns.h"

struct responder;

struct responder *responder_create(const struct mdns_address *own);
/* Withdraws the records if a sibling exists. Otherwise they stay cached while the node restarts. */
void responder_destroy(struct responder *r);

/* As mdns_set_names and mdns_set_siblings. */
void responder_set_names(struct responder *r, const struct mdns_name *names, uint32_t count);
void responder_set_siblings(struct responder *r, const struct mdns_address *siblings,
                            uint32_t count, int64_t delay_ms);
/* MDNS_ABSENT too while the interface is down or has no multicast. */
enum mdns_state responder_find(struct responder *r, const char *label);

#endif
