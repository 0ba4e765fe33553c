#include "client/command/doctor/doctor_store.h"

#include "fly/v1/council.rpc.h"

enum { LOOK_MS = 4000 };

static void report_superseded(struct doctor *d, const char *node)
{
    doctor_put(d, FINDING_STORE_SUPERSEDED, node,
               doctor_text(d,
                           "%.63s has set aside data of a store that a rescue replaced; launches "
                           "and other changes that only this data has are not in effect",
                           node),
               "in that node's state directory, compare slices/*.superseded-*/vms with `flyrpc "
               "list`; if there is no such file, ask your users whether VMs are missing. Then "
               "delete those directories, and each one in etcd/ with a file `superseded`");
}

void doctor_check_store(struct doctor *d)
{
    Fly__V1__ReplicasRequest request = FLY__V1__REPLICAS_REQUEST__INIT;
    struct rpc_reply reply = {0};

    if (session_call(&d->command->session, &rpc_council_replicas, &request.base, LOOK_MS, &reply,
                     NULL) == FLY_OK) {
        const Fly__V1__ReplicasReply *store = (const Fly__V1__ReplicasReply *)reply.message;
        if (store->obstacle[0] != '\0') {
            doctor_put(d, FINDING_SLICES_UNREPLICATED, NULL, store->obstacle, store->obstacle_hint);
        }
        for (size_t i = 0; i < store->n_superseded; i++) {
            report_superseded(d, store->superseded[i]);
        }
        if (store->handover_advised) {
            doctor_put(d, FINDING_HANDOVER_OFF, NULL,
                       "while one of three peers is shut down, its machines take no launches, and "
                       "text keys may not work",
                       "flyrpc cluster store handover");
        }
    }
    rpc_reply_fini(&reply);
}
