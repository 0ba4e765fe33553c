#include "node/platform/apps/core/health/observe.h"

#include "node/platform/apps/core/services/depends.h"

void restart_log_note(struct restart_log *log, const Fly__V1__Vm *vm, bool counts, int64_t now_ms)
{
    const bool healthy = app_vm_state(vm) == APP_REPLICA_HEALTHY;

    if (!log->seen || !counts || vm->turn != log->turn || vm->restarts < log->restarts) {
        *log = (struct restart_log){.seen = true, .turn = vm->turn, .restarts = vm->restarts};
    }
    if (log->healthy_ms != 0 && (!healthy || vm->restarts > log->restarts)) {
        const int64_t period_ms = now_ms - log->healthy_ms;
        log->longest_ms = period_ms > log->longest_ms ? period_ms : log->longest_ms;
        log->ran_long = log->ran_long || period_ms >= RUNS_LONG_MS;
        log->healthy_ms = 0;
    }
    if (vm->restarts > log->restarts) {
        if (log->series == 0 || now_ms - log->last_ms >= RESTARTS_QUIET_MS) {
            log->series = 0;
            log->first_ms = now_ms;
            log->longest_ms = 0;
        }
        log->series += vm->restarts - log->restarts;
        log->restarts = vm->restarts;
        log->last_ms = now_ms;
    }
    log->failed_check =
        !healthy && (log->failed_check || app_vm_state(vm) == APP_REPLICA_UNHEALTHY);
    log->healthy_ms = healthy && log->healthy_ms == 0 ? now_ms : log->healthy_ms;
}

void restart_log_report(const struct restart_log *log, int64_t now_ms, Fly__V1__AppReplica *out)
{
    const bool has_recovered =
        now_ms - log->last_ms >= RESTARTS_QUIET_MS ||
        (log->healthy_ms != 0 &&
         now_ms - log->healthy_ms >= 2 * log->longest_ms + RESTARTS_PROOF_MS);

    out->failed_check = log->failed_check;
    out->restart_loop = log->series >= APP_CRASH_LOOP_RESTARTS &&
                        log->last_ms - log->first_ms >= RESTARTS_LOOP_MS && !has_recovered;
    out->restarted_lately = log->series > 0 && now_ms - log->last_ms < RESTARTS_LATELY_MS;
    out->ran_long =
        log->ran_long || (log->healthy_ms != 0 && now_ms - log->healthy_ms >= RUNS_LONG_MS);
}

bool observe_shortage(const Fly__V1__App *app, const Fly__V1__AppProcess *p, uint32_t slice,
                      Fly__V1__AppReplica *const *replicas, size_t count)
{
    const Fly__V1__AppProcess *next = app_process_named(app_target(app), p->name);
    const uint32_t next_slots = next != NULL ? app_slots(app, next, slice, SLOTS_ACTIVE) : 0;
    uint32_t needed = app_slots(app, p, slice, SLOTS_ACTIVE);
    uint32_t healthy = 0;

    if (app_is_stopped(app, p) || p->count == 0 ||
        (p->completed && !depends_must_keep_running(app->current, p))) {
        return false;
    }
    if (needed == 0) { /* between the stop of a replica with a volume and its successor's start */
        needed = next_slots > 0 || p->slice == slice;
    }
    for (size_t i = 0; i < count; i++) {
        const Fly__V1__AppReplica *r = replicas[i];
        healthy += app_vm_state(r->vm) == APP_REPLICA_HEALTHY &&
                   (app_process_is(p, r->release, r->digest) ||
                    (next != NULL && app_process_is(next, r->release, r->digest)));
    }
    return healthy < needed;
}
