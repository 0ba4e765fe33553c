#include "node/apps/core/services/verdict_services.h"

#include "node/apps/core/services/depends.h"

/* Whether the rollout has started no other service that this one could be missing. */
static bool is_alone(const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    const Fly__V1__AppRelease *next = app->rollout->release;

    for (size_t i = 0; i < next->n_processes; i++) {
        const Fly__V1__AppProcess *other = next->processes[i];
        if (other != p && other->count > 0 && !other->completed && !app_is_kept(app, other)) {
            return false;
        }
    }
    return true;
}

enum service_outcome verdict_of_service(const Fly__V1__App *app, const Fly__V1__AppProcess *p,
                                        const Fly__V1__Vm *vm)
{
    const Fly__V1__AppRelease *next = app->rollout->release;
    const enum app_replica_state state = app_vm_state(vm);
    const bool stopped = vm->want != FLY__V1__VM_WANT__VM_WANT_RUN;

    if (app_vm_interrupted(vm) || app_restarts_vm(app, vm)) {
        return SERVICE_PENDING;
    }
    if (!stopped && ((state == APP_REPLICA_STOPPED && !depends_must_keep_running(next, p)) ||
                     (state == APP_REPLICA_HEALTHY && !depends_is_job(next, p)))) {
        return SERVICE_GOOD;
    }
    if ((state == APP_REPLICA_FAILED || vm->reason == FLY__V1__VM_REASON__VM_REASON_UNHEALTHY) &&
        depends_is_optional(next, p)) {
        return SERVICE_EXCUSED;
    }
    return stopped || app_vm_exited(vm) || (state == APP_REPLICA_FAILED && is_alone(app, p))
               ? SERVICE_CRASHED
               : SERVICE_PENDING;
}

bool verdict_awaits_job(const Fly__V1__App *app, const struct app_view *v)
{
    const Fly__V1__AppRelease *next = app->rollout->release;

    for (size_t i = 0; i < v->replica_count; i++) {
        const Fly__V1__AppReplica *r = v->replicas[i];
        const Fly__V1__AppProcess *p = app_process_of(app, r->release, r->digest);
        if (p != NULL && p->service != NULL && app_release_of(app, p) == next &&
            r->vm->state == FLY__V1__VM_STATE__VM_STATE_STARTED &&
            r->vm->restarts < APP_CRASH_LOOP_RESTARTS && depends_is_job(next, p)) {
            return true;
        }
    }
    return false;
}
