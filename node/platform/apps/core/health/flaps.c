#include "node/platform/apps/core/health/flaps.h"

void flap_log_note(struct flap_log *log, const Fly__V1__Vm *vm, bool counts, int64_t now_ms)
{
    const enum app_replica_state state = app_vm_state(vm);
    const bool has_failed = log->was_healthy && state == APP_REPLICA_UNHEALTHY &&
                            vm->reason == FLY__V1__VM_REASON__VM_REASON_UNHEALTHY;
    Fly__V1__Vm counted = *vm;

    counted.restarts = log->series.restarts + has_failed;
    restart_log_note(&log->series, &counted, counts, now_ms);
    log->was_healthy = state == APP_REPLICA_HEALTHY;
}

bool flap_log_is_flapping(const struct flap_log *log, int64_t now_ms)
{
    Fly__V1__AppReplica judged = {.restart_loop = false};

    restart_log_report(&log->series, now_ms, &judged);
    return judged.restart_loop;
}
