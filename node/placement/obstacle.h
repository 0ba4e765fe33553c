/* obstacle - what keeps a request off one machine, and when it would fit, as a message. */
#ifndef FLY_NODE_PLACEMENT_OBSTACLE_H
#define FLY_NODE_PLACEMENT_OBSTACLE_H

#include "node/placement/booking_bars.h"
#include "node/server/machine_vms.h"
#include "proto/model/care_wire.h"
#include "proto/model/placing.h"

/* An Obstacle message, and all that it points to. */
struct obstacle {
    Fly__V1__Obstacle pb;
    char *why_not[PLACING_LACKS];
    Fly__V1__Holder holders[MACHINE_VMS_MAX];
    Fly__V1__Holder *holder_pointers[MACHINE_VMS_MAX];
    struct vm_message vms[MACHINE_VMS_MAX];
    Fly__V1__Holder bookings[MACHINE_VMS_MAX];
    Fly__V1__Holder *booking_pointers[MACHINE_VMS_MAX];
    struct care_message care;
};

/* Borrows `name` and `vms`, which is NULL if nobody has asked for them. `index` is the machine's
 * in `bars`. False: the machine has gone. */
bool obstacle_fill(struct obstacle *o, const struct front *f, const struct placing_spec *spec,
                   const char *name, const struct machine_vms *vms, struct booking_bars *bars,
                   size_t index);

#endif
