/* sharing - restarts the keeper's program when the network that it has joined ends. */
#ifndef FLY_NODE_RUNTIME_KEEPER_SHARING_H
#define FLY_NODE_RUNTIME_KEEPER_SHARING_H

#include "node/platform/runtime/keeper/keeper.h"

/* Prepares k->run.shared, once the rest of k->run is set. */
void sharing_init(struct keeper *k);

#endif
