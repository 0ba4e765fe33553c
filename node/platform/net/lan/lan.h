/*
 * lan - how devices on the LAN find this edge: by NAME.local (responder.h), and at the floating
 * address (floating_client.h). Shell; the loop's thread.
 */
#ifndef FLY_NODE_NET_LAN_LAN_H
#define FLY_NODE_NET_LAN_LAN_H

#include "node/cluster/peers/directory.h"
#include "node/config/config.h"
#include "node/platform/net/lan/mdns.h"

struct lan;

struct lan_config {
    const struct directory *directory; /* borrowed */
    const char *address;               /* this node's address on an interface */
    bool mdns;
    const char *floating; /* an IPv4 address; "": none */
    bool moved;           /* the node has followed its interface, perhaps into another subnet */
};

/* *out is NULL if there is nothing to do; every function below accepts NULL. INVALID_ARGUMENT: this
 * host cannot have the floating address. */
enum fly_status lan_create(struct lan **out, const struct lan_config *config,
                           struct fly_error *error);
void lan_destroy(struct lan *lan);

/* Replaces the names to publish, which are sorted by strcmp and distinct. They are copied. */
void lan_publish(struct lan *lan, const struct mdns_name *names, uint32_t count);
/* `port`: where the proxy serves HTTP on this node's address now; 0: nowhere. Without a port, the
 * edge answers no name and does not hold the floating address. */
void lan_tick(struct lan *lan, uint16_t port, int64_t now_ms);
int64_t lan_deadline(const struct lan *lan);
/* The members have changed. */
void lan_members(struct lan *lan);

enum mdns_state lan_name(const struct lan *lan, const char *name);
/* Why this edge cannot take the floating address; "": it can, or has none. */
const char *lan_problem(const struct lan *lan);

#endif
