/* floating_client - the node's side of floating_service.h. Shell; the loop's thread. */
#ifndef FLY_NODE_NET_LAN_FLOATING_CLIENT_H
#define FLY_NODE_NET_LAN_FLOATING_CLIENT_H

#include "node/platform/net/lan/mdns_packet.h"
#include "proto/base/status.h"

struct floating_client;

/* INVALID_ARGUMENT: the host with the address `own` cannot have `floating`. If the host has
 * `moved`, the setting may only be outdated, and floating_client_problem reports that instead. */
enum fly_status floating_client_create(struct floating_client **out, const struct mdns_address *own,
                                       const char *floating, bool moved, struct fly_error *error);
void floating_client_destroy(struct floating_client *c);

void floating_client_tick(struct floating_client *c, bool eligible, int64_t now_ms);
int64_t floating_client_deadline(const struct floating_client *c);
/* Why this host cannot take the address; "": it can. */
const char *floating_client_problem(const struct floating_client *c);

#endif
