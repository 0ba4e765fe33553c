/*
 * storage - uploads and volumes.
 */
#ifndef FLY_NODE_STORAGE_STORAGE_H
#define FLY_NODE_STORAGE_STORAGE_H

#include "node/platform/platform_base/front_round.h"

/* What became of a part. */
void front_uploaded(struct front *f, uint64_t ticket, const struct agent_told *told);

/* All volumes of `owner` that the caller may see. If it is refused here, `user` is freed. */
void front_volumes_of(struct front *f, struct rpc_call *call, const char *owner, round_done *done,
                      void *user);
/* Refuses the call with the error of volumes_place. */
void front_volumes_refuse(struct rpc_call *call, const struct fly_error *why);

/* Serves VolumeTransfers.Export and Import. */
front_handler front_transfer;

#endif
