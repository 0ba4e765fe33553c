#include "client/command/doctor/doctor_store.h"

#include "fly/v1/council.rpc.h"

enum { LOOK_MS = 4000 };

static void report_superseded(struct doctor *d, const char *node)
{
    doctor_put(
        d, FINDING_STORE_SUPERSEDED, node,
        doctor_text(d,
                    "%.63s has set aside data of a store that another one replaced; launches "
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
        if (store->n_interdependent == 2) {
            doctor_put(d, FINDING_PEERS_INTERDEPENDENT, NULL,
                       doctor_text(d,
                                   "%.63s and %.63s need each other for text keys, invites or "
                                   "other contents of a removed peer's slice, which only etcd can "
                                   "store: its quorum needs both",
                                   store->interdependent[0], store->interdependent[1]),
                       "add a third peer: flyrpc machines add");
        }
    }
    rpc_reply_fini(&reply);
}
