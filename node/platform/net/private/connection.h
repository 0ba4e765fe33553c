/*
 * connection - a carrier's connection to another host, with the frames of
 * node/platform/net/private/packet.h in a psk_channel. Shell; never waits.
 */
#ifndef FLY_NODE_NET_PRIVATE_CONNECTION_H
#define FLY_NODE_NET_PRIVATE_CONNECTION_H

#include "node/platform/net/private/control.h"
#include "node/platform/net/private/queue.h"
#include "node/platform/runtime/psk/channel.h"

struct connection;

typedef void connection_deliver(void *user, struct fly_bytes frame);

/* The socket is borrowed, and may still be connecting. */
struct connection *connection_dial(int fd, uint32_t own_slice,
                                   const uint8_t key[static CARRIER_KEY_SIZE]);
struct connection *connection_accept(int fd, psk_find_key *find_key, void *user);
void connection_destroy(struct connection *c);

/* The next three return 0, or the errno that has ended the connection. */
int connection_handshake(struct connection *c);
/* Only when it is open. Takes what the socket has now, up to a limit. */
int connection_receive(struct connection *c, connection_deliver *deliver, void *user);
/* Only when it is open. What the socket does not take stays in the queue. */
int connection_send(struct connection *c, struct queue *queue);

/* Both ends have proved that they have the key. */
bool connection_is_open(const struct connection *c);
bool connection_waits_to_write(const struct connection *c);

#endif
