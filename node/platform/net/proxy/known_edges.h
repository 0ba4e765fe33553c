/*
 * known_edges - the nodes whose certificates this host's HAProxy accepts. A certificate outlasts
 * its node's revocation, so the CA's signature is not enough.
 *
 * A node is known from the time that gossip names it until it is revoked, even across this node's
 * restarts, because an edge's HAProxy serves on while its node is down. Shell; the loop's thread.
 */
#ifndef FLY_NODE_NET_PROXY_KNOWN_EDGES_H
#define FLY_NODE_NET_PROXY_KNOWN_EDGES_H

#include <stdio.h>

#include "node/cluster/peers/directory.h"

/* Keys of HAPROXY_REPLICAS_MAP. No request matches them, because their keys have no hyphen. */
#define KNOWN_EDGES_PREFIX "edge-" /* and a certificate's common name; the value is a node id */
#define KNOWN_EDGES_LISTED "edges-listed"

struct known_edge;

/* All zero: empty. */
struct known_edges {
    struct known_edge *list;
    size_t count;
};

struct revocation_source {
    bool (*refuses)(void *user, const struct node_id *id);
    void *user;
};

/* Adds the node of one line that known_edges_write wrote. It ignores any other line. */
void known_edges_read_line(struct known_edges *edges, const char *line);
void known_edges_update(struct known_edges *edges, const struct directory *directory,
                        struct revocation_source revocations);
void known_edges_write(const struct known_edges *edges, FILE *map);
void known_edges_fini(struct known_edges *edges);

#endif
