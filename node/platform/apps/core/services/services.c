#include "node/platform/apps/core/services/services.h"

#include <string.h>

#include "node/platform/apps/core/services/depends.h"
#include "proto/base/check.h"

static bool has_dependencies(const Fly__V1__AppProcess *p)
{
    return p->service != NULL && p->service->n_depends_on > 0 && p->count > 0;
}

/* --- rollouts --- */

/* The current release's process if the new one is the same service with the same workload. */
static const Fly__V1__AppProcess *find_same(const struct app_draft *d, const Fly__V1__AppProcess *p)
{
    const Fly__V1__AppProcess *old = app_process_named(d->app.current, p->name);

    if (old == NULL || old->service == NULL || p->service == NULL ||
        strcmp(old->digest, p->digest) != 0) {
        return NULL;
    }
    return old->slice == p->slice && strcmp(old->machine, p->machine) == 0 &&
                   old->cores == p->cores && old->memory_bytes == p->memory_bytes &&
                   RESERVED_PB(old).millicores == RESERVED_PB(p).millicores &&
                   RESERVED_PB(old).memory_bytes == RESERVED_PB(p).memory_bytes &&
                   d->current.pb.failover == d->next.pb.failover &&
                   d->current.pb.failover_s == d->next.pb.failover_s &&
                   strcmp(d->current.pb.region, d->next.pb.region) == 0
               ? old
               : NULL;
}

/* Replicas on an absent host count as running: the rollout need not wait for that host. */
static bool runs(const Fly__V1__App *app, const struct app_view *v, const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; i < v->replica_count; i++) {
        const Fly__V1__AppReplica *r = v->replicas[i];
        if (app_process_is(p, r->release, r->digest) && view_state(v, r) >= APP_REPLICA_FAILED &&
            app_slots(app, p, r->slice, SLOTS_ACTIVE) > 0) {
            return false;
        }
    }
    return !app->stopped && !p->stopped && !p->completed && !p->waiting && p->count > 0;
}

void services_keep(struct app_draft *d, const struct app_view *v, const bool *selected,
                   bool recreate)
{
    bool changed[APP_PROCESSES_MAX];

    for (size_t i = 0; i < d->next.pb.n_processes; i++) {
        Fly__V1__AppProcess *p = &d->next.processes[i];
        p->waiting = p->completed = p->ran_long = p->stopped = p->runs_database = false;
        changed[i] = find_same(d, p) == NULL || (recreate && selected[i]);
    }
    depends_add_restarted(&d->next.pb, changed);
    for (size_t i = 0; i < d->next.pb.n_processes; i++) {
        Fly__V1__AppProcess *p = &d->next.processes[i];
        const Fly__V1__AppProcess *old = find_same(d, p);
        const bool stays_stopped = old != NULL && !selected[i] && (old->stopped || d->app.stopped);
        if (stays_stopped ||
            (old != NULL && !changed[i] && (!selected[i] || runs(&d->app, v, old)))) {
            p->release = old->release;
        }
    }
}

void services_hold_rollout(struct app_draft *d, const struct app_view *v)
{
    for (size_t i = 0; i < d->next.pb.n_processes; i++) {
        Fly__V1__AppProcess *p = &d->next.processes[i];
        p->waiting = has_dependencies(p) && !p->stopped && !app_is_kept(&d->app, p);
    }
    for (size_t i = 0; i < d->next.pb.n_processes && d->rollout.command == NULL; i++) {
        Fly__V1__AppProcess *p = &d->next.processes[i];
        p->waiting = p->waiting && depends_wait_of(&d->app, v, p).on != NULL;
    }
}

void services_leave_stopped(struct app_draft *d)
{
    for (size_t i = 0; i < d->next.pb.n_processes; i++) {
        Fly__V1__AppProcess *p = &d->next.processes[i];
        const Fly__V1__AppProcess *old = app_process_named(d->app.current, p->name);
        p->stopped = d->app.stopped || (old != NULL && old->stopped && p->service != NULL);
    }
}

/* Only services have a mark of their own outside a rollout. */
static bool hand_over_stop(struct app_draft *d)
{
    bool stays_stopped = d->app.stopped;

    for (size_t i = 0; i < d->next.pb.n_processes; i++) {
        Fly__V1__AppProcess *p = &d->next.processes[i];
        stays_stopped = stays_stopped && p->stopped;
        p->stopped = p->stopped && p->service != NULL;
    }
    return stays_stopped;
}

void services_hand_over(struct app_draft *d)
{
    const bool stays_stopped = hand_over_stop(d);

    for (size_t i = 0; i < d->next.pb.n_processes; i++) {
        Fly__V1__AppProcess *p = &d->next.processes[i];
        const Fly__V1__AppProcess *old = app_process_of(&d->app, p->release, p->digest);
        if (old != p) {
            p->waiting = old->waiting;
            p->completed = old->completed;
            p->ran_long = old->ran_long;
            p->runs_database = old->runs_database;
            p->stopped = old->stopped || d->app.stopped;
        }
    }
    d->app.stopped = stays_stopped;
}

/* --- restarts --- */

static const Fly__V1__AppReplica *find_replica(const struct app_view *v, const char *id)
{
    for (size_t i = 0; i < v->replica_count; i++) {
        if (strcmp(v->replicas[i]->vm->id, id) == 0) {
            return v->replicas[i];
        }
    }
    return NULL;
}

/* Whether the entry can no longer cause a restart. */
static bool is_spent(const Fly__V1__App *app, const struct app_view *v,
                     const Fly__V1__AppRestart *restart)
{
    const Fly__V1__AppReplica *r = find_replica(v, restart->vm);

    if (r != NULL) {
        const Fly__V1__AppProcess *p = app_process_of(app, r->release, r->digest);
        return r->vm->turn > restart->turn || p == NULL || app_is_stopped(app, p);
    }
    for (size_t i = 0; i < v->host_count; i++) {
        if (v->hosts[i].up == NULL && app_slots(app, NULL, v->hosts[i].slice, SLOTS_RUNNING) > 0) {
            return false;
        }
    }
    return true;
}

/* Whether a later entry must still wait for this one's replica. None waits for a replica that has
 * failed to start, or whose host is away. */
static bool holds_queue(struct app_draft *d, const struct app_view *v, size_t index)
{
    const Fly__V1__AppReplica *r = find_replica(v, d->restarts[index].vm);
    const bool is_away = r == NULL || view_host(v, r->slice)->up == NULL;
    bool is_awaited = false;

    for (size_t i = index + 1; i < d->app.n_restarts; i++) {
        if (strcmp(d->restarts[i].after, d->restarts[index].vm) != 0) {
            continue;
        }
        is_awaited = true;
        if (is_away) {
            d->restarts[i].after = d->restarts[index].after;
            d->changed = true;
        }
    }
    return is_awaited && !is_away && app_vm_state(r->vm) == APP_REPLICA_STARTING &&
           r->vm->restarts == 0 && r->vm->reason != FLY__V1__VM_REASON__VM_REASON_UNHEALTHY;
}

/* Adds a restart behind those of the service's other replicas. */
static void queue_restart(struct app_draft *d, const struct app_view *v,
                          const Fly__V1__AppProcess *p, const Fly__V1__Vm *vm)
{
    if (app_restarts_vm(&d->app, vm)) {
        return;
    }
    draft_add_restart(d, vm);
    const size_t last = d->app.n_restarts - 1;
    for (size_t i = 0; i < last && app_vm_state(vm) == APP_REPLICA_HEALTHY; i++) {
        const Fly__V1__AppReplica *r = find_replica(v, d->restarts[i].vm);
        if (r != NULL && r->vm != vm && app_process_is(p, r->release, r->digest) &&
            (d->restarts[last].after[0] == '\0' || app_vm_state(r->vm) == APP_REPLICA_HEALTHY)) {
            d->restarts[last].after = r->vm->id;
        }
    }
}

static void drop_spent_restarts(struct app_draft *d, const struct app_view *v)
{
    for (size_t i = d->app.n_restarts; i-- > 0;) {
        if (!holds_queue(d, v, i) && is_spent(&d->app, v, &d->restarts[i])) {
            draft_drop_restart(d, i);
        }
    }
}

void services_hold(struct app_draft *d, Fly__V1__AppProcess *p)
{
    d->changed = d->changed || (has_dependencies(p) && !p->waiting);
    p->waiting = has_dependencies(p);
}

void services_start(struct app_draft *d, const struct app_view *v, Fly__V1__AppProcess *p, bool all)
{
    bool starts = d->app.stopped || p->stopped || p->completed || view_replicas(v, p, 0) < p->count;

    for (size_t i = 0; i < v->replica_count; i++) {
        const Fly__V1__AppReplica *r = v->replicas[i];
        const enum app_replica_state state = app_vm_state(r->vm);
        if (app_process_is(p, r->release, r->digest) &&
            (all || (state != APP_REPLICA_HEALTHY && state != APP_REPLICA_STARTING))) {
            queue_restart(d, v, p, r->vm);
            starts = true;
        }
    }
    p->stopped = p->completed = false;
    d->changed = true;
    if (starts) {
        services_hold(d, p);
    }
}

/* --- the coordinator's steps --- */

/* The replica that exited has been destroyed, and the service is not one that may stay down. */
static bool needs_replacement(const Fly__V1__App *app, const struct app_view *v,
                              const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; p->completed && i < v->host_count; i++) {
        const uint32_t slice = v->hosts[i].slice;
        if (host_acts(&v->hosts[i], app) &&
            view_replicas(v, p, slice) < app_slots(app, p, slice, SLOTS_RUNNING)) {
            return depends_is_replaced(app_release_of(app, p), p);
        }
    }
    return false;
}

/* Returns whether a restart of its host has ended one of the service's replicas. */
static bool observe(struct app_draft *d, const struct app_view *v, Fly__V1__AppProcess *p)
{
    bool interrupted = false;
    /* The verdict on a rollout skips completed services. */
    const bool fails = d->app.rollout != NULL && app_release_of(&d->app, p) == &d->next.pb &&
                       depends_must_keep_running(&d->next.pb, p);
    bool completed = !fails && !needs_replacement(&d->app, v, p) &&
                     (p->completed || depends_has_completed(&d->app, v, p));

    for (size_t i = 0; i < v->replica_count; i++) {
        const Fly__V1__AppReplica *r = v->replicas[i];
        if (!app_process_is(p, r->release, r->digest) || view_host(v, r->slice)->up == NULL ||
            app_slots(&d->app, p, r->slice, SLOTS_RUNNING) == 0) {
            continue;
        }
        /* a user may have started the VM itself */
        completed = completed && (r->vm->want != FLY__V1__VM_WANT__VM_WANT_RUN ||
                                  app_vm_state(r->vm) == APP_REPLICA_STOPPED);
        interrupted = interrupted || app_vm_interrupted(r->vm);
        /* A restart that is granted during a shutdown would happen at boot, out of order. */
        if (app_vm_interrupted(r->vm) && !app_restarts_vm(&d->app, r->vm) &&
            !view_host(v, r->slice)->up->evacuating) {
            draft_add_restart(d, r->vm);
            services_hold(d, p);
        }
    }
    d->changed = d->changed || completed != (p->completed != 0);
    p->ran_long = completed && depends_ran_long(v, p); /* the host forgets it when it reboots */
    p->completed = completed;
    return interrupted;
}

/* NULL: the process is no service, is stopped, or has its state in the current release. */
static Fly__V1__AppProcess *service_at(struct app_draft *d, size_t index)
{
    const size_t current = d->app.current != NULL ? d->current.pb.n_processes : 0;
    const bool starts = d->app.rollout != NULL &&
                        d->rollout.phase == FLY__V1__APP_PHASE__APP_PHASE_START &&
                        !app_rollout_has_failed(&d->app);

    if (index < current) {
        Fly__V1__AppProcess *p = &d->current.processes[index];
        return p->service != NULL && !app_is_stopped(&d->app, p) ? p : NULL;
    }
    if (!starts || index - current >= d->next.pb.n_processes) {
        return NULL;
    }
    Fly__V1__AppProcess *p = &d->next.processes[index - current];
    return p->service != NULL && !app_is_kept(&d->app, p) ? p : NULL;
}

/* A host that has just returned reports its old replicas as healthy for a moment. Services that
 * recover from a restart therefore wait until the same ones have been ready for a while. */
static bool has_settled(struct app_timers *timers, const struct app_view *v, uint64_t ready)
{
    if (ready != timers->recovering) {
        timers->recovering = ready;
        timers->recovering_ms = v->boot_ms;
    }
    return v->boot_ms - v->age_ms - timers->recovering_ms >= APP_OBSERVE_MS;
}

void services_step(struct app_draft *d, const struct app_view *v, struct app_timers *timers)
{
    bool interrupted[2 * APP_PROCESSES_MAX] = {false};
    bool ready[2 * APP_PROCESSES_MAX] = {false};
    uint64_t recovering = 0;

    drop_spent_restarts(d, v);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(ready); i++) {
        Fly__V1__AppProcess *p = service_at(d, i);
        const bool was_completed = p != NULL && p->completed;
        interrupted[i] = p != NULL && observe(d, v, p);
        timers->waited_ms = p != NULL && p->completed && !was_completed ? 0 : timers->waited_ms;
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(ready); i++) {
        const Fly__V1__AppProcess *p = service_at(d, i);
        ready[i] = p != NULL && p->waiting && depends_wait_of(&d->app, v, p).on == NULL;
        recovering = ready[i] && interrupted[i] ? recovering * 257 + i + 1 : recovering;
    }
    const bool settled = has_settled(timers, v, recovering);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(ready); i++) {
        Fly__V1__AppProcess *p = service_at(d, i);
        if (p != NULL && ready[i] && (settled || !interrupted[i])) {
            p->waiting = false;
            d->changed = true;
            timers->waited_ms = 0; /* each step of the order has a rollout's whole timeout */
        }
    }
}

bool services_wait(const Fly__V1__App *app)
{
    for (size_t i = 0; app->current != NULL && i < app->current->n_processes; i++) {
        const Fly__V1__AppProcess *p = app->current->processes[i];
        if (p->waiting && !app_is_stopped(app, p)) {
            return true;
        }
    }
    return app->n_restarts > 0 || app->stop_depth != 0;
}
