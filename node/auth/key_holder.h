/*
 * key_holder - forwards calls that need issuer.key or an admission key to a node that has the key.
 *
 * The edge repeats the user's call, with the user's token in the metadata. A node receives the call
 * only after it has proved that it holds the key (decision 0036).
 */
#ifndef FLY_NODE_AUTH_KEY_HOLDER_H
#define FLY_NODE_AUTH_KEY_HOLDER_H

#include "node/server/method.h"

#define KEY_HOLDER_TOKEN "user-token" /* the metadata key */

/* Sets front.issuer_proof from front.issuer. */
void key_holder_prove(struct front *f);
/* Whether HostReply.issuer_proof shows that the node holds issuer.key. */
bool key_holder_proof_valid(const struct front *f, const struct node_id *node,
                            ProtobufCBinaryData proof);
/* For ROUTE_ISSUER and ROUTE_ADMITTER. Answers the call, now or later. */
void key_holder_forward(struct front *f, struct rpc_call *call);
void key_holder_turn(struct front *f, int64_t now_ms);
int64_t key_holder_deadline(const struct front *f);
void key_holder_destroy(struct front *f);

#endif
