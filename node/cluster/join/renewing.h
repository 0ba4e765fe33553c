/*
 * renewing - the thread that keeps this node's credential in force.
 *
 * When a third of its life is left the node signs another one for itself if it admits, or asks the
 * members that do, one after the other and again and again until one gives it. It is written down,
 * then shown: by gossip, and on new connections. Shell.
 */
#ifndef FLY_NODE_CLUSTER_JOIN_RENEWING_H
#define FLY_NODE_CLUSTER_JOIN_RENEWING_H

#include "gossip/udp.h"
#include "node/statedir/identity.h"

struct renewing;

/* Both are borrowed until destroy; renewal_credential reads what this changes in the identity. */
struct renewing *renewing_create(struct identity *identity, struct gossip_thread *gossip);
/* Waits for a question that is under way, a few seconds at most. NULL is fine. */
void renewing_destroy(struct renewing *r);

#endif
