#include "client/lib/app_output/app_state.h"

enum { CRASH_LOOP_RESTARTS = 3 };

enum replica_state app_state_of_replica(const Fly__V1__Vm *vm)
{
    if (vm->reason == FLY__V1__VM_REASON__VM_REASON_HOST &&
        vm->state != FLY__V1__VM_STATE__VM_STATE_FAILED) {
        return REPLICA_UNKNOWN;
    }
    switch ((int)vm->state) {
    case FLY__V1__VM_STATE__VM_STATE_STARTED:
        return vm->healthy ? REPLICA_HEALTHY : REPLICA_UNHEALTHY;
    case FLY__V1__VM_STATE__VM_STATE_CREATING:
        return vm->restarts >= CRASH_LOOP_RESTARTS ? REPLICA_FAILED : REPLICA_STARTING;
    case FLY__V1__VM_STATE__VM_STATE_STOPPING:
    case FLY__V1__VM_STATE__VM_STATE_DESTROYING:
        return REPLICA_STOPPING;
    case FLY__V1__VM_STATE__VM_STATE_STOPPED:
        return REPLICA_STOPPED;
    case FLY__V1__VM_STATE__VM_STATE_FAILED:
        return REPLICA_FAILED;
    default:
        return REPLICA_UNKNOWN;
    }
}

const char *app_state_name(unsigned states, bool several_releases)
{
    static const char *const names[] = {
        [REPLICA_HEALTHY] = "degraded",    [REPLICA_UNKNOWN] = "unknown",
        [REPLICA_UNHEALTHY] = "unhealthy", [REPLICA_STARTING] = "starting",
        [REPLICA_FAILED] = "failed",       [REPLICA_STOPPING] = "stopping",
        [REPLICA_STOPPED] = "stopped",
    };

    if (several_releases && (states & (1U << REPLICA_HEALTHY | 1U << REPLICA_STARTING)) != 0) {
        return "updating";
    }
    return states == 1U << REPLICA_HEALTHY ? "running" : names[__builtin_ctz(states)];
}
