/*
 * overview - an app's groups of volumes for users, from its record and from what hosts have told.
 */
#ifndef FLY_NODE_STANDBY_OVERVIEW_H
#define FLY_NODE_STANDBY_OVERVIEW_H

#include "fly/v1/standby.pb-c.h"
#include "node/platform/standby/parts.h"

struct host_copies {
    uint32_t slice;
    Fly__V1__StandbyCopiesReply *reply; /* NULL: the host did not answer */
};

struct overview {
    const struct front *front;
    const struct host_copies *hosts;
    size_t host_count;
    const char *volume; /* empty: all */
    struct pool pool;
    Fly__V1__VolumeGroup **groups; /* for free */
    size_t count;
};

void overview_add(struct overview *o, const Fly__V1__App *app);
/* Sets the snapshots of the reply to those that the user may see, ordered by their place. */
void overview_snapshots(struct overview *o, const struct gate_peer *user,
                        Fly__V1__ListStandbysReply *reply);
Fly__V1__VolumeCopy *overview_copy(struct overview *o, uint32_t slice,
                                   const Fly__V1__StandbyHostGroup *told);

#endif
