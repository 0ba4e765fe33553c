/*
 * machine_vms - the VMs of a few machines, from the owners of their slices. An edge's catalog knows
 * no VM, so an answer that names the users of a machine asks for them first.
 */
#ifndef FLY_NODE_SERVER_MACHINE_VMS_H
#define FLY_NODE_SERVER_MACHINE_VMS_H

#include "node/server/handler.h"

enum { MACHINE_VMS_MACHINES = 8, MACHINE_VMS_MAX = 8 };

struct machine_vms {
    size_t count;
    bool incomplete; /* the machine has more VMs, or its owner did not answer */
    struct vm vms[MACHINE_VMS_MAX];
};

/* Gets one entry for each machine, and must answer `call`, unless that is NULL because it has
 * already ended. */
typedef void machine_vms_done(struct front *f, struct rpc_call *call,
                              const struct machine_vms *machines, void *user);
/* Holds the call, and runs `done` once, possibly before it returns. `count` is at most
 * MACHINE_VMS_MACHINES. */
void machine_vms_fetch(struct front *f, struct rpc_call *call, const char *const *machines,
                       size_t count, machine_vms_done *done, void *user);

#endif
