/*
 * links - a VM's private network: whatever connects to `db:5432` in the VM reaches port 5432 of the
 * app, process or VM named db, on whichever host that runs. UDP works in the same way.
 *
 * Inside, each name has a loopback address (link_names.h), which the VM's name server tells
 * (dns.h). Two sockets take all that is sent to these addresses (steer.h), and the node finds the
 * way from there (link_ask.h). inbound.h is the other end. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_LINKS_H
#define FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_LINKS_H

#include "node/platform/runtime/keeper/net/relay.h"
#include "node/platform/runtime/keeper/private_net/dns.h"
#include "node/platform/runtime/keeper/private_net/handshake.h"
#include "node/platform/runtime/keeper/private_net/inbound.h"
#include "node/platform/runtime/keeper/private_net/link_ask.h"
#include "node/platform/runtime/keeper/private_net/udp_out.h"

struct links {
    const struct vm *vm;
    const struct inside *inside;
    struct output *output;
    const struct life *life;
    struct relay *incoming; /* the relay of the VM's host port */

    struct link_asker asker;
    struct relay relay; /* of the VM's own connections */
    struct handshakes handshakes;
    struct udp_out udp;
    struct dns dns;
    struct inbound inbound;
    struct loop_watch datagrams;
    int raw;     /* -1 while the VM has no network, like the next */
    int steered; /* from steer_begin() */
    struct dial identify;
    struct loop_timer identify_again;
    bool identified;
};

/* The members before `asker` are set, and the others are zero. `files`: how many descriptors the
 * relay may have. */
void links_init(struct links *links, struct loop *loop, uint32_t files);
/* The VM has a network, and its program has not begun. */
void private_links_open(struct links *links);
/* The VM has ended. What it had written to its connections still arrives. */
void links_shut(struct links *links);

#endif
