#include "client/apps/app_findings.h"

#include <stdio.h>
#include <string.h>

#include "client/apps/app_outage.h"
#include "client/apps/app_print.h"
#include "client/lib/app_output/app_state.h"
#include "client/lib/output/shape.h"
#include "proto/base/id.h"
#include "proto/model/compat/sentences.h"
#include "proto/model/git_source.h"

enum { TEXT_SIZE = RPC_TEXT_SIZE + 160 };

#define KIND(name) FLY__V1__APP_PROBLEM_KIND__APP_PROBLEM_##name

bool app_has_outage(const Fly__V1__AppStatus *status)
{
    for (size_t i = 0; i < status->n_processes; i++) {
        if (status->processes[i]->desired > 0 && status->processes[i]->healthy == 0) {
            return true;
        }
    }
    return status->desired > 0 && status->healthy == 0;
}

static void report_replicas(const Fly__V1__AppStatus *status, app_finding *report, void *user)
{
    char words[SHAPE_VM_WORDS_SIZE];
    char problem[TEXT_SIZE];
    char fix[TEXT_SIZE];

    for (size_t i = 0; i < status->n_replicas; i++) {
        const Fly__V1__Vm *vm = status->replicas[i]->vm;
        const enum replica_state state = vm != NULL ? app_state_of_replica(vm) : REPLICA_UNKNOWN;
        if (state == REPLICA_UNHEALTHY || state == REPLICA_FAILED) {
            const struct running running = running_of_vm(vm);
            shape_vm_words(&running, words);
            (void)snprintf(problem, sizeof problem, "replica %.12s of %.64s: %s", vm->id, vm->name,
                           words);
            (void)snprintf(fix, sizeof fix, "flyrpc logs %.12s", vm->id);
            report(user,
                   &(struct finding){.code = FINDING_REPLICA_UNHEALTHY,
                                     .subject = status->app->name,
                                     .target = vm->id,
                                     .summary = problem,
                                     .fix = fix},
                   NULL);
        }
    }
}

/* A replica with a full disk usually stays healthy, although its writes fail. */
static void report_full_disks(const Fly__V1__AppStatus *status, const Fly__V1__AppProblem *judged,
                              app_finding *report, void *user)
{
    char problem[TEXT_SIZE];
    char fix[TEXT_SIZE];

    for (size_t i = 0; i < status->n_replicas; i++) {
        const Fly__V1__Vm *vm = status->replicas[i]->vm;
        if (vm != NULL && vm->state == FLY__V1__VM_STATE__VM_STATE_STARTED && vm->healthy &&
            vm->reason == FLY__V1__VM_REASON__VM_REASON_DISK) {
            (void)snprintf(problem, sizeof problem, "replica %.12s of %.64s: the disk is full",
                           vm->id, status->app->name);
            (void)snprintf(fix, sizeof fix,
                           "if its host is full, free space there; otherwise delete files with "
                           "'flyrpc exec %.12s', or deploy with a larger --disk",
                           vm->id);
            report(user,
                   &(struct finding){.code = FINDING_APP_DISK_FULL,
                                     .subject = status->app->name,
                                     .summary = problem,
                                     .fix = fix},
                   judged);
        }
    }
}

static bool has_read_only_volume(const Fly__V1__AppStatus *status)
{
    for (size_t i = 0; status->health != NULL && i < status->n_replicas; i++) {
        const Fly__V1__Vm *vm = status->replicas[i]->vm;
        if (vm != NULL && vm->reason == FLY__V1__VM_REASON__VM_REASON_VOLUME_READ_ONLY) {
            return true;
        }
    }
    return false;
}

static bool has_standby(const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; i < app->n_standbys; i++) {
        const Fly__V1__AppStandby *entry = app->standbys[i];
        for (size_t k = 0; entry->standby != 0 && k < entry->n_volumes; k++) {
            if (strcmp(entry->volumes[k], p->volumes[0]) == 0) {
                return true;
            }
        }
    }
    return false;
}

static bool has_failed_disk(const Fly__V1__MembersReply *members, const char *host)
{
    for (size_t i = 0; members != NULL && i < members->n_members; i++) {
        if (members->members[i]->disk_failed && strcmp(members->members[i]->name, host) == 0) {
            return true;
        }
    }
    return false;
}

/* The cluster neither lists the host nor misses it. */
static bool is_former_member(const Fly__V1__MembersReply *members, const char *host)
{
    if (members == NULL) {
        return false;
    }
    for (size_t i = 0; i < members->n_members; i++) {
        if (strcmp(members->members[i]->name, host) == 0) {
            return false;
        }
    }
    for (size_t i = 0; i < members->n_missing; i++) {
        if (strcmp(members->missing[i], host) == 0) {
            return false;
        }
    }
    return true;
}

/* Names the remedy that needs the most from the user. */
static void advise_on_outage(const Fly__V1__AppStatus *status, const Fly__V1__MembersReply *members,
                             char fix[static TEXT_SIZE])
{
    const Fly__V1__AppRelease *release = status->app->current;
    const char *host = status->unreachable[0];
    const char *repair =
        has_failed_disk(members, host) ? "repair the disk of" : "start the node on";
    const bool has_name = fly_name_ok(host); /* otherwise the cluster knows only its slice */
    const char *replicated = NULL;           /* a volume with a standby */
    bool has_volume = false;
    bool needs_start = false;
    bool replaces = status->app->protection != NULL; /* also replicas without a port */

    for (size_t i = 0; status->survival != NULL && i < status->app->n_standbys; i++) {
        replaces = replaces || status->app->standbys[i]->failover_s != 0;
    }
    for (size_t i = 0; i < status->n_processes; i++) {
        const Fly__V1__AppProcess *p = app_outage_process(status, status->processes[i]->name);
        if (p != NULL && p->n_volumes > 0) {
            has_volume = true;
            replicated = has_standby(status->app, p) ? p->volumes[0] : replicated;
        } else if (p != NULL && release->failover != FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE) {
            needs_start = needs_start || (!p->web && !replaces) ||
                          release->failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_OFF;
        }
    }
    if (status->survival != NULL) {
        replicated = status->survival->promotable[0] != '\0' ? status->survival->promotable : NULL;
    }
    if (status->survival != NULL && strcmp(status->survival->activity, "failing over") == 0) {
        (void)snprintf(fix, TEXT_SIZE, "wait: the cluster is promoting the standby of %.64s",
                       status->app->name);
    } else if (needs_start) {
        (void)snprintf(fix, TEXT_SIZE, "%s %.64s, or replace its replicas%s: flyrpc start %.64s",
                       repair, host, has_volume ? " that have no volume" : "", status->app->name);
    } else if (replicated != NULL) {
        (void)snprintf(fix, TEXT_SIZE, "%s %.64s, or use the standby: flyrpc volume promote %.63s",
                       repair, host, replicated);
    } else if (has_volume && (is_former_member(members, host) || !has_name)) {
        (void)snprintf(fix, TEXT_SIZE,
                       "if that host was removed or is lost, restore its volumes: "
                       "flyrpc backup restore --app %.64s --skip-existing",
                       status->app->name);
    } else if (has_volume) {
        (void)snprintf(fix, TEXT_SIZE,
                       "%s %.64s; if it is permanently lost: flyrpc machines remove %.64s; then "
                       "restore its volumes: flyrpc backup restore --app %.64s --skip-existing",
                       repair, host, host, status->app->name);
    } else {
        (void)snprintf(fix, TEXT_SIZE,
                       "%s %.64s, or wait: the cluster replaces its replicas if "
                       "another host has capacity",
                       repair, host);
    }
}

/* A problem of replicas or of a path alerts only if no replica serves. */
static enum finding_code code_of(const Fly__V1__AppStatus *status,
                                 const Fly__V1__AppProblem *judged)
{
    switch (judged->kind) {
    case KIND(REPLICAS):
        if (status->n_unreachable > 0) {
            return judged->alerts ? FINDING_APP_HOSTS_LOST : FINDING_REPLICA_HOST_LOST;
        }
        return judged->alerts ? FINDING_APP_DOWN : FINDING_APP_DEGRADED;
    case KIND(PATH):
        return judged->alerts ? FINDING_APP_UNREACHABLE : FINDING_APP_PATH_BLOCKED;
    case KIND(RESTARTS):
        return FINDING_APP_RESTARTS;
    case KIND(DISK):
        return FINDING_VOLUME_READ_ONLY;
    case KIND(MEMORY):
        return FINDING_APP_OUT_OF_MEMORY;
    case KIND(SCHEDULE):
        return FINDING_SCHEDULE_FAULT;
    case KIND(STOPPED):
        return FINDING_SERVICE_STOPPED;
    case KIND(FLAPPING):
        return FINDING_APP_FLAPS;
    case KIND(REQUESTS):
        return FINDING_APP_FAILS_REQUESTS;
    case KIND(MACHINE):
        return FINDING_APP_MISPLACED;
    case KIND(DATABASE):
        return FINDING_DATABASE_UNAVAILABLE;
    case KIND(NONE):
    default:
        return FINDING_APP_DEGRADED;
    }
}

static void report_problem(const Fly__V1__AppStatus *status, const Fly__V1__MembersReply *members,
                           const Fly__V1__AppProblem *judged, app_finding *report, void *user)
{
    const char *name = status->app->name;
    char health[RPC_TEXT_SIZE];
    char problem[TEXT_SIZE];
    char fix[TEXT_SIZE];

    if (judged->kind == KIND(DISK) && !has_read_only_volume(status)) {
        report_full_disks(status, judged, report, user);
    } else if (judged->kind == KIND(REPLICAS)) {
        app_health_text(status, health);
        (void)snprintf(problem, sizeof problem, "%.64s has %s", name, health);
        if (status->n_unreachable > 0) {
            advise_on_outage(status, members, fix);
        } else {
            (void)snprintf(fix, sizeof fix, "flyrpc apps show %.64s", name);
        }
        report(
            user,
            &(struct finding){
                .code = code_of(status, judged), .subject = name, .summary = problem, .fix = fix},
            judged);
        report_replicas(status, report, user);
    } else {
        (void)snprintf(problem, sizeof problem, "%.64s: %s", name, judged->text);
        report(user,
               &(struct finding){.code = code_of(status, judged),
                                 .subject = name,
                                 .target = judged->database[0] != '\0' ? judged->database : name,
                                 .summary = problem,
                                 .fix = judged->fix},
               judged);
    }
}

/* An app without a record has no judged health, and nothing says how long its start has taken. */
static void report_without_health(const Fly__V1__AppStatus *status,
                                  const Fly__V1__MembersReply *members, app_finding *report,
                                  void *user)
{
    Fly__V1__AppProblem problem = FLY__V1__APP_PROBLEM__INIT;
    const bool updates = status->app->rollout != NULL || strcmp(status->state, "updating") == 0;
    const bool starts = strcmp(status->state, "starting") == 0 && status->n_unreachable == 0 &&
                        status->n_replicas >= status->desired;

    if (status->healthy < status->desired && !updates && !starts) {
        problem.kind = KIND(REPLICAS);
        problem.alerts = app_has_outage(status);
        report_problem(status, members, &problem, report, user);
    }
    problem.kind = KIND(DISK);
    problem.alerts = true;
    report_problem(status, members, &problem, report, user);
}

void app_findings(const Fly__V1__AppStatus *status, const Fly__V1__MembersReply *members,
                  app_finding *report, void *user)
{
    const Fly__V1__App *app = status->app;
    char problem[TEXT_SIZE];
    char fix[TEXT_SIZE];

    if (status->health == NULL) {
        report_without_health(status, members, report, user);
    }
    for (size_t i = 0; status->health != NULL && i < status->health->n_problems; i++) {
        report_problem(status, members, status->health->problems[i], report, user);
    }
    if (app->restoring != NULL) {
        (void)snprintf(problem, sizeof problem,
                       "the restore of %.64s from backup %.64s has not finished", app->name,
                       app->restoring->backup);
        (void)snprintf(fix, sizeof fix,
                       "unless it is running: flyrpc backup restore --app %.64s --skip-existing",
                       app->name);
        report(user,
               &(struct finding){.code = FINDING_RESTORE_UNFINISHED,
                                 .subject = app->name,
                                 .summary = problem,
                                 .fix = fix},
               NULL);
    }
    for (size_t i = 0; i < app->n_superseded; i++) {
        if (app->superseded[i]->revision >= app->revision) {
            (void)snprintf(problem, sizeof problem,
                           "%.64s lost a change during a network partition: %s", app->name,
                           app->superseded[i]->text);
            (void)snprintf(fix, sizeof fix,
                           "check 'flyrpc apps show %.64s' and repeat the change if you need it; "
                           "the app's next change clears this report",
                           app->name);
            report(user,
                   &(struct finding){.code = FINDING_CHANGE_LOST,
                                     .subject = app->name,
                                     .summary = problem,
                                     .fix = fix},
                   NULL);
        }
    }
}

void app_branch_findings(const Fly__V1__App *app, app_finding *report, void *user)
{
    char problem[TEXT_SIZE];
    char fix[TEXT_SIZE];

    if (app->follow != NULL && compat_follow_failure(app->follow) == CAUSE(TOKEN_REVOKED)) {
        (void)snprintf(problem, sizeof problem,
                       "%.64s no longer deploys the branch %.64s, because " GIT_FOLLOW_REVOKED,
                       app->name, app->follow->branch);
        (void)snprintf(fix, sizeof fix,
                       "deploy with --follow again, or run: flyrpc follow stop %.64s", app->name);
        report(user,
               &(struct finding){.code = FINDING_BRANCH_NOT_DEPLOYED,
                                 .subject = app->name,
                                 .summary = problem,
                                 .fix = fix},
               NULL);
    } else if (app->follow != NULL && app->follow->failure[0] != '\0') {
        (void)snprintf(problem, sizeof problem,
                       "%.64s follows the branch %.64s, whose latest commit was not deployed: %s",
                       app->name, app->follow->branch, app->follow->failure);
        (void)snprintf(fix, sizeof fix, "push a fix; for details: flyrpc apps show %.64s",
                       app->name);
        report(user,
               &(struct finding){.code = FINDING_BRANCH_NOT_DEPLOYED,
                                 .subject = app->name,
                                 .summary = problem,
                                 .fix = fix},
               NULL);
    }
}
