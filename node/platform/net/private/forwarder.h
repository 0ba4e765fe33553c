/*
 * forwarder - moves packets between the router's device and the connections to other hosts. Like a
 * wire, it drops what it cannot deliver. Shell.
 */
#ifndef FLY_NODE_NET_PRIVATE_FORWARDER_H
#define FLY_NODE_NET_PRIVATE_FORWARDER_H

#include "node/platform/net/private/control.h"
#include "node/platform/runtime/keeper/base/loop.h"

struct forwarder;

/* `changed` says that the report is another. It must not call back. */
struct forwarder *forwarder_create(struct loop *loop, void (*changed)(void *user), void *user);
void forwarder_destroy(struct forwarder *f);

/* Takes `fd` over; -1: the order came without one. */
void forwarder_obey(struct forwarder *f, const struct carrier_order *order, int fd);
/* Sets `count` and `hosts`. */
void forwarder_report(const struct forwarder *f, struct carrier_report *out);
/* Borrowed; -1: none. */
int forwarder_device(const struct forwarder *f);

#endif
