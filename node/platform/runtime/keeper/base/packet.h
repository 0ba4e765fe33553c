/*
 * packet - one packet of a unix socket, perhaps with a descriptor for the process that takes it.
 * Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_BASE_PACKET_H
#define FLY_NODE_RUNTIME_KEEPER_BASE_PACKET_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "proto/base/bytes.h"

/* `fd` stays the caller's; -1: none. False: errno. */
bool packet_send(int to, struct fly_bytes packet, int fd);
/* Lets the socket send packets of up to `size` bytes, as far as the system allows. */
void packet_allow(int socket, int size);
/* Its size; 0: the other side has ended; -1: errno. *fd is the caller's to close, or -1. */
ssize_t packet_receive(int from, void *out, size_t max, int *fd);

#endif
