#include "client/command/doctor/doctor_store.h"

#include <stdio.h>

#include "fly/v1/council.rpc.h"
#include "proto/model/store_health.h"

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

static void report_dispute(struct doctor *d, const Fly__V1__StoreHealth *store)
{
    doctor_put(
        d, FINDING_STORE_DISPUTED, NULL,
        doctor_text(d,
                    "two stores have met, and no launch works: one is on %.150s, and one on %.150s",
                    store->own_side, store->other_side),
        "compare `flyrpc list` at an edge of each side; then: flyrpc cluster store rescue "
        "--addr ADDRESS, with the address of a peer on the side to keep");
}

bool doctor_explains_store(struct doctor *d, const Fly__V1__MembersReply *all)
{
    const Fly__V1__StoreHealth *store = all->store;

    if (store == NULL) {
        return false;
    }
    if (store->outdated_nodes[0] != '\0') { /* whatever else is wrong */
        doctor_put(
            d, FINDING_STORE_MEMBER_REFUSED, NULL,
            doctor_text(d, "The etcd on %s is older than the other members, and cannot join them",
                        store->outdated_nodes),
            "put the other members' version of etcd first in that node's PATH; if the node lacks "
            "Flylight's package, the etcd in it may be new enough");
    }
    const size_t before = d->wrong;
    if (store->other_side[0] != '\0') {
        report_dispute(d, store);
    } else if (store->full) {
        doctor_put(
            d, FINDING_STORE_FULL, NULL,
            "etcd is full: it has reached its quota, and refuses all changes",
            "compact etcd, defragment it, and run `etcdctl alarm disarm`; then start it with "
            "--auto-compaction-mode periodic --auto-compaction-retention 5m");
    } else if (store->state == STORE_STATE(UNAVAILABLE) && store->external) {
        doctor_put(d, FINDING_QUORUM_LOST, NULL, "the external etcd does not answer",
                   "repair that etcd; the peers log the cause as etcd.trouble");
    } else if (store->state == STORE_STATE(UNAVAILABLE) && store->full_nodes[0] != '\0') {
        doctor_put(
            d, FINDING_QUORUM_LOST, NULL,
            doctor_text(d, "etcd has no quorum, and the disk is full on %s", store->full_nodes),
            "free space there, and start any unreachable nodes; the store then recovers by itself");
    } else if (store->newer_nodes[0] != '\0') {
        doctor_put(
            d, FINDING_STORE_MEMBER_REFUSED, NULL,
            doctor_text(d, "The etcd on %s is too new for the other members, and is not started",
                        store->newer_nodes),
            "install Flylight's package there, which contains an older etcd, or put the "
            "other members' version of etcd first in that node's PATH");
    }
    return d->wrong != before;
}

void doctor_report_full_disk(struct doctor *d, const char *node)
{
    char fix[DOCTOR_TEXT_SIZE];

    (void)snprintf(fix, sizeof fix,
                   "on %.63s: free space in the file system of the node's state directory", node);
    doctor_put(d, FINDING_PEER_DISK_FULL, node, doctor_text(d, "the disk of %.63s is full", node),
               fix);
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
