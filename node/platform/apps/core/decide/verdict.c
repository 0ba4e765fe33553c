#include "node/platform/apps/core/decide/verdict.h"

#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/in_place.h"
#include "node/platform/apps/core/services/depends.h"
#include "node/platform/apps/core/services/verdict_services.h"
#include "proto/base/fnv.h"
#include "proto/model/first_answer.h"
#include "proto/model/min_uptime_limits.h"

enum {
    WARM_UP_MS = 10000,   /* for 502 and 503, which servers send while they start */
    RECOVERED_MS = 10000, /* for a service that has crashed to prove that it keeps running */
    PROBE_MS = 6000,      /* for a host to report a response */
};

uint32_t verdict_baseline(const Fly__V1__App *app, const struct app_view *v)
{
    const Fly__V1__AppProcess *probed = app_probed(app);
    const Fly__V1__AppProcess *old =
        probed != NULL ? app_process_named(app->current, probed->name) : NULL;
    bool awaited = false;
    bool answered = false;

    for (size_t i = 0; old != NULL && old->web && i < v->replica_count; i++) {
        const Fly__V1__AppReplica *r = v->replicas[i];
        if (!app_process_is(old, r->release, r->digest) ||
            view_state(v, r) != APP_REPLICA_HEALTHY) {
            continue;
        }
        if (r->http_status > VERDICT_NO_RESPONSE) {
            return r->http_status;
        }
        awaited = true;
        answered = answered || r->http_status != 0;
    }
    return awaited && !answered ? 0 : VERDICT_NO_RESPONSE;
}

/* The new replicas on reachable hosts. */
struct tally {
    bool has_run; /* as in struct app_timers */
    uint32_t desired;
    uint32_t present;
    uint32_t good;
    uint32_t restarts;
    int64_t observe_ms;         /* for how long they must prove that they keep running */
    uint64_t observed;          /* a hash of those that need a minimum uptime, in any order */
    const Fly__V1__Vm *crashed; /* each of these is any one such replica */
    const Fly__V1__Vm *waiting;
    const Fly__V1__Vm *restarted;
    const Fly__V1__AppProcess *held;  /* a service that waits for its dependencies */
    const Fly__V1__AppReplica *worst; /* by its HTTP status */
};

static void count_service(struct app_draft *d, const Fly__V1__AppProcess *p, const Fly__V1__Vm *vm,
                          struct tally *t)
{
    const enum service_outcome outcome = verdict_of_service(&d->app, p, vm);
    char how[APP_TEXT_SIZE];

    if (outcome == SERVICE_EXCUSED) {
        app_vm_describe(vm, how);
        (void)snprintf(d->warning, sizeof d->warning, "the optional service %.63s %.200s", p->name,
                       how);
    }
    if (outcome == SERVICE_EXCUSED || app_vm_exited(vm) ||
        depends_is_optional(&d->next.pb, p)) { /* no reason to observe it for longer */
        t->restarts -= vm->restarts;
    }
    t->good += outcome == SERVICE_GOOD || outcome == SERVICE_EXCUSED;
    t->crashed = outcome == SERVICE_CRASHED ? vm : t->crashed;
    t->waiting = outcome == SERVICE_PENDING ? vm : t->waiting;
}

/* The worker's last run has ended with code 0, and its restart policy may have started it again. */
static bool has_ended_well(const Fly__V1__AppProcess *p, const Fly__V1__Vm *vm,
                           enum app_replica_state state)
{
    const bool has_restarted = vm->restarts > 0 && !app_vm_exited(vm) && vm->exit_code == 0 &&
                               vm->signal == 0 && vm->reason == FLY__V1__VM_REASON__VM_REASON_NONE;

    return !p->web && !p->checked && vm->want == FLY__V1__VM_WANT__VM_WANT_RUN &&
           state != APP_REPLICA_UNKNOWN && (state == APP_REPLICA_STOPPED || has_restarted);
}

static void count_replica(struct app_draft *d, const struct app_view *v,
                          const Fly__V1__AppProcess *p, const Fly__V1__AppReplica *r,
                          struct tally *t)
{
    const enum app_replica_state state = view_state(v, r);
    const bool ended_well = t->has_run && has_ended_well(p, r->vm, state);
    const bool finished = state == APP_REPLICA_STOPPED && !p->checked &&
                          (d->app.current == NULL || ended_well) &&
                          r->vm->want == FLY__V1__VM_WANT__VM_WANT_RUN;

    if (ended_well && state != APP_REPLICA_STOPPED && !depends_is_job(&d->next.pb, p)) {
        t->good++;
        t->present++;
        return;
    }
    t->restarts += r->vm->restarts;
    t->restarted = r->vm->restarts > 0 ? r->vm : t->restarted;
    if (p->service != NULL && !app_vm_given_up(r->vm) && state != APP_REPLICA_UNKNOWN) {
        count_service(d, p, r->vm, t);
    } else if (finished) {
        (void)snprintf(d->warning, sizeof d->warning, "replica %s has already exited, with code 0",
                       r->vm->id);
        t->good++;
    } else if (app_vm_given_up(r->vm) || state == APP_REPLICA_UNKNOWN) {
        return;
    } else if (state >= APP_REPLICA_FAILED || (!p->checked && r->vm->restarts > 0)) {
        t->crashed = r->vm;
    } else if (state != APP_REPLICA_HEALTHY) {
        t->waiting = r->vm;
    } else {
        t->good++;
    }
    t->present++;
    if (p == app_probed(&d->app) && (t->worst == NULL || r->http_status > t->worst->http_status)) {
        t->worst = r;
    }
}

/* For how long the new replicas of a process must keep running. */
static int64_t observation_ms(const struct app_draft *d, const Fly__V1__AppProcess *p)
{
    const bool is_first = d->app.current == NULL;
    const bool may_end =
        p->one_off || depends_is_job(&d->next.pb, p) || depends_is_optional(&d->next.pb, p);

    if (p->site || (p->checked && is_first)) {
        return 0;
    }
    if (p->checked || is_first || may_end) {
        return APP_OBSERVE_MS;
    }
    return d->rollout.min_uptime_ms != 0 ? d->rollout.min_uptime_ms : MIN_UPTIME_DEFAULT_MS;
}

static struct tally count_all(struct app_draft *d, const struct app_view *v, bool has_run)
{
    struct tally t = {.has_run = has_run};

    for (size_t i = 0; i < d->next.pb.n_processes; i++) {
        const Fly__V1__AppProcess *p = &d->next.processes[i];
        const uint32_t before = t.good;
        const uint32_t desired = d->rollout.in_place ? in_place_slots(&d->app, p) : p->count;
        t.held = p->waiting ? p : t.held;
        if (p->waiting || p->completed || p->stopped || app_is_kept(&d->app, p)) {
            continue;
        }
        t.desired += desired;
        if (desired > 0 && observation_ms(d, p) > t.observe_ms) {
            t.observe_ms = observation_ms(d, p);
        }
        for (size_t k = 0; k < v->replica_count; k++) {
            const Fly__V1__AppReplica *r = v->replicas[k];
            const uint32_t slots = app_process_is(p, r->release, r->digest)
                                       ? app_slots(&d->app, p, r->slice, SLOTS_ACTIVE)
                                       : 0;
            /* a surplus replica that its host is stopping has not crashed */
            const bool surplus = r->vm->want == FLY__V1__VM_WANT__VM_WANT_STOP && slots > 0 &&
                                 (view_replicas(v, p, r->slice) > slots ||
                                  !host_acts(view_host(v, r->slice), &d->app) ||
                                  view_host(v, r->slice)->report->busy);
            if (slots > 0 && !surplus) {
                count_replica(d, v, p, r, &t);
                t.observed +=
                    observation_ms(d, p) > APP_OBSERVE_MS ? fly_fnv64_text(0, r->vm->id) : 0;
            }
        }
        t.good = t.good - before > desired ? before + desired : t.good;
    }
    return t;
}

Fly__V1__Cause verdict_exit_cause(const Fly__V1__Vm *vm)
{
    enum { EXIT_NOT_FOUND = 127 };

    if (!app_vm_shows_exit_code(vm)) {
        return CAUSE(OTHER);
    }
    if (vm->exit_code == EXIT_NOT_FOUND) {
        return CAUSE(PROGRAM_MISSING);
    }
    return vm->exit_code == 0 ? CAUSE(PROGRAM_FINISHED) : CAUSE(OTHER);
}

static void fail_for(struct verdict *out, Fly__V1__AppFailure failure, const Fly__V1__Vm *vm,
                     const char *suffix)
{
    char how[APP_TEXT_SIZE];

    app_vm_describe(vm, how);
    out->failure = failure;
    out->cause_kind = verdict_exit_cause(vm);
    out->vm = vm->id;
    (void)snprintf(out->cause, sizeof out->cause, "replica %s %s%s", vm->id, how, suffix);
}

static void fail_overdue(const struct tally *t, int64_t waited_ms, struct verdict *out)
{
    if (t->waiting == NULL) {
        out->failure = FLY__V1__APP_FAILURE__APP_FAILURE_HOST;
        (void)snprintf(out->cause, sizeof out->cause,
                       "the hosts started only %u of %u replicas within %lld s", t->present,
                       t->desired, (long long)waited_ms / 1000);
    } else if (t->waiting->restarts > 0) {
        fail_for(out, FLY__V1__APP_FAILURE__APP_FAILURE_CRASH, t->waiting, "");
    } else if (t->waiting->reason == FLY__V1__VM_REASON__VM_REASON_VOLUME_LEASE) {
        out->failure = FLY__V1__APP_FAILURE__APP_FAILURE_TIMEOUT;
        out->cause_kind = CAUSE(VOLUME_MISSING); /* the program is not to blame */
        (void)snprintf(out->cause, sizeof out->cause,
                       "the host of replica %s did not get the right to write to its volume within "
                       "%lld s: see `flyrpc volume list`",
                       t->waiting->id, (long long)waited_ms / 1000);
    } else {
        out->failure = FLY__V1__APP_FAILURE__APP_FAILURE_TIMEOUT;
        out->vm = t->waiting->id;
        (void)snprintf(out->cause, sizeof out->cause,
                       "replica %s did not become healthy within %lld s", t->waiting->id,
                       (long long)waited_ms / 1000);
    }
}

/* judge_http for an app's first release. With 501, a server only says that it has no GET. */
static bool judge_first_http(struct app_draft *d, const struct tally *t, int64_t healthy_for_ms,
                             struct verdict *out)
{
    const uint32_t status = t->worst->http_status;
    const bool rejects_host = status == 400 && d->rollout.baseline == FIRST_ANSWER_KNOWN_HOST;
    const int64_t warm_up_ms =
        (int64_t)app_probed(&d->app)->start_period_ms + VERDICT_FIRST_ANSWER_MS;

    if (status == 400 && !rejects_host) {
        (void)snprintf(d->warning, sizeof d->warning,
                       "replica %s answers GET / with 400; if the app checks host names, as Django "
                       "does, allow the name of its address",
                       t->worst->vm->id);
    }
    if (!rejects_host && (status < 500 || status == 501)) {
        return status != 0 || healthy_for_ms >= VERDICT_FIRST_ANSWER_MS + PROBE_MS;
    }
    if (rejects_host || healthy_for_ms >= warm_up_ms) {
        out->cause_kind = rejects_host ? CAUSE(HOST_NAME_REJECTED) : CAUSE(OTHER);
        out->failure = FLY__V1__APP_FAILURE__APP_FAILURE_HTTP;
        out->vm = t->worst->vm->id;
        (void)snprintf(out->cause, sizeof out->cause, "the app answers GET / with %u%s", status,
                       rejects_host ? ", because it does not accept its host name" : "");
    }
    return false;
}

/* Returns whether the answers to GET / allow the release. */
static bool judge_http(struct app_draft *d, const struct app_view *v, const struct tally *t,
                       int64_t healthy_for_ms, struct verdict *out)
{
    const uint32_t status = t->worst->http_status;
    Fly__V1__AppRollout *rollout = &d->rollout;

    if (d->app.current == NULL) {
        return judge_first_http(d, t, healthy_for_ms, out);
    }

    if (status < 500) {
        return status != 0 || healthy_for_ms >= PROBE_MS;
    }
    if (!rollout->compares) {
        rollout->compares = true;
        d->changed = true;
        return false;
    }
    const uint32_t baseline =
        rollout->baseline != 0 ? rollout->baseline : verdict_baseline(&d->app, v);
    if (baseline == 0 && healthy_for_ms < (int64_t)2 * PROBE_MS) {
        return false;
    }
    if (baseline <= VERDICT_NO_RESPONSE || baseline >= 500) {
        (void)snprintf(d->warning, sizeof d->warning,
                       "replica %s answers GET / with %u; the previous release did no better",
                       t->worst->vm->id, status);
        return true;
    }
    const int64_t warm_up_ms = (int64_t)app_probed(&d->app)->start_period_ms + WARM_UP_MS;
    if (healthy_for_ms >= (status == 502 || status == 503 ? warm_up_ms : APP_OBSERVE_MS)) {
        out->failure = FLY__V1__APP_FAILURE__APP_FAILURE_HTTP;
        out->vm = t->worst->vm->id;
        (void)snprintf(
            out->cause, sizeof out->cause,
            "the new release answers GET / with %u, but the previous release answered %u", status,
            baseline);
    }
    return false;
}

/* Puts the name of the failed replica's service before the cause. */
static void name_service(const Fly__V1__App *app, const struct app_view *v, struct verdict *out)
{
    char cause[sizeof out->cause];

    for (size_t i = 0; i < v->replica_count; i++) {
        const Fly__V1__AppReplica *r = v->replicas[i];
        const Fly__V1__AppProcess *p =
            r->vm->id == out->vm ? app_process_of(app, r->release, r->digest) : NULL;
        if (p != NULL && p->service != NULL) {
            (void)snprintf(cause, sizeof cause, "%.63s: %.500s", p->name, out->cause);
            memcpy(out->cause, cause, sizeof cause);
        }
    }
}

static void fail_held(const struct app_draft *d, const struct app_view *v,
                      const Fly__V1__AppProcess *p, int64_t waited_ms, struct verdict *out)
{
    struct depends_wait wait = depends_wait_of(&d->app, v, p);

    for (size_t i = 0; i < APP_PROCESSES_MAX && wait.on != NULL && wait.on->waiting; i++) {
        p = wait.on;
        wait = depends_wait_of(&d->app, v, p);
    }
    if (wait.on != NULL) {
        out->failure = FLY__V1__APP_FAILURE__APP_FAILURE_TIMEOUT;
        (void)snprintf(out->cause, sizeof out->cause, "%s waited %lld s for %s to %s", p->name,
                       (long long)waited_ms / 1000, wait.on->name, depends_goal(wait.condition));
    }
}

/* Every replica that is due is good at this moment. */
static void judge_good(struct app_draft *d, const struct app_view *v, const struct tally *t,
                       struct app_timers *timers, struct verdict *out)
{
    const bool recovers = d->next.processes[0].service != NULL && t->restarts > 0;

    /* Between two looks, a replica may have been replaced by one that is already running. */
    if (timers->healthy_ms == 0 || timers->observed != t->observed) {
        timers->healthy_ms = v->boot_ms;
        timers->observed = t->observed;
        timers->restarts = t->restarts;
    }
    const int64_t healthy_for_ms = v->boot_ms - v->age_ms - timers->healthy_ms;
    timers->has_run = timers->has_run || healthy_for_ms >= APP_OBSERVE_MS;
    out->deployed = (t->worst == NULL || judge_http(d, v, t, healthy_for_ms, out)) &&
                    (t->observe_ms == 0 || healthy_for_ms >= t->observe_ms) &&
                    (!recovers || healthy_for_ms >= RECOVERED_MS);
    out->observes_long = healthy_for_ms >= RECOVERED_MS && healthy_for_ms < t->observe_ms;
}

void verdict_judge(struct app_draft *d, const struct app_view *v, int64_t overdue_ms,
                   struct app_timers *timers, struct verdict *out)
{
    const Fly__V1__AppFailure crash = FLY__V1__APP_FAILURE__APP_FAILURE_CRASH;
    const struct tally t = count_all(d, v, timers->has_run);
    const bool complete = t.present >= t.desired;
    const bool relapsed = timers->healthy_ms != 0 && complete && t.restarts > timers->restarts;
    const Fly__V1__Vm *hopeless = verdict_hopeless(&d->app, v, complete, timers);

    *out = (struct verdict){.vm = "", .lacks_replicas = !complete, .waits = t.held != NULL};
    if (t.crashed != NULL || hopeless != NULL) {
        fail_for(out, crash, t.crashed != NULL ? t.crashed : hopeless, "");
    } else if (relapsed && (d->next.processes[0].service == NULL || overdue_ms > 0)) {
        fail_for(out, crash, t.restarted, " right after its start");
    } else if (t.good < t.desired) {
        timers->healthy_ms = 0;
        if (overdue_ms > 0) {
            fail_overdue(&t, overdue_ms, out);
        }
    } else {
        timers->healthy_ms = relapsed ? 0 : timers->healthy_ms;
        judge_good(d, v, &t, timers, out);
        if (t.held != NULL && overdue_ms > 0 && out->failure == 0) {
            fail_held(d, v, t.held, overdue_ms, out);
        }
    }
    name_service(&d->app, v, out);
}
