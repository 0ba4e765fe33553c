/*
 * streaming - what flyvolume does to a primary that has a relay
 * (node/platform/runtime/standby/stream/relay.h).
 *
 * A stream begins with a round. That round's dirty bitmap always covers the blocks in which the
 * standby may differ, so an ordinary round can follow the stream.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_TOOL_STREAMING_H
#define FLY_NODE_RUNTIME_STANDBY_TOOL_STREAMING_H

#include "node/platform/runtime/psk/channel.h"
#include "node/platform/runtime/standby/tool/group.h"

/* STREAM. Returns when the stream is live. */
void streaming_join(const struct group *g, const Fly__V1__StandbyOrder *order,
                    const uint8_t key[static PSK_KEY_SIZE]);
/* Removes from the bitmap what both hosts have synced. The caller has the directory's lock. */
void streaming_checkpoint(const struct group *g);

/* The next two run in a volume's directory, while the caller has the lock on its file `standby`.
 * They do nothing to a volume without a relay. */

/* Extends the image. */
void streaming_grow(uint64_t size);
/* Returns when the volume has no stream, so that the standby does not get half of a restore. */
void streaming_detach(void);

#endif
