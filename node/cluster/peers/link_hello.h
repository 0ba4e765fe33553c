/*
 * link_hello - how a connection to another node begins: each side proves who it is (hello.h). Both
 * are called on pollers' threads, as a channel's hello_make and hello_check; `user` points to a
 * struct link_hello, or to what begins with one.
 */
#ifndef FLY_NODE_CLUSTER_PEERS_LINK_HELLO_H
#define FLY_NODE_CLUSTER_PEERS_LINK_HELLO_H

#include "node/statedir/identity.h"
#include "proto/rpc/channel.h"
#include "proto/wire/frame.h"

struct link_hello {
    const struct identity *self; /* borrowed */
    struct node_id id;           /* whom it must reach */
};

size_t link_hello_make(void *user, const uint8_t client_nonce[static FRAME_NONCE_SIZE],
                       const uint8_t server_nonce[static FRAME_NONCE_SIZE], uint8_t *out,
                       size_t max);
enum fly_status link_hello_check(void *user, const uint8_t client_nonce[static FRAME_NONCE_SIZE],
                                 const uint8_t server_nonce[static FRAME_NONCE_SIZE],
                                 struct fly_bytes bytes, struct fly_error *error);

/* The release that the other side has stated; 0: none. */
uint32_t link_hello_software(const struct rpc_channel *channel);

enum { LINK_SERVER_NAME_SIZE = 80 };
/* The name that the node's TLS certificate must have. */
void link_server_name(const struct credential *node, char out[static LINK_SERVER_NAME_SIZE]);

#endif
