#include "node/platform/apps/core/health/health.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/machine.h"
#include "node/platform/apps/core/ports.h"
#include "node/platform/apps/core/services/depends.h"
#include "proto/model/local_cron.h"

#define KIND(name) FLY__V1__APP_PROBLEM_KIND__APP_PROBLEM_##name
#define REASON(name) FLY__V1__VM_REASON__VM_REASON_##name

/* From the best to the worst. */
enum level { HEALTHY, IDLE, WARNING, PENDING, DEGRADED, UNKNOWN, DOWN };

struct judge {
    struct app_health *out;
    Fly__V1__AppStatus *status;
    const Fly__V1__App *app;
    const struct app_view *v;
    enum level level;
};

static void lower(struct judge *j, enum level level)
{
    j->level = level > j->level ? level : j->level;
}

/* Counts a case. Returns the problem if this case describes it: the first case does, or else the
 * first one that alerts. */
static struct app_problem *add(struct judge *j, Fly__V1__AppProblemKind kind, enum level level,
                               bool alerts)
{
    struct app_problem *problem = &j->out->problems[kind - 1];
    const bool describes = problem->count++ == 0 || (alerts && !problem->pb.alerts);

    lower(j, level);
    problem->degrades = problem->degrades || level >= DEGRADED;
    problem->pb.alerts = problem->pb.alerts || alerts;
    return describes ? problem : NULL;
}

/* `problem` may be NULL. The fix is `command` and `argument`. */
__attribute__((format(printf, 4, 5))) static void describe(struct app_problem *problem,
                                                           const char *command,
                                                           const char *argument, const char *format,
                                                           ...)
{
    va_list values;

    if (problem != NULL) {
        va_start(values, format);
        (void)vsnprintf(problem->text, sizeof problem->text, format, values);
        va_end(values);
        (void)snprintf(problem->fix, sizeof problem->fix, "%s%s%s", command,
                       argument[0] != '\0' ? " " : "", argument);
    }
}

/* --- missing replicas --- */

/* A host counts a wait from its return. If the wait began then, the absence is a part of it. Only
 * the nodes that stayed know how long that took. */
static int64_t with_absence(const struct app_view *v, uint32_t slice, int64_t waited_ms)
{
    enum { SLACK_MS = 5000 };
    int64_t absence_ms = 0;

    for (size_t i = 0; i < v->report_count; i++) {
        for (size_t k = 0; k < v->reports[i]->n_returns; k++) {
            const Fly__V1__AppHostReturn *seen = v->reports[i]->returns[k];
            const int64_t gap_ms = waited_ms - seen->back_ms;
            if (seen->slice == slice && gap_ms >= -SLACK_MS && gap_ms <= SLACK_MS &&
                seen->absence_ms > absence_ms) {
                absence_ms = seen->absence_ms;
            }
        }
    }
    return waited_ms + absence_ms;
}

/* -1: the host has what it should have, or does not measure waits. */
static int64_t wait_on(const struct judge *j, const struct app_host *host,
                       const Fly__V1__AppProcess *p)
{
    if (host->up == NULL) {
        const bool involved =
            p->slice == host->slice || app_slots(j->app, p, host->slice, SLOTS_ACTIVE) > 0;
        return involved ? host->away_ms : -1;
    }
    for (size_t i = 0; host->report != NULL && i < host->report->n_waits; i++) {
        if (strcmp(host->report->waits[i]->process, p->name) == 0) {
            return with_absence(j->v, host->slice, host->report->waits[i]->waited_ms);
        }
    }
    return -1;
}

/* An outage began when the last host lost its replicas, and a shortage when the first one did. */
static int64_t wait_of(const struct judge *j, const Fly__V1__AppProcess *p, bool outage)
{
    int64_t found_ms = -1;

    for (size_t i = 0; i < j->v->host_count; i++) {
        const int64_t ms = wait_on(j, &j->v->hosts[i], p);
        if (ms >= 0 && (found_ms < 0 || (outage ? ms < found_ms : ms > found_ms))) {
            found_ms = ms;
        }
    }
    return found_ms;
}

/* -1: only the rollout's own time limits apply. */
static int64_t limit_of(const Fly__V1__App *app, const Fly__V1__AppProcess *p, bool outage)
{
    const bool is_called =
        p->web || p->n_publish > 0 ||
        (depends_has_dependents(app->current, p) && !depends_is_job(app->current, p) &&
         !depends_is_optional(app->current, p));

    if (outage && is_called) {
        return APP_OUTAGE_LIMIT_MS;
    }
    return app->rollout != NULL ? -1 : APP_START_LIMIT_MS + (int64_t)p->start_period_ms;
}

/* The restart that follows failed health checks continues the outage, and is no new start. */
static bool is_failing(const struct judge *j, const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; i < j->v->replica_count && j->app->rollout == NULL; i++) {
        const Fly__V1__AppReplica *r = j->v->replicas[i];
        if (r->failed_check && app_process_is(p, r->release, r->digest)) {
            return true;
        }
    }
    return false;
}

static void judge_process(struct judge *j, const Fly__V1__AppProcess *p,
                          Fly__V1__AppProcessStatus *seen, enum app_replica_state state)
{
    const bool outage = seen->healthy == 0;
    const int64_t waited_ms = wait_of(j, p, outage);
    const int64_t limit_ms = limit_of(j->app, p, outage);
    const bool overdue = limit_ms >= 0 && waited_ms >= limit_ms;
    const bool has_no_host = app_slots(j->app, p, 0, SLOTS_ACTIVE) < p->count && !p->waiting;
    const bool waits = j->app->rollout != NULL || (state == APP_REPLICA_STARTING && !has_no_host) ||
                       state == APP_REPLICA_STOPPING;
    const bool fails = outage && is_failing(j, p);

    if (waits && !overdue && !fails) {
        lower(j, PENDING);
        return;
    }
    const enum level level = !outage ? DEGRADED : state == APP_REPLICA_UNKNOWN ? UNKNOWN : DOWN;
    struct app_problem *problem = add(j, KIND(REPLICAS), level, outage);
    if (waits && overdue) {
        describe(problem, "flyrpc apps show", j->app->name, "%s; %s has %s for more than %lld s",
                 j->status->cause, p->name, outage ? "been down" : "lacked a replica",
                 (long long)limit_ms / 1000);
        if (strcmp(seen->state, "starting") == 0) {
            seen->state = (char *)(uintptr_t) "unhealthy";
        }
    } else {
        describe(problem, "flyrpc apps show", j->app->name, "%s", j->status->cause);
    }
    if ((outage && overdue) || (fails && waited_ms >= APP_FAILING_LIMIT_MS)) {
        j->out->problems[KIND(REPLICAS) - 1].pb.overdue = true;
    }
}

/* --- replicas that run --- */

/* NULL: this edge reaches the replica. */
static const Fly__V1__AppBlockedReplica *blocked_in(const Fly__V1__AppReport *report,
                                                    const Fly__V1__AppReplica *r)
{
    for (size_t i = 0; i < report->n_blocked; i++) {
        if (strcmp(report->blocked[i]->vm, r->vm->id) == 0) {
            return report->blocked[i];
        }
    }
    return NULL;
}

static void judge_edge(struct judge *j, const Fly__V1__AppReport *report)
{
    const Fly__V1__AppBlockedReplica *first = NULL;
    const char *host = "";
    bool reaches_one = false;
    char ports[APP_TEXT_SIZE];

    for (size_t i = 0; report->n_blocked > 0 && i < j->v->replica_count; i++) {
        const Fly__V1__AppReplica *r = j->v->replicas[i];
        if (r->vm->port == 0 || view_state(j->v, r) != APP_REPLICA_HEALTHY) {
            continue;
        }
        const Fly__V1__AppBlockedReplica *blocked = blocked_in(report, r);
        reaches_one = reaches_one || blocked == NULL;
        if (blocked != NULL && first == NULL) {
            first = blocked;
            host = view_host(j->v, r->slice)->name;
        }
    }
    if (first != NULL) {
        (void)snprintf(ports, sizeof ports, "%u on %.63s for all nodes, and check its HAProxy",
                       first->port, host);
        describe(add(j, KIND(PATH), DEGRADED, !reaches_one), "open TCP port", ports,
                 "edge %.63s cannot reach port %u on %.63s%s", first->edge, first->port, host,
                 reaches_one ? "" : ", so it cannot serve the app");
    }
}

static void judge_requests(struct judge *j, const Fly__V1__AppFailingRequests *failing)
{
    if (failing != NULL) {
        describe(
            add(j, KIND(REQUESTS), DEGRADED, true), "flyrpc logs", j->app->name,
            "%llu of the last %llu requests through edge %.63s got a 5xx status or no response",
            (unsigned long long)failing->failed, (unsigned long long)failing->requests,
            failing->edge);
        j->out->problems[KIND(REQUESTS) - 1].pb.overdue = true;
    }
}

static bool leads_to(const struct judge *j, const Fly__V1__AppBlockedPort *port,
                     const Fly__V1__AppReplica *r)
{
    const Fly__V1__AppProcess *p = app_process_of(j->app, r->release, r->digest);
    struct app_claim claims[APP_CLAIMS_MAX];
    const size_t count = app_claims(j->app, claims);

    if (p == NULL || app_is_stopped(j->app, p) || view_state(j->v, r) != APP_REPLICA_HEALTHY) {
        return false;
    }
    for (size_t i = 0; i < count && !port->proxy; i++) {
        if (claims[i].port == port->port && claims[i].udp == (port->udp != 0)) {
            return app_claim_target(p, claims[i]) != 0;
        }
    }
    return port->proxy && p->web;
}

static bool is_cut_off(const Fly__V1__AppReport *report, const Fly__V1__AppBlockedPort *port,
                       uint32_t slice)
{
    for (size_t i = 0; i < report->n_blocked_ports; i++) {
        const Fly__V1__AppBlockedPort *other = report->blocked_ports[i];
        if (other->port == port->port && other->udp == port->udp &&
            (other->slice == 0 || other->slice == slice)) {
            return true;
        }
    }
    return false;
}

/* A port without a healthy replica behind it adds nothing to the problem of the missing replica. */
static void judge_port(struct judge *j, const Fly__V1__AppReport *report,
                       const Fly__V1__AppBlockedPort *port)
{
    const char *protocol = port->udp ? "/udp" : "";
    bool matters = false;
    bool reaches_one = false;

    for (size_t i = 0; i < j->v->replica_count; i++) {
        const Fly__V1__AppReplica *r = j->v->replicas[i];
        if (leads_to(j, port, r)) {
            matters = matters || port->slice == 0 || port->slice == r->slice;
            reaches_one = reaches_one || !is_cut_off(report, port, r->slice);
        }
    }
    /* A host's proxy accepts connections while it hangs, so the edges keep using it. */
    struct app_problem *problem =
        matters ? add(j, KIND(PATH), DEGRADED, !reaches_one || port->proxy) : NULL;
    if (port->slice == 0 || port->proxy) {
        describe(problem, port->fix, "", "%s %.63s cannot serve port %u%s: %s",
                 port->slice == 0 ? "edge" : "host", port->node, port->port, protocol, port->cause);
    } else {
        describe(problem, port->fix, "",
                 "edge %.63s cannot reach the replicas of port %u%s on %.63s: %s", port->node,
                 port->port, protocol, view_host(j->v, port->slice)->name, port->cause);
    }
}

static void judge_replica(struct judge *j, const Fly__V1__AppReplica *r)
{
    const Fly__V1__Vm *vm = r->vm;
    const bool was_killed =
        r->restarted_lately && (vm->reason == REASON(MEMORY) || vm->reason == REASON(HOST_MEMORY));

    if (r->restart_loop && !app_vm_exited(vm)) {
        describe(add(j, KIND(RESTARTS), DEGRADED, true), "flyrpc logs", vm->id,
                 "%s keeps restarting: replica %s has restarted %u times", r->process, vm->id,
                 vm->restarts);
    } else if (r->flapping && !app_vm_exited(vm)) {
        describe(add(j, KIND(FLAPPING), DEGRADED, true), "flyrpc logs", vm->id,
                 "%s keeps failing its health check and recovering, in replica %s", r->process,
                 vm->id);
    }
    if (vm->reason == REASON(DISK) && app_vm_state(vm) == APP_REPLICA_HEALTHY) {
        describe(add(j, KIND(DISK), WARNING, true), "flyrpc exec", vm->id,
                 "the disk of replica %s is full", vm->id);
    }
    if (vm->reason == REASON(VOLUME_READ_ONLY) && !app_vm_exited(vm)) {
        describe(
            add(j, KIND(DISK), DEGRADED, true),
            "free disk space on that host; if the app does not recover by itself: flyrpc restart",
            j->app->name, "a volume of replica %s is read-only after a write error on %.63s",
            vm->id, view_host(j->v, r->slice)->name);
    }
    if (was_killed || vm->reason == REASON(CHILD_MEMORY)) {
        describe(add(j, KIND(MEMORY), WARNING, true), "give it more memory, or see flyrpc logs",
                 vm->id, "%s%s was killed for lack of memory within the last hour, in replica %s",
                 was_killed ? "" : "a process of ", r->process, vm->id);
    }
}

/* --- schedules and stopped services --- */

static bool is_stuck(const struct judge *j, const Fly__V1__AppSchedule *schedule,
                     uint32_t running_s)
{
    const int64_t wall_ms = j->v->wall_ms;
    struct local_cron cron;

    if (running_s < APP_RUN_LIMIT_S || !local_cron_parse(schedule->times, &cron)) {
        return false;
    }
    /* These offsets are from the deploy, and may be wrong by an hour. */
    (void)local_cron_parse_offsets(j->app->current->zone_offsets, &cron.offsets);
    const int64_t slack_ms = cron.offsets.change_s != 0 ? 3600000 : 0;
    return local_cron_next(&cron, wall_ms - (int64_t)running_s * 1000 + slack_ms) + slack_ms <=
           wall_ms;
}

static void judge_schedule(struct judge *j, const Fly__V1__AppSchedule *schedule)
{
    const Fly__V1__AppScheduleReport *found = NULL;

    for (size_t i = 0; i < j->v->report_count; i++) {
        const Fly__V1__AppReport *report = j->v->reports[i];
        for (size_t k = 0; k < report->n_schedules; k++) {
            if (strcmp(report->schedules[k]->name, schedule->name) == 0) {
                found = report->schedules[k];
            }
        }
    }
    if (found == NULL) {
        j->out->pb.knows_schedules = false;
    } else if (is_stuck(j, schedule, found->running_s)) {
        describe(add(j, KIND(SCHEDULE), WARNING, true), "to end the run: flyrpc restart",
                 j->app->name, "a run of the schedule %s has not ended after %u hours",
                 schedule->name, found->running_s / 3600);
    } else if (found->failed_job[0] != '\0') {
        describe(add(j, KIND(SCHEDULE), WARNING, !found->interrupted),
                 "fix the command; to run it again now: flyrpc work retry", found->failed_job,
                 "the last run of the schedule %s failed: %s", schedule->name, found->error);
    } else if (found->lacks_time_zone[0] != '\0') {
        describe(add(j, KIND(SCHEDULE), WARNING, true),
                 "install or update the package tzdata (for an old name, tzdata-legacy) on",
                 found->lacks_time_zone,
                 "the schedule %s may miss a change of daylight saving time: node %s lacks the "
                 "time zone %s",
                 schedule->name, found->lacks_time_zone, j->app->current->time_zone);
    }
}

static void judge_stopped(struct judge *j, const Fly__V1__AppProcess *p)
{
    char service[APP_TEXT_SIZE];

    if (p->stopped && p->count > 0 && !p->completed && !depends_is_job(j->app->current, p)) {
        (void)snprintf(service, sizeof service, "%s/%s, or scale it to 0", j->app->name, p->name);
        describe(add(j, KIND(STOPPED), WARNING, false), "flyrpc start", service,
                 "the service %s is stopped", p->name);
    }
}

static void judge_machine(struct judge *j, const Fly__V1__AppProcess *p)
{
    const struct app_host *host = machine_find_other(j->app, j->v, p);

    if (host != NULL) {
        describe(add(j, KIND(MACHINE), WARNING, false),
                 "move its volumes back, or change the setting with flyrpc apps set", j->app->name,
                 "%s runs on %s, although its machine is %s", p->name, host->name, p->machine);
    }
}

static void judge_release(struct judge *j, const enum app_replica_state *states)
{
    const Fly__V1__AppRelease *release = j->app->current;
    const struct app_view *v = j->v;

    for (size_t i = 0; i < release->n_processes; i++) {
        Fly__V1__AppProcessStatus *seen = j->status->processes[i];
        if (seen->healthy < seen->desired) {
            judge_process(j, release->processes[i], seen, states[i]);
        }
        if (j->status->desired > 0) {
            judge_stopped(j, release->processes[i]);
        }
        judge_machine(j, release->processes[i]);
    }
    for (size_t i = 0; i < v->replica_count; i++) {
        const Fly__V1__AppReplica *r = v->replicas[i];
        const Fly__V1__AppProcess *p = app_process_of(j->app, r->release, r->digest);
        if (p != NULL && app_release_of(j->app, p) == release && !app_is_stopped(j->app, p) &&
            r->vm->want == FLY__V1__VM_WANT__VM_WANT_RUN && view_host(v, r->slice)->up != NULL) {
            judge_replica(j, r);
        }
    }
    for (size_t i = 0; i < v->report_count && j->status->desired > 0; i++) {
        judge_edge(j, v->reports[i]);
        judge_requests(j, v->reports[i]->failing);
        for (size_t k = 0; k < v->reports[i]->n_blocked_ports; k++) {
            judge_port(j, v->reports[i], v->reports[i]->blocked_ports[k]);
        }
    }
    for (size_t i = 0; i < release->n_schedules && j->status->processes[0]->desired > 0; i++) {
        judge_schedule(j, release->schedules[i]);
    }
}

/* --- the result --- */

static void list_problems(struct app_health *out)
{
    for (size_t i = 0; i < APP_PROBLEMS_MAX; i++) {
        struct app_problem *problem = &out->problems[i];
        const size_t used = strlen(problem->text);
        if (problem->count > 1 && problem->pb.kind != KIND(REPLICAS)) {
            (void)snprintf(problem->text + used, sizeof problem->text - used, " (and %u more)",
                           problem->count - 1);
        }
        if (problem->count > 0) {
            out->pointers[out->pb.n_problems++] = &problem->pb;
        }
    }
}

/* The first problem that is more than a warning, or else the first. NULL: there is none. */
static const Fly__V1__AppProblem *main_problem(const struct app_health *out)
{
    for (size_t i = 0; i < APP_PROBLEMS_MAX; i++) {
        if (out->problems[i].degrades) {
            return &out->problems[i].pb;
        }
    }
    return out->pb.n_problems > 0 ? out->pointers[0] : NULL;
}

static void correct_state(const struct judge *j)
{
    Fly__V1__AppStatus *status = j->status;
    const Fly__V1__AppProblem *first = main_problem(j->out);

    if (first != NULL && (status->cause[0] == '\0' || first->kind == KIND(REPLICAS))) {
        status->cause = first->text;
    }
    if (first != NULL && first->kind == KIND(REPLICAS) && strcmp(status->state, "starting") == 0) {
        status->state = (char *)(uintptr_t) "unhealthy";
    }
    if (j->level == DEGRADED && j->app->rollout == NULL && status->healthy == status->desired) {
        status->state = (char *)(uintptr_t) "degraded";
    }
}

void app_health_judge(struct app_health *out, Fly__V1__AppStatus *status,
                      const enum app_replica_state *states, const struct app_view *v)
{
    static const char *const names[] = {
        [HEALTHY] = "healthy", [IDLE] = "idle",         [WARNING] = "warning",
        [PENDING] = "pending", [DEGRADED] = "degraded", [UNKNOWN] = "unknown",
        [DOWN] = "down",
    };
    struct judge j = {out, status, status->app, v, status->desired > 0 ? HEALTHY : IDLE};

    out->pb = (Fly__V1__AppHealth)FLY__V1__APP_HEALTH__INIT;
    out->pb.problems = out->pointers;
    out->pb.knows_schedules = true;
    for (size_t i = 0; i < APP_PROBLEMS_MAX; i++) {
        struct app_problem *problem = &out->problems[i];
        *problem = (struct app_problem){.pb = FLY__V1__APP_PROBLEM__INIT};
        problem->pb.kind = (Fly__V1__AppProblemKind)(i + 1);
        problem->pb.text = problem->text;
        problem->pb.fix = problem->fix;
    }
    if (j.app->current != NULL) {
        judge_release(&j, states);
    } else if (j.app->rollout != NULL) {
        lower(&j, PENDING);
    }
    list_problems(out);
    correct_state(&j);
    out->pb.level = (char *)(uintptr_t)names[j.level];
    status->health = &out->pb;
}
