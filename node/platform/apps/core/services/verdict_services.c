#include "node/platform/apps/core/services/verdict_services.h"

#include "node/platform/apps/core/services/depends.h"

enum {
    READY_MS = 10000, /* a server may pass its check a moment before it serves */
    DOWN_MS = 5000,   /* a replica that is merely starting again looks as if it had crashed */
};

static bool depends_on(const Fly__V1__AppRelease *release, size_t index,
                       const Fly__V1__AppProcess *p)
{
    bool required[APP_PROCESSES_MAX] = {false};

    required[index] = true;
    depends_add_required(release, required);
    for (size_t i = 0; i < release->n_processes; i++) {
        if (required[i] && release->processes[i] == p) {
            return true;
        }
    }
    return false;
}

/* Whether the rollout starts no other service that this one could be missing. A service that
 * depends on it does not count: a database does not wait for its clients. */
static bool is_alone(const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    const Fly__V1__AppRelease *next = app->rollout->release;

    for (size_t i = 0; i < next->n_processes; i++) {
        const Fly__V1__AppProcess *other = next->processes[i];
        if (other != p && other->count > 0 && !other->completed && !app_is_kept(app, other) &&
            !depends_on(next, i, p)) {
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

/* --- services that keep crashing --- */

/* The replica's new service, unless it is ready or cannot run yet. A service that merely runs is
 * not ready: a database without a health check may still be creating its files. */
static const Fly__V1__AppProcess *unready(const Fly__V1__App *app, const Fly__V1__AppReplica *r)
{
    const Fly__V1__AppProcess *p = app_process_of(app, r->release, r->digest);

    if (p == NULL || p->service == NULL || app_release_of(app, p) != app->rollout->release ||
        p->waiting || p->completed || app_is_kept(app, p)) {
        return NULL;
    }
    const enum service_outcome outcome = verdict_of_service(app, p, r->vm);
    const bool answers = p->web && r->http_status < 500; /* it starts only once it listens */
    return outcome == SERVICE_EXCUSED ||
                   (outcome == SERVICE_GOOD && (p->checked || answers || app_vm_exited(r->vm)))
               ? NULL
               : p;
}

/* Whether a crashing service could be waiting for this one. */
static bool may_be_missed(const Fly__V1__App *app, const struct app_view *v,
                          const Fly__V1__AppProcess *p)
{
    const Fly__V1__AppRelease *next = app->rollout->release;
    size_t index = 0;

    while (next->processes[index] != p) {
        index++;
    }
    for (size_t i = 0; i < v->replica_count; i++) {
        const Fly__V1__AppReplica *r = v->replicas[i];
        const Fly__V1__AppProcess *crashing = r->vm->restarts > 0 ? unready(app, r) : NULL;
        if (crashing != NULL && (crashing == p || !depends_on(next, index, crashing))) {
            return true;
        }
    }
    return false;
}

const Fly__V1__Vm *verdict_hopeless(const Fly__V1__App *app, const struct app_view *v,
                                    bool complete, struct app_timers *timers)
{
    const Fly__V1__Vm *first = NULL; /* with the most restarts */
    bool only_crashing = complete;
    bool all_down = true;

    for (size_t i = 0; i < v->replica_count && only_crashing; i++) {
        const Fly__V1__Vm *vm = v->replicas[i]->vm;
        const Fly__V1__AppProcess *p = unready(app, v->replicas[i]);
        if (p != NULL && vm->restarts == 0) {
            only_crashing = !may_be_missed(app, v, p);
        } else if (p != NULL) {
            first = first == NULL || vm->restarts > first->restarts ? vm : first;
            all_down = all_down && vm->restarts > timers->crashes && !app_vm_interrupted(vm) &&
                       view_state(v, v->replicas[i]) == APP_REPLICA_FAILED;
        }
    }
    if (!only_crashing || first == NULL) {
        timers->crashing_ms = timers->crashed_ms = 0;
        return NULL;
    }
    if (timers->crashing_ms == 0 || v->boot_ms - timers->crashing_ms < READY_MS) {
        timers->crashing_ms = timers->crashing_ms != 0 ? timers->crashing_ms : v->boot_ms;
        timers->crashes = first->restarts;
        return NULL;
    }
    timers->crashed_ms = !all_down ? 0 : timers->crashed_ms != 0 ? timers->crashed_ms : v->boot_ms;
    return all_down && v->boot_ms - timers->crashed_ms >= DOWN_MS ? first : NULL;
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
