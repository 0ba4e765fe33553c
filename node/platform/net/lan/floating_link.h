/*
 * floating_link - the floating address on a network interface: ARP packets and the kernel's list of
 * addresses. It needs CAP_NET_RAW and CAP_NET_ADMIN. Shell.
 */
#ifndef FLY_NODE_NET_LAN_FLOATING_LINK_H
#define FLY_NODE_NET_LAN_FLOATING_LINK_H

#include "node/platform/net/lan/floating.h"
#include "node/platform/net/lan/interface.h"
#include "proto/base/status.h"

/* Finds the interface that has `own`, and checks that it may also have `floating`: an address of
 * its subnet that this host does not use otherwise. It needs no privilege. */
enum fly_status floating_link_check(const struct mdns_address *own,
                                    const struct mdns_address *floating, struct interface *out,
                                    struct fly_error *error);
/* A non-blocking socket for ARP, or -1 with errno. */
int floating_link_open(const struct interface *i);
/* Passes the waiting ARP packets of other hosts to `f`. */
void floating_link_receive(int fd, const struct interface *i, struct floating *f);
/* 0, or an errno. */
int floating_link_apply(int fd, const struct interface *i, const struct floating *f,
                        const struct floating_step *step);

#endif
