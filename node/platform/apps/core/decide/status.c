#include "node/platform/apps/core/decide/status.h"

#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/adopt.h"
#include "node/platform/apps/core/decide/succession.h"
#include "node/platform/apps/core/place.h"
#include "node/platform/apps/core/services/depends.h"
#include "proto/model/app/app_life.h"

enum { CAUSE_SIZE = 2 * APP_TEXT_SIZE };

/* Why a host runs fewer replicas than it has slots. Returns the state that this amounts to. */
static enum app_replica_state explain_host(const Fly__V1__App *app, const struct app_view *v,
                                           const struct app_host *host,
                                           const Fly__V1__AppProcess *p, char *cause)
{
    const Fly__V1__AppRefusal *refusal = host_refusal(host, p);

    if (host->up == NULL) {
        place_explain_absence(app, v, p, host, cause, CAUSE_SIZE);
        return APP_REPLICA_UNKNOWN;
    }
    if (refusal != NULL) {
        (void)snprintf(cause, CAUSE_SIZE, "machine %s %s", host->name, refusal->cause);
        return APP_REPLICA_FAILED;
    }
    if (app_held_slots(app, p, host->slice) > 0) {
        const Fly__V1__AppReplica *old = succession_awaited(app, v, p);
        (void)snprintf(cause, CAUSE_SIZE,
                       old != NULL ? "replica %s must stop first"
                                   : "the hosts must confirm that no earlier replica of %s runs",
                       old != NULL ? old->vm->id : p->name);
        return APP_REPLICA_STARTING;
    }
    (void)snprintf(cause, CAUSE_SIZE, "node %s is %s", host->name,
                   host->report != NULL && host->report->fetching ? "fetching the release"
                                                                  : "about to start a replica");
    return APP_REPLICA_STARTING;
}

static const char *advise_on_exit(const Fly__V1__App *app, const struct app_view *v,
                                  const Fly__V1__AppProcess *p)
{
    return depends_has_quit(app, v, p) && !depends_must_keep_running(app->current, p)
               ? "; set restart to always, or to \"no\" for a one-off"
               : "";
}

/* Why the process has too few healthy replicas, although it does not wait. */
static enum app_replica_state explain_replicas(const Fly__V1__App *app, const struct app_view *v,
                                               const Fly__V1__AppProcess *p, char *cause)
{
    const Fly__V1__AppReplica *first = NULL;
    struct app_refusal refusal;
    char how[APP_TEXT_SIZE];

    for (size_t i = 0; i < v->host_count; i++) {
        const struct app_host *host = &v->hosts[i];
        const uint32_t slots = app_slots(app, p, host->slice, SLOTS_ACTIVE);
        if (slots > 0 && (host->up == NULL || view_replicas(v, p, host->slice) < slots)) {
            return explain_host(app, v, host, p, cause);
        }
    }
    for (size_t i = 0; i < v->replica_count; i++) {
        const Fly__V1__AppReplica *r = v->replicas[i];
        if (app_process_is(p, r->release, r->digest) && view_state(v, r) != APP_REPLICA_HEALTHY &&
            app_slots(app, p, r->slice, SLOTS_ACTIVE) > 0 &&
            (first == NULL || view_state(v, r) < view_state(v, first))) {
            first = r;
        }
    }
    if (first != NULL && view_state(v, first) == APP_REPLICA_UNHEALTHY &&
        host_refusal(view_host(v, first->slice), p) != NULL) {
        (void)explain_host(app, v, view_host(v, first->slice), p, cause);
        return APP_REPLICA_UNHEALTHY;
    }
    if (first != NULL) {
        app_vm_describe(first->vm, how);
        const bool restarts = view_state(v, first) == APP_REPLICA_STARTING &&
                              first->vm->restarts > 0 &&
                              first->vm->reason == FLY__V1__VM_REASON__VM_REASON_NONE;
        (void)snprintf(cause, CAUSE_SIZE, "replica %s %s%s", first->vm->id, how,
                       restarts ? " and is starting again" : advise_on_exit(app, v, p));
        const bool has_quit = p->service != NULL && view_state(v, first) == APP_REPLICA_STOPPED &&
                              first->vm->want == FLY__V1__VM_WANT__VM_WANT_RUN;
        return has_quit ? APP_REPLICA_FAILED : view_state(v, first);
    }
    if (place_choose(app, v, p, 0) != 0 ||
        (app->rollout != NULL && (app_is_pinned(p) || app->rollout->in_place))) {
        (void)snprintf(cause, CAUSE_SIZE, "a replica is being replaced");
        return APP_REPLICA_STARTING;
    }
    (void)place_explain(app, v, p, &refusal);
    (void)snprintf(cause, CAUSE_SIZE, "%s", refusal.text);
    return APP_REPLICA_FAILED;
}

/* Names the dependency that a service waits for, and why that one is not ready. */
static enum app_replica_state explain_wait(const Fly__V1__App *app, const struct app_view *v,
                                           const Fly__V1__AppProcess *p, char *cause)
{
    const struct depends_wait wait = depends_wait_of(app, v, p);
    char why[CAUSE_SIZE] = "";

    if (wait.on == NULL) {
        (void)snprintf(cause, CAUSE_SIZE, "is about to start");
        return APP_REPLICA_STARTING;
    }
    const bool is_broken = !wait.on->waiting &&
                           view_healthy_active(v, app, wait.on) < wait.on->count &&
                           explain_replicas(app, v, wait.on, why) != APP_REPLICA_STARTING;
    (void)snprintf(cause, CAUSE_SIZE, "waits for %.63s to %s%s%.500s", wait.on->name,
                   depends_goal(wait.condition), is_broken ? ": " : "", is_broken ? why : "");
    return wait.failed ? APP_REPLICA_FAILED : APP_REPLICA_STARTING;
}

/* Why the process has too few healthy replicas. */
static enum app_replica_state explain(const Fly__V1__App *app, const struct app_view *v,
                                      const Fly__V1__AppProcess *p, char *cause)
{
    return (p->waiting ? explain_wait : explain_replicas)(app, v, p, cause);
}

/* The app's cause names the service. */
static void name_cause(const Fly__V1__AppProcess *p, const char *why, char *cause)
{
    (void)snprintf(cause, CAUSE_SIZE, "%.63s%s%.570s", p->service != NULL ? p->name : "",
                   p->service == NULL ? ""
                   : p->waiting       ? " "
                                      : ": ",
                   why);
}

/* Whether the wait of this service explains the app's state better than that of one found before.
 */
static bool waits_first(const Fly__V1__App *app, const struct app_view *v,
                        const Fly__V1__AppProcess *p)
{
    const Fly__V1__AppProcess *on = p->waiting ? depends_wait_of(app, v, p).on : NULL;

    return on != NULL && !on->waiting;
}

static void explain_rollout(const Fly__V1__App *app, const struct app_view *v, char *cause)
{
    const Fly__V1__AppRollout *rollout = app->rollout;
    const bool starts = rollout->phase == FLY__V1__APP_PHASE__APP_PHASE_START;
    char why[CAUSE_SIZE] = "";

    if (rollout->undoes) {
        (void)snprintf(cause, CAUSE_SIZE,
                       "release %u failed, and the cluster is undoing its writes if it can: %.400s",
                       rollout->release->number, rollout->failure_cause);
        return;
    }
    if (app_rollout_has_failed(app)) {
        (void)snprintf(
            cause, CAUSE_SIZE,
            "release %u failed, but %.63s must first finish its start on its volume: %.400s",
            rollout->release->number, rollout->writer, rollout->failure_cause);
        return;
    }
    if (rollout->writer[0] != '\0') {
        (void)snprintf(cause, CAUSE_SIZE, "release %u: %.63s is still writing to its volume",
                       rollout->release->number, rollout->writer);
        return;
    }
    for (size_t i = 0; i < rollout->release->n_processes; i++) {
        const Fly__V1__AppProcess *p = rollout->release->processes[i];
        char its[CAUSE_SIZE];
        if (app_is_kept(app, p) || p->completed ||
            (why[0] != '\0' && !(starts && waits_first(app, v, p)))) {
            continue;
        }
        if (starts && view_healthy_active(v, app, p) < p->count) {
            (void)explain(app, v, p, its);
            name_cause(p, its, why);
        } else if (!starts && p->slice != 0 && view_host(v, p->slice)->up == NULL) {
            (void)explain_host(app, v, view_host(v, p->slice), p, why);
        }
    }
    for (size_t i = 0; rollout->command != NULL && i < v->host_count; i++) {
        if (v->hosts[i].up == NULL &&
            app_slots(app, rollout->command, v->hosts[i].slice, SLOTS_ACTIVE) > 0) {
            place_explain_absence(app, v, rollout->command, &v->hosts[i], why, sizeof why);
        }
    }
    (void)snprintf(cause, CAUSE_SIZE, "release %u: %.500s", rollout->release->number,
                   why[0] != '\0' ? why
                   : starts       ? "checking that the new replicas stay healthy"
                   : rollout->phase == FLY__V1__APP_PHASE__APP_PHASE_COMMAND
                       ? "the release command is running"
                       : "the hosts are preparing the release");
}

static uint32_t count_sleeping(const struct app_view *v, const Fly__V1__AppProcess *p)
{
    uint32_t count = 0;

    for (size_t i = 0; i < v->replica_count; i++) {
        const Fly__V1__AppReplica *r = v->replicas[i];
        count += app_process_is(p, r->release, r->digest) &&
                 view_state(v, r) == APP_REPLICA_HEALTHY &&
                 r->vm->reason == FLY__V1__VM_REASON__VM_REASON_SLEEPING;
    }
    return count;
}

static const char *state_name(enum app_replica_state state)
{
    static const char *const names[] = {
        [APP_REPLICA_HEALTHY] = "running",     [APP_REPLICA_UNKNOWN] = "unknown",
        [APP_REPLICA_UNHEALTHY] = "unhealthy", [APP_REPLICA_STARTING] = "starting",
        [APP_REPLICA_FAILED] = "failed",       [APP_REPLICA_STOPPING] = "stopping",
        [APP_REPLICA_STOPPED] = "stopped",
    };

    return names[state];
}

/* `p` NULL: of the whole app. */
static const char *idle_state(const struct app_view *v, const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; i < v->replica_count; i++) {
        const Fly__V1__AppReplica *r = v->replicas[i];
        if (view_state(v, r) != APP_REPLICA_UNKNOWN && !app_vm_exited(r->vm) &&
            (p == NULL || app_process_is(p, r->release, r->digest))) {
            return "stopping";
        }
    }
    return "stopped";
}

static bool is_completed(const Fly__V1__App *app, const struct app_view *v,
                         const Fly__V1__AppProcess *p)
{
    return p->service != NULL && !app_is_stopped(app, p) &&
           (p->completed || depends_has_completed(app, v, p)) &&
           !depends_must_keep_running(app_release_of(app, p), p) && !depends_has_quit(app, v, p);
}

/* Returns the state of the process's most telling replica. */
static enum app_replica_state fill_process(struct app_status *out, const Fly__V1__App *app,
                                           const struct app_view *v, const Fly__V1__AppProcess *p)
{
    const size_t at = out->pb.n_processes++;
    Fly__V1__AppProcessStatus *one = &out->processes[at];
    const Fly__V1__AppProcess *next = app_process_named(app_target(app), p->name);
    const bool replaced = next != NULL && next != p && !app_is_kept(app, p);
    const uint32_t healthy = view_healthy(v, p, 0) + (replaced ? view_healthy(v, next, 0) : 0);
    const bool completed = is_completed(app, v, p);

    *one = (Fly__V1__AppProcessStatus)FLY__V1__APP_PROCESS_STATUS__INIT;
    one->name = p->name;
    one->desired = app->stopped || p->stopped || completed ? 0 : p->count;
    one->healthy = healthy < one->desired ? healthy : one->desired;
    const uint32_t sleeping = count_sleeping(v, p);
    one->sleeping = sleeping < one->healthy ? sleeping : one->healthy;
    one->cause = out->causes[at];
    one->cause[0] = '\0';
    out->pointers[at] = one;
    out->pb.desired += one->desired;
    out->pb.healthy += one->healthy;
    out->pb.sleeping += one->sleeping;
    const bool lacks = one->healthy < one->desired;
    const enum app_replica_state state =
        lacks ? explain(app, v, p, one->cause) : APP_REPLICA_HEALTHY;
    one->state = (char *)(uintptr_t)(completed                       ? "completed"
                                     : one->desired == 0             ? idle_state(v, p)
                                     : lacks && p->waiting           ? "waiting"
                                     : lacks && one->healthy > 0     ? "degraded"
                                     : one->sleeping == one->desired ? "sleeping"
                                                                     : state_name(state));
    return state;
}

/* Whether a service waits, and none waits in vain. */
static bool starts_services(const Fly__V1__App *app, const struct app_view *v)
{
    bool waits = false;

    for (size_t i = 0; app->current != NULL && i < app->current->n_processes; i++) {
        const Fly__V1__AppProcess *p = app->current->processes[i];
        if (p->waiting && !app_is_stopped(app, p) && depends_wait_of(app, v, p).failed) {
            return false;
        }
        waits = waits || (p->waiting && !app_is_stopped(app, p));
    }
    for (size_t i = 0; i < app->n_restarts; i++) {
        for (size_t k = 0; k < v->replica_count && app->restarts[i]->after[0] != '\0'; k++) {
            const Fly__V1__AppReplica *r = v->replicas[k];
            waits = waits || (strcmp(r->vm->id, app->restarts[i]->vm) == 0 &&
                              view_state(v, r) == APP_REPLICA_HEALTHY);
        }
    }
    return waits;
}

static void fill_hosts(struct app_status *out, const Fly__V1__App *app, const struct app_view *v)
{
    Fly__V1__AppStatus *pb = &out->pb;

    pb->settled = app->rollout == NULL && app_slots(app, NULL, 0, SLOTS_LEAVING) == 0 &&
                  app_held_slots(app, NULL, 0) == 0 && !starts_services(app, v);
    for (size_t i = 0; i < v->host_count; i++) {
        const struct app_host *host = &v->hosts[i];
        bool involved = app_slots(app, NULL, host->slice, SLOTS_RUNNING) > 0;
        for (size_t k = 0; k < v->replica_count && !involved; k++) {
            involved = v->replicas[k]->slice == host->slice;
        }
        if (host->up == NULL && involved && pb->n_unreachable < APP_UNREACHABLE_MAX) {
            out->unreachable[pb->n_unreachable++] = (char *)(uintptr_t)host->name;
        }
        if (host->up != NULL && !app_is_unmanaged(app) &&
            (!host_acts(host, app) || host->report->busy)) {
            pb->settled = false;
        }
    }
}

/* An app can also be stopped from the beginning, like a restored copy that lacks a password. */
static bool has_been_stopped_by_user(const Fly__V1__App *app)
{
    for (size_t i = 0; i < app->n_history; i++) {
        const Fly__V1__AppEventKind kind = app->history[i]->kind;
        if (kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_STOPPED) {
            return true;
        }
        if (kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_STARTED ||
            kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_DESTROYED) {
            return false;
        }
    }
    return false;
}

void app_status_fill(struct app_status *out, const Fly__V1__App *app, const struct app_view *v)
{
    const Fly__V1__AppRelease *release = app->current != NULL ? app->current : app_target(app);
    Fly__V1__AppStatus *pb = &out->pb;
    char *cause = out->causes[APP_PROCESSES_MAX];
    const char *state = "destroyed";
    bool completed = false; /* some service has */
    bool stopped = app->stopped;
    enum app_replica_state states[APP_PROCESSES_MAX] = {APP_REPLICA_HEALTHY};

    *pb = (Fly__V1__AppStatus)FLY__V1__APP_STATUS__INIT;
    pb->app = (Fly__V1__App *)(uintptr_t)app;
    pb->processes = out->pointers;
    pb->unreachable = out->unreachable;
    pb->replicas = (Fly__V1__AppReplica **)(uintptr_t)v->replicas;
    pb->n_replicas = v->replica_count;
    pb->cause = cause;
    cause[0] = '\0';
    for (size_t i = 0; i < v->replica_count; i++) {
        Fly__V1__AppReplica *r = v->replicas[i];
        const Fly__V1__AppProcess *p = app_process_of(app, r->release, r->digest);
        r->process = p != NULL ? p->name : (char *)(uintptr_t) "";
    }
    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        const enum app_replica_state its = fill_process(out, app, v, p);
        const bool lacks = out->processes[i].cause[0] != '\0';
        states[i] = its;
        completed = completed || is_completed(app, v, p);
        stopped = stopped || p->stopped;
        state = cause[0] == '\0' ? state_name(its) : state;
        if (lacks && (cause[0] == '\0' || waits_first(app, v, p))) {
            state = state_name(its);
            name_cause(p, out->processes[i].cause, cause);
        }
    }
    fill_hosts(out, app, v);
    if (app->rollout != NULL) {
        state = app->current != NULL ? "updating" : "starting";
        explain_rollout(app, v, cause);
    } else if (app_is_pending(app)) {
        state = "pending";
        (void)snprintf(cause, CAUSE_SIZE, "it has no release yet%s",
                       app_first_failure(app) != NULL ? ", because its deploy failed" : "");
    } else if (release != NULL && pb->desired == 0) {
        state = idle_state(v, NULL);
        (void)snprintf(cause, CAUSE_SIZE,
                       stopped && has_been_stopped_by_user(app) ? "stopped by a user"
                       : stopped                                ? "stopped until a user starts it"
                       : completed                              ? "its services have completed"
                                                                : "scaled to 0");
        if (app->restoring != NULL) {
            (void)snprintf(cause, CAUSE_SIZE, "its restore from backup %.64s has not finished",
                           app->restoring->backup);
        }
    } else if (pb->healthy > 0 && pb->healthy < pb->desired) {
        state = "degraded";
    } else if (pb->sleeping > 0 && pb->sleeping == pb->desired) {
        state = "sleeping";
    }
    pb->state = (char *)(uintptr_t)state;
    app_health_judge(&out->health, pb, states, v);
}
