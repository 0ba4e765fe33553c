/*
 * unlisted - the former members that gossip does not list, but that this node can call over TCP.
 *
 * After all nodes have restarted, no node lists a host whose firewall drops UDP. The key contacts
 * have the credential and the RPC port of such a node, and the stored peers have its address.
 */
#ifndef FLY_NODE_LOOP_CLUSTER_UNLISTED_H
#define FLY_NODE_LOOP_CLUSTER_UNLISTED_H

#include "gossip/gossip.h"

struct node;

enum { UNLISTED_MAX = 8 }; /* the first that answers names all other members */

struct unlisted {
    struct gossip_member members[UNLISTED_MAX]; /* all GOSSIP_DEAD */
    size_t count;
};

void unlisted_collect(const struct node *n, struct unlisted *out);
const struct gossip_member *unlisted_find(const struct unlisted *all, const struct node_id *id);

#endif
