/*
 * handover - passes a relay's connection from the node's RPC port to the receiver that awaits it.
 * Shell.
 *
 * A node without root cannot enter the group's directory, so the receiver has an abstract socket.
 * Any user can see its name and connect, so the name is the hash of a token that the caller must
 * know. Only the key authenticates the connection.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_STREAM_HANDOVER_H
#define FLY_NODE_RUNTIME_STANDBY_STREAM_HANDOVER_H

#include "node/platform/runtime/psk/channel.h"

/* The token follows in 16 hexadecimal digits, and then a newline. */
#define STREAM_MARKER_PREFIX "flylight standby 1 "

uint64_t stream_handover_token(const uint8_t key[static PSK_KEY_SIZE]);
/* Returns a listening socket; -1: errno. */
int stream_handover_listen(uint64_t token);
/* Returns the relay's connection; -1: none came in time. */
int stream_handover_take(int listener, uint64_t token, int patience_ms);
/* For rpc_server_config.on_divert_prefix. Closes `fd`, and never waits. */
void stream_handover_give(void *user, int fd, const char *rest);

#endif
