/*
 * host_mounts - prepares the paths and devices of the host that the agent has granted to a VM.
 * They are mounted below `bundle/mounts`, and are unmounted with it (fs/root.h). Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_HOST_HOST_MOUNTS_H
#define FLY_NODE_RUNTIME_KEEPER_HOST_HOST_MOUNTS_H

#include "node/platform/runtime/keeper/base/vm.h"
#include "node/platform/runtime/keeper/log/output.h"

/* Call it before each start: it replaces the earlier mounts, since disks and devices come and go.
 * *out is the caller's, and NULL after a failure or if the VM gets nothing of the host:
 *
 *   {"binds": [{"source": "bundle/mounts/host/0", "path": "/media"}],
 *    "devices": [rules for linux.resources.devices]}
 */
enum fly_status host_mounts_open(const struct vm *vm, struct output *log, json_t **out,
                                 struct fly_error *error);

#endif
