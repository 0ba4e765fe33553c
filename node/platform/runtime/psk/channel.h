/*
 * channel - an encrypted connection between two processes that outlive their nodes. The nodes agree
 * on its key. Shell; never waits.
 *
 *   dialler                           the other node's RPC port
 *   a marker                   ─▶     the node hands the socket over
 *                              ◀─     PSK_CHANNEL_ANSWER, perhaps after the RPC server's preface
 *   TLS 1.3 with a pre-shared key, whose identity is the dialler's slice in decimal
 */
#ifndef FLY_NODE_RUNTIME_PSK_CHANNEL_H
#define FLY_NODE_RUNTIME_PSK_CHANNEL_H

#include <netinet/in.h>

#include "proto/base/bytes.h"

#define PSK_CHANNEL_ANSWER "carrier ready\n"

enum { PSK_KEY_SIZE = 32 };

struct psk_channel;

/* Copies the key with which the host of `slice` may connect. False: it has none. */
typedef bool psk_find_key(void *user, uint32_t slice, uint8_t key[static PSK_KEY_SIZE]);
/* May send on the channel. False: the bytes are invalid. */
typedef bool psk_deliver(void *user, struct fly_bytes bytes);

/* Loads what OpenSSL needs from files. Only a process that changes its root must call this. */
void psk_channel_prepare(void);
/* Returns a socket that is connecting; -1: errno. An IPv4 address is mapped. */
int psk_channel_open_socket(const struct in6_addr *address, uint16_t port);
/* The socket is borrowed, and may still be connecting. */
struct psk_channel *psk_channel_dial(int fd, const char *marker, uint32_t own_slice,
                                     const uint8_t key[static PSK_KEY_SIZE]);
struct psk_channel *psk_channel_accept(int fd, psk_find_key *find_key, void *user);
void psk_channel_destroy(struct psk_channel *c);

/* The next three return 0, or the errno that has ended the connection. */
int psk_channel_handshake(struct psk_channel *c);
/* Only when it is open. Takes what the socket has now, up to a limit. */
int psk_channel_receive(struct psk_channel *c, psk_deliver *deliver, void *user);
/* Only when it is open. Removes the bytes that it takes from the start of `waiting`. */
int psk_channel_send(struct psk_channel *c, struct fly_bytes *waiting);

/* Both ends have proved that they have the key. */
bool psk_channel_is_open(const struct psk_channel *c);
bool psk_channel_waits_to_write(const struct psk_channel *c);

#endif
