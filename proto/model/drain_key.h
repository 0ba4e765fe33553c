/*
 * drain_key - the idempotency key with which a drain launches the replacement of an allocation.
 *
 * The key is the only link between the two VMs. Released clients use it too, so it cannot change.
 */
#ifndef FLY_PROTO_MODEL_DRAIN_KEY_H
#define FLY_PROTO_MODEL_DRAIN_KEY_H

#include "proto/model/key.h"

struct fly_key drain_key(uint64_t replaced_vm);

#endif
