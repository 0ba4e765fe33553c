/*
 * dns - a VM's name server. It answers from the private network's names, then from the host's
 * /etc/hosts, and forwards the other queries to the host's name servers. A container's own
 * name servers replace both. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_DNS_H
#define FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_DNS_H

#include "node/platform/runtime/keeper/net/datagram.h"
#include "node/platform/runtime/keeper/private_net/link_ask.h"

struct dns {
    struct link_asker *asker;
    const struct inside *inside;
    const int *raw; /* for steer_reply() */

    struct fly_list clients;
    int count;
};

/* The members before `clients` are set. */
void dns_init(struct dns *dns);
void dns_take_datagram(struct dns *dns, const struct datagram *query);
/* Returns a stream socket that speaks DNS over TCP; -1: there are too many clients. */
int dns_connect(struct dns *dns);
/* Drops all queries and connections. */
void dns_close(struct dns *dns);

#endif
