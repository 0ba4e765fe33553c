/* app_state - sums up the observed states of an app's replicas in one word. Pure. */
#ifndef FLY_CLIENT_APP_STATE_H
#define FLY_CLIENT_APP_STATE_H

#include <stdbool.h>

#include "fly/v1/common.pb-c.h"

/* An app without a healthy replica has the first of these that one of its replicas has. */
enum replica_state {
    REPLICA_HEALTHY,
    REPLICA_UNKNOWN,
    REPLICA_UNHEALTHY,
    REPLICA_STARTING,
    REPLICA_FAILED,
    REPLICA_STOPPING,
    REPLICA_STOPPED,
};

enum replica_state app_state_of_replica(const Fly__V1__Vm *vm);
/* `states` has the bit 1 << state for each replica, and is not 0. */
const char *app_state_name(unsigned states, bool several_releases);

#endif
