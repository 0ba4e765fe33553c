/*
 * machine_vms - the VMs of a few machines, from the owners of their slices. An edge's catalog knows
 * no VM, so an answer that names the users of a machine asks for them first.
 */
#ifndef FLY_NODE_SERVER_MACHINE_VMS_H
#define FLY_NODE_SERVER_MACHINE_VMS_H

#include "node/server/handler.h"
#include "proto/model/booking.h"

enum { MACHINE_VMS_MACHINES = 8, MACHINE_VMS_MAX = 8 };

struct machine_booking {
    char id[VMID_TEXT_SIZE];
    char name[FLY_NAME_SIZE];
    char subject[FLY_SUBJECT_SIZE];
    int64_t starts_ms;
    int64_t ends_ms;
    bool missed;
    bool maintenance;
};

struct machine_vms {
    size_t count;
    bool incomplete; /* the machine has more VMs, or its owner did not answer */
    struct vm vms[MACHINE_VMS_MAX];
    size_t booking_count;
    struct machine_booking bookings[BOOKINGS_MAX]; /* by their starts */
};

void machine_booking_of(const struct vm *vm, struct machine_booking *out);
/* Borrows from `b`. */
Fly__V1__Holder machine_booking_message(const struct machine_booking *b);

/* How long to wait for an owner, so that the answer still reaches the caller in time. */
int64_t machine_vms_owner_ms(const struct rpc_call *call);

/* Gets one entry for each machine, and must answer `call`, unless that is NULL because it has
 * already ended. */
typedef void machine_vms_done(struct front *f, struct rpc_call *call,
                              const struct machine_vms *machines, void *user);
/* Holds the call, and runs `done` once, possibly before it returns. `count` is at most
 * MACHINE_VMS_MACHINES. */
void machine_vms_fetch(struct front *f, struct rpc_call *call, const char *const *machines,
                       size_t count, machine_vms_done *done, void *user);

#endif
