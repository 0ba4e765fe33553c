/* volume_attached - the volumes of one VM, for the commands that show a VM. */
#include <stdio.h>
#include <string.h>

#include "client/cli/print.h"
#include "fly/v1/edge.rpc.h"

enum { LOOK_MS = 1000 };

static bool is_attached(const Fly__V1__HostVolume *v, const char *vm)
{
    bool attached = strcmp(v->vm, vm) == 0;

    for (size_t i = 0; i < v->n_vms; i++) {
        attached = attached || strcmp(v->vms[i], vm) == 0;
    }
    return attached;
}

void command_put_volumes(struct command *command, const Fly__V1__Vm *vm)
{
    Fly__V1__VolumesRequest request = FLY__V1__VOLUMES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    char line[160];

    if (vm->workload.len > 0 && session_call(&command->session, &rpc_edge_volumes, &request.base,
                                             LOOK_MS, &reply, NULL) == FLY_OK) {
        const Fly__V1__VolumesReply *told = (const Fly__V1__VolumesReply *)reply.message;
        for (size_t i = 0; i < told->n_volumes; i++) {
            if (is_attached(told->volumes[i], vm->id)) {
                (void)snprintf(line, sizeof line, "%.63s, so the VM stays on its machine",
                               told->volumes[i]->name);
                command_put_line("volume", line);
            }
        }
    }
    rpc_reply_fini(&reply);
}
