/*
 * receiver - the process that applies a stream to a standby's images. It outlives node and agent.
 *
 * It stores each of the first two batches as a round before it changes an image, and then writes in
 * place. It works without the directory's lock, so every order ends the receiver first.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_TOOL_RECEIVER_H
#define FLY_NODE_RUNTIME_STANDBY_TOOL_RECEIVER_H

#include "node/platform/runtime/psk/channel.h"
#include "node/platform/runtime/standby/tool/group.h"

/* Starts the process. The round continues the copy, and names the stream. */
void receiver_start(const struct group *g, const Fly__V1__StandbyRound *round,
                    const uint8_t key[static PSK_KEY_SIZE]);
/* Ends the process if there is one, syncs what it wrote, and reads the state again. */
void receiver_end(struct group *g);
/* The process itself, in the group's directory. */
_Noreturn void receiver_run(void);

#endif
