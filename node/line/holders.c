#include "node/line/holders.h"

#include <stdlib.h>

#include "node/line/acting.h"
#include "node/server/machine_vms.h"
#include "proto/base/check.h"

enum { HOLDERS_MAX = LINE_MACHINES_SHOWN * MACHINE_VMS_MAX };

_Static_assert((int)LINE_MACHINES_SHOWN <= (int)MACHINE_VMS_MACHINES, "one search covers them");

static size_t count_shown(const Fly__V1__WaitReply *reply)
{
    return reply->n_machines < LINE_MACHINES_SHOWN ? reply->n_machines : LINE_MACHINES_SHOWN;
}

static void on_listed(struct front *f, struct rpc_call *call, const struct machine_vms *machines,
                      void *user)
{
    struct vm_message *messages = calloc(HOLDERS_MAX, sizeof *messages);
    Fly__V1__Vm *pointers[HOLDERS_MAX];
    Fly__V1__WaitReply reply = *(Fly__V1__WaitReply *)user;

    FLY_CHECK(messages != NULL);
    reply.holders = pointers;
    reply.n_holders = 0;
    reply.holders_incomplete = false;
    for (size_t m = 0; call != NULL && m < count_shown(&reply); m++) {
        reply.holders_incomplete = reply.holders_incomplete || machines[m].incomplete;
        for (size_t i = 0; i < machines[m].count; i++, reply.n_holders++) {
            front_vm_fill(f, &messages[reply.n_holders], &machines[m].vms[i]);
            pointers[reply.n_holders] = &messages[reply.n_holders].pb;
        }
    }
    if (call != NULL) {
        rpc_call_reply(call, &reply.base);
    }
    free(messages);
    fly__v1__wait_reply__free_unpacked(user, NULL);
}

void holders_reply(struct front *f, struct rpc_call *call, Fly__V1__WaitReply *reply)
{
    machine_vms_fetch(f, call, (const char *const *)reply->machines, count_shown(reply), on_listed,
                      reply);
}
