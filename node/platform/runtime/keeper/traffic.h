/*
 * traffic - tells the agent whether a new image may have acknowledged a write, so that the agent
 * undoes a failed upgrade only if that loses none (node/platform/runtime/agent/volume/upgrades.sh).
 * Shell.
 *
 * Before the program starts, the keeper leaves the file VOLUME_SERVED beside each volume that has
 * VOLUME_UNSERVED. It removes the file when the program has ended without traffic (gate_note_use).
 * A crash of the keeper or the host therefore counts as traffic, and no request waits for a write.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_TRAFFIC_H
#define FLY_NODE_RUNTIME_KEEPER_TRAFFIC_H

#include "node/platform/runtime/keeper/base/vm.h"
#include "node/platform/runtime/keeper/fs/volume_mounts.h"
#include "node/platform/runtime/keeper/net/inside.h"

/* Initially all zero. */
struct traffic {
    bool marked;    /* this keeper has left files */
    bool inherited; /* an earlier keeper of the VM has left one */
};

void traffic_begin(struct traffic *t, const struct vm *vm, const struct volume_mounts *volumes);
void traffic_end(struct traffic *t, const struct vm *vm, const struct inside *inside);

#endif
