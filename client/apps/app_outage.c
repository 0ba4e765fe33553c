#include "client/apps/app_outage.h"

#include <stdio.h>
#include <string.h>

#include "client/lib/app_output/app_state.h"

bool app_outage_has_report(const Fly__V1__AppStatus *status, uint32_t slice)
{
    for (size_t i = 0; i < status->n_replicas; i++) {
        if (status->replicas[i]->slice == slice) {
            return true;
        }
    }
    return false;
}

bool app_outage_has_settled(const Fly__V1__AppStatus *status)
{
    for (size_t i = 0; i < status->n_replicas; i++) {
        const Fly__V1__Vm *vm = status->replicas[i]->vm;
        if (vm != NULL && app_state_of_replica(vm) == REPLICA_STARTING) {
            return false;
        }
    }
    return status->settled && status->n_unreachable > 0;
}

int app_outage_fail(const struct command *command, const Fly__V1__AppStatus *status)
{
    struct failure failure = {.connected = true,
                              .status = FLY_UNAVAILABLE,
                              .reason = FLY__V1__REASON__REASON_OWNER_UNREACHABLE};

    (void)snprintf(failure.message, sizeof failure.message,
                   "host %.64s is unreachable, and %.64s has no replica for this command elsewhere",
                   status->unreachable[0], status->app->name);
    (void)snprintf(failure.hint, sizeof failure.hint, "'flyrpc doctor' says what to do");
    return command_fail(command, &failure);
}
