#include "client/apps/app_outage.h"

#include <stdio.h>
#include <string.h>

#include "client/lib/output/app_state.h"

/* A standby reports the replicas of an unreachable host with this reason. */
static bool is_from_standby(const Fly__V1__AppReplica *replica)
{
    return replica->vm != NULL && replica->vm->reason == FLY__V1__VM_REASON__VM_REASON_HOST;
}

bool app_outage_hides_replicas(const Fly__V1__AppStatus *status)
{
    size_t reported = 0;

    for (size_t i = 0; i < status->n_replicas; i++) {
        reported += is_from_standby(status->replicas[i]);
    }
    return reported < status->n_unreachable;
}

bool app_outage_has_report(const Fly__V1__AppStatus *status, uint32_t slice)
{
    for (size_t i = 0; i < status->n_replicas; i++) {
        if (status->replicas[i]->slice == slice) {
            return true;
        }
    }
    return false;
}

const Fly__V1__AppProcess *app_outage_process(const Fly__V1__AppStatus *status, const char *name)
{
    const Fly__V1__AppRelease *release = status->app->current;
    bool lacks = false;

    for (size_t i = 0; status->n_unreachable > 0 && i < status->n_processes; i++) {
        const Fly__V1__AppProcessStatus *process = status->processes[i];
        lacks = lacks || (strcmp(process->name, name) == 0 && process->healthy < process->desired);
    }
    for (size_t i = 0; lacks && release != NULL && i < release->n_processes; i++) {
        if (strcmp(release->processes[i]->name, name) == 0) {
            return release->processes[i];
        }
    }
    return NULL;
}

static bool host_has_reported(const Fly__V1__AppStatus *status, uint32_t slice)
{
    for (size_t i = 0; i < status->n_replicas; i++) {
        if (status->replicas[i]->slice == slice && !is_from_standby(status->replicas[i])) {
            return true;
        }
    }
    return false;
}

bool app_outage_holds_missing(const Fly__V1__AppStatus *status)
{
    for (size_t i = 0; i < status->n_processes; i++) {
        const Fly__V1__AppProcessStatus *one = status->processes[i];
        const Fly__V1__AppProcess *p = app_outage_process(status, one->name);
        if (one->healthy < one->desired &&
            (p == NULL || p->n_volumes == 0 || host_has_reported(status, p->slice))) {
            return false;
        }
    }
    return status->n_unreachable > 0 && status->healthy < status->desired;
}

bool app_outage_blocks_start(const Fly__V1__AppStatus *status)
{
    return status->settled && app_outage_holds_missing(status);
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
