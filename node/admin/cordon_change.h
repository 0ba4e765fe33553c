/*
 * cordon_change - cordons or uncordons machines, on the node that leads their slice.
 *
 * A cordon is an entry of the slice's log, but the log does not say why a machine is cordoned, and
 * a leader opens what its rows have open. An admin's decision therefore goes into the ledger, and
 * to the disks of the other peers, before the call succeeds. A node makes one change at a time.
 */
#ifndef FLY_NODE_ADMIN_CORDON_CHANGE_H
#define FLY_NODE_ADMIN_CORDON_CHANGE_H

#include "fly/v1/edge.pb-c.h"
#include "node/server/method.h"
#include "proto/model/cordon_note.h"

/* What an admin has asked for. */
struct cordon_order {
    uint32_t slice;
    const char *machine; /* "": the slice's peer */
    bool cordon;
    struct cordon_note note;
    bool spares_cluster_file; /* of a peer, whose slice is about to retire */
};

/* What would keep a cordoned machine so, if an admin uncordoned it by its name. */
Fly__V1__CordonKeeper front_cordon_keeper(const struct front *f, uint32_t slice,
                                          const char *machine);

/* Answers the call, now or later. Copies the order's texts. */
void front_cordons_begin(struct front *f, const struct front_request *in,
                         struct cordon_order order);
/* The `answer` of each method that begins a change. */
void front_cordons_answer(struct front *f, struct rpc_call *call, const struct owner_answer *answer,
                          struct owner_now now);

void front_cordons_create(struct front *f);
void front_cordons_destroy(struct front *f);
bool front_cordons_idle(const struct front *f);
void front_cordons_tick(struct front *f, struct owner_now now);
int64_t front_cordons_deadline(const struct front *f);
void front_cordons_abandon(struct front *f);

#endif
