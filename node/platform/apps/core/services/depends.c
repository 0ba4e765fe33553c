#include "node/platform/apps/core/services/depends.h"

#include <string.h>

#define CONDITION(name) FLY__V1__SERVICE_CONDITION__SERVICE_CONDITION_##name

/* --- the graph --- */

static size_t count_of(const Fly__V1__AppProcess *p)
{
    return p->service != NULL ? p->service->n_depends_on : 0;
}

/* APP_PROCESSES_MAX: the release has no such process. */
static size_t index_of(const Fly__V1__AppRelease *release, const Fly__V1__ServiceDependency *on)
{
    for (size_t i = 0; i < release->n_processes; i++) {
        if (strcmp(release->processes[i]->name, on->process) == 0) {
            return i;
        }
    }
    return APP_PROCESSES_MAX;
}

/* A dependency of the process that is not `ordered`; APP_PROCESSES_MAX: there is none. */
static size_t find_unordered(const Fly__V1__AppRelease *release, size_t index, const bool *ordered)
{
    const Fly__V1__AppProcess *p = release->processes[index];

    for (size_t i = 0; i < count_of(p); i++) {
        const size_t on = index_of(release, p->service->depends_on[i]);
        if (on != APP_PROCESSES_MAX && !ordered[on]) {
            return on;
        }
    }
    return APP_PROCESSES_MAX;
}

/* A process that is part of a cycle; NULL: there is none. */
static const Fly__V1__AppProcess *find_cycle(const Fly__V1__AppRelease *release)
{
    bool ordered[APP_PROCESSES_MAX] = {false};
    size_t left = APP_PROCESSES_MAX;

    for (bool progress = true; progress;) {
        progress = false;
        left = APP_PROCESSES_MAX;
        for (size_t i = 0; i < release->n_processes; i++) {
            if (!ordered[i] && find_unordered(release, i, ordered) == APP_PROCESSES_MAX) {
                ordered[i] = progress = true;
            }
            left = ordered[i] ? left : i;
        }
    }
    for (size_t i = 0; i < release->n_processes && left != APP_PROCESSES_MAX; i++) {
        left = find_unordered(release, left, ordered); /* so many steps end inside the cycle */
    }
    return left != APP_PROCESSES_MAX ? release->processes[left] : NULL;
}

bool depends_check(const Fly__V1__AppRelease *release, struct app_refusal *refusal)
{
    const Fly__V1__Reason reason = FLY__V1__REASON__REASON_INVALID_SPEC;

    for (size_t i = 0; i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        for (size_t k = 0; k < count_of(p); k++) {
            const Fly__V1__ServiceDependency *on = p->service->depends_on[k];
            if (!on->optional && index_of(release, on) == APP_PROCESSES_MAX) {
                return app_refuse(refusal, FLY_INVALID_ARGUMENT, reason, NULL,
                                  "%s depends on %s, which is not a service of this release",
                                  p->name, on->process);
            }
        }
    }
    const Fly__V1__AppProcess *cycle = find_cycle(release);
    return cycle == NULL || app_refuse(refusal, FLY_INVALID_ARGUMENT, reason, NULL,
                                       "the dependencies of %s form a cycle", cycle->name);
}

static void spread(const Fly__V1__AppRelease *release, bool *marked, bool to_dependents)
{
    for (bool progress = true; progress;) {
        progress = false;
        for (size_t i = 0; i < release->n_processes; i++) {
            const Fly__V1__AppProcess *p = release->processes[i];
            for (size_t k = 0; k < count_of(p); k++) {
                const size_t on = index_of(release, p->service->depends_on[k]);
                const bool follows = !to_dependents || p->service->depends_on[k]->restart;
                if (on != APP_PROCESSES_MAX && follows && marked[i] != marked[on] &&
                    marked[to_dependents ? on : i]) {
                    marked[i] = marked[on] = progress = true;
                }
            }
        }
    }
}

void depends_add_required(const Fly__V1__AppRelease *release, bool marked[static APP_PROCESSES_MAX])
{
    spread(release, marked, false);
}

void depends_add_restarted(const Fly__V1__AppRelease *release,
                           bool marked[static APP_PROCESSES_MAX])
{
    spread(release, marked, true);
}

void depends_depths(const Fly__V1__AppRelease *release, uint32_t depths[static APP_PROCESSES_MAX])
{
    bool progress = true;

    memset(depths, 0, APP_PROCESSES_MAX * sizeof depths[0]);
    for (size_t round = 0; progress && round < release->n_processes; round++) {
        progress = false;
        for (size_t i = 0; i < release->n_processes; i++) {
            const Fly__V1__AppProcess *p = release->processes[i];
            for (size_t k = 0; k < count_of(p); k++) {
                const size_t on = index_of(release, p->service->depends_on[k]);
                if (on != APP_PROCESSES_MAX && depths[on] <= depths[i]) {
                    depths[on] = depths[i] + 1;
                    progress = true;
                }
            }
        }
    }
}

struct dependents {
    uint32_t all;
    uint32_t optional;
    uint32_t awaiting_completion;
    uint32_t requiring_health;
};

static struct dependents dependents_of(const Fly__V1__AppRelease *release,
                                       const Fly__V1__AppProcess *p)
{
    struct dependents found = {.all = 0};

    for (size_t i = 0; i < release->n_processes; i++) {
        const Fly__V1__AppProcess *other = release->processes[i];
        for (size_t k = 0; k < count_of(other) && other->count > 0; k++) {
            const Fly__V1__ServiceDependency *on = other->service->depends_on[k];
            if (strcmp(on->process, p->name) == 0) {
                found.all++;
                found.optional += on->optional != 0;
                found.awaiting_completion += on->condition == CONDITION(COMPLETED);
                found.requiring_health += on->condition == CONDITION(HEALTHY) && !on->optional;
            }
        }
    }
    return found;
}

bool depends_has_dependents(const Fly__V1__AppRelease *release, const Fly__V1__AppProcess *p)
{
    return dependents_of(release, p).all > 0;
}

bool depends_is_optional(const Fly__V1__AppRelease *release, const Fly__V1__AppProcess *p)
{
    const struct dependents found = dependents_of(release, p);

    return found.all > 0 && found.optional == found.all;
}

bool depends_is_job(const Fly__V1__AppRelease *release, const Fly__V1__AppProcess *p)
{
    return dependents_of(release, p).awaiting_completion > 0;
}

bool depends_must_keep_running(const Fly__V1__AppRelease *release, const Fly__V1__AppProcess *p)
{
    const struct dependents found = dependents_of(release, p);

    return found.awaiting_completion == 0 && (p->web || found.requiring_health > 0);
}

/* --- the replicas --- */

/* Of the replicas in a service's active slots. */
struct tally {
    uint32_t pending; /* about to start, or to start again */
    uint32_t started; /* even those that have exited since */
    uint32_t healthy;
    uint32_t completed;
    uint32_t failed;
    uint32_t unhealthy;
};

static void count_replica(const Fly__V1__App *app, const Fly__V1__Vm *vm, struct tally *t)
{
    const enum app_replica_state state = app_vm_state(vm);
    const bool checked = vm->reason == FLY__V1__VM_REASON__VM_REASON_CHECKING ||
                         vm->reason == FLY__V1__VM_REASON__VM_REASON_UNHEALTHY;

    if (vm->want != FLY__V1__VM_WANT__VM_WANT_RUN || app_restarts_vm(app, vm) ||
        app_vm_interrupted(vm) || state == APP_REPLICA_STOPPING) {
        t->pending++;
        return;
    }
    const bool started = state != APP_REPLICA_STARTING || checked || vm->restarts > 0;
    t->pending += !started;
    t->started += started;
    t->healthy += state == APP_REPLICA_HEALTHY;
    t->completed += state == APP_REPLICA_STOPPED;
    t->failed += state == APP_REPLICA_FAILED;
    t->unhealthy += vm->reason == FLY__V1__VM_REASON__VM_REASON_UNHEALTHY;
}

static struct tally count_all(const Fly__V1__App *app, const struct app_view *v,
                              const Fly__V1__AppProcess *p)
{
    struct tally t = {.pending = 0};

    for (size_t i = 0; i < v->replica_count; i++) {
        const Fly__V1__AppReplica *r = v->replicas[i];
        if (app_process_is(p, r->release, r->digest) && view_host(v, r->slice)->up != NULL &&
            app_slots(app, p, r->slice, SLOTS_ACTIVE) > 0) {
            count_replica(app, r->vm, &t);
        }
    }
    return t;
}

bool depends_has_completed(const Fly__V1__App *app, const struct app_view *v,
                           const Fly__V1__AppProcess *p)
{
    return p->count > 0 && count_all(app, v, p).completed >= p->count;
}

bool depends_ran_long(const struct app_view *v, const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; i < v->replica_count; i++) {
        const Fly__V1__AppReplica *r = v->replicas[i];
        if (r->ran_long && app_process_is(p, r->release, r->digest)) {
            return true;
        }
    }
    return p->completed && p->ran_long;
}

bool depends_has_quit(const Fly__V1__App *app, const struct app_view *v,
                      const Fly__V1__AppProcess *p)
{
    return p->service != NULL && app_release_of(app, p) == app->current && !p->one_off &&
           (p->completed || depends_has_completed(app, v, p)) && !depends_is_job(app->current, p) &&
           (p->n_publish > 0 || depends_ran_long(v, p));
}

bool depends_is_replaced(const Fly__V1__AppRelease *release, const Fly__V1__AppProcess *p)
{
    return depends_must_keep_running(release, p) ||
           (!p->one_off && !depends_is_job(release, p) && (p->n_publish > 0 || p->ran_long));
}

const char *depends_goal(Fly__V1__ServiceCondition condition)
{
    return condition == CONDITION(STARTED)   ? "start"
           : condition == CONDITION(HEALTHY) ? "become healthy"
                                             : "complete";
}

/* A rollout waits for every new replica. Otherwise one absent host must not keep the app down. */
static uint32_t quorum_of(const Fly__V1__App *app, const struct app_view *v,
                          const Fly__V1__AppProcess *p)
{
    uint32_t slots = 0;

    if (app_release_of(app, p) != app->current) {
        return app->rollout->in_place ? 1 : p->count;
    }
    for (size_t i = 0; i < v->host_count; i++) {
        slots += v->hosts[i].up != NULL ? app_slots(app, p, v->hosts[i].slice, SLOTS_ACTIVE) : 0;
    }
    return slots > 0 ? slots : 1;
}

/* A service without volumes that cannot leave its lost host must not hold up a failover. */
static bool is_stranded(const Fly__V1__App *app, const struct app_view *v,
                        const Fly__V1__AppProcess *p)
{
    if (!app_fails_over(app) || p->n_volumes > 0 || app_release_of(app, p) != app->current) {
        return false;
    }
    uint32_t lost = 0;
    for (size_t i = 0; i < v->host_count; i++) {
        const struct app_host *host = &v->hosts[i];
        if (host->away_ms >= APP_HEAL_MS || host_is_lost_early(host, app, v)) {
            lost += app_slots(app, p, host->slice, SLOTS_ACTIVE);
        }
    }
    return lost >= p->count && (p->host_bound || p->machine[0] != '\0' ||
                                app->current->failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_OFF);
}

static struct depends_wait judge(const Fly__V1__App *app, const struct app_view *v,
                                 const Fly__V1__AppProcess *p, Fly__V1__ServiceCondition condition)
{
    struct depends_wait wait = {.on = p, .condition = condition};
    const struct tally t = count_all(app, v, p);
    const uint32_t quorum = quorum_of(app, v, p);
    bool met = p->count == 0 || p->stopped || p->completed || is_stranded(app, v, p);

    if (met || p->waiting) {
        wait.on = met ? NULL : p;
        return wait;
    }
    if (condition == CONDITION(STARTED)) {
        met = t.started >= quorum;
    } else if (condition == CONDITION(HEALTHY)) {
        met = t.healthy + t.completed >= quorum;
        wait.failed = t.failed + t.unhealthy > 0;
    } else {
        met = t.completed >= p->count;
        wait.failed = t.failed > 0;
    }
    wait.on = met ? NULL : p;
    wait.failed = wait.failed && !met;
    return wait;
}

struct depends_wait depends_wait_of(const Fly__V1__App *app, const struct app_view *v,
                                    const Fly__V1__AppProcess *p)
{
    const Fly__V1__AppRelease *release =
        app_is_kept(app, p) ? app_target(app) : app_release_of(app, p);
    struct depends_wait first = {.on = NULL};

    for (size_t i = 0; i < count_of(p) && !first.failed; i++) {
        const Fly__V1__ServiceDependency *on = p->service->depends_on[i];
        const Fly__V1__AppProcess *named = app_process_named(release, on->process);
        if (named == NULL) {
            continue;
        }
        const struct depends_wait wait =
            judge(app, v, app_process_of(app, named->release, named->digest), on->condition);
        if (wait.on != NULL && !(wait.failed && on->optional) &&
            (first.on == NULL || wait.failed)) {
            first = wait;
        }
    }
    return first;
}
