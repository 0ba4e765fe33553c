#include "client/deploy/rollout/rollout.h"
#include "client/deploy/rollout/additions.h"

#include <stdio.h>
#include <string.h>

#include "client/apps/app_audience.h"
#include "client/apps/change_driver.h"
#include "client/apps/standby/protect.h"
#include "client/apps/trash/written.h"
#include "client/cli/say.h"
#include "client/cli/summary_print.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/rollout/first_limits.h"
#include "client/deploy/rollout/former_secrets.h"
#include "client/deploy/rollout/kept_volumes.h"
#include "client/deploy/rollout/network.h"
#include "client/deploy/rollout/preset.h"
#include "client/deploy/rollout/report.h"
#include "client/deploy/rollout/signals.h"
#include "client/deploy/rollout/spec.h"
#include "client/deploy/rollout/stage.h"
#include "client/deploy/rollout/volumes.h"
#include "client/deploy/rollout/watch_rollout.h"

enum { CONFLICT_PAUSE_MS = 100 };

static Fly__V1__ChangeAppRequest new_request(struct deploy_target *t, Fly__V1__AppChange change)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;

    request.name = (char *)(uintptr_t)t->name;
    request.owner = t->owner;
    request.change = change;
    request.revision = t->view.app->revision;
    request.first_limits = first_limits_collect(t);
    request.beside = t->beside != NULL ? (char *)(uintptr_t)t->beside : request.beside;
    if (deploy_target_is_public(t) != (t->view.app->public_ports != 0)) {
        request.public_ports = t->public_ports;
    }
    if (t->service != NULL && app_service_is_project(t->live)) {
        request.services = (char **)(uintptr_t)&t->service;
        request.n_services = 1;
    }
    return request;
}

/* `refused` is set if the change certainly had no effect. `denial`, if it is a failure, is a host's
 * own explanation for why no host allows a service. */
static int fail_change(struct deploy_target *t, const Fly__V1__ChangeAppRequest *request,
                       struct failure *failure, bool *refused, struct failure *denial)
{
    *refused = failure->refusal != NULL &&
               failure->reason != FLY__V1__REASON__REASON_OUTCOME_UNKNOWN &&
               failure->status != FLY_UNAVAILABLE;
    const bool denied = failure->reason == FLY__V1__REASON__REASON_HOST_ACCESS && denial != NULL &&
                        denial->status != FLY_OK;
    const int code =
        app_is_busy(failure) ? DEPLOY_CONFLICT : deploy_fail(t->command, denied ? denial : failure);
    if (code == EXIT_TRY_AGAIN && !*refused && failure->sent && !request->dry_run) {
        char hint[RPC_TEXT_SIZE];
        (void)snprintf(hint, sizeof hint, ": see `flyrpc ps %s`", t->name);
        command_notice(t->command,
                       (struct progress_notice){.level = NOTICE_LEVEL(INFO),
                                                .code = "outcome_unknown",
                                                .subject = t->name,
                                                .suffix = hint,
                                                .action = ACTION_VIEW_APP},
                       "the cluster may have accepted the change");
    }
    return code;
}

static int submit(struct deploy_target *t, Fly__V1__ChangeAppRequest *request,
                  struct rpc_reply *reply, bool *refused, struct failure *denial)
{
    struct failure failure = {0};
    int code = EXIT_DONE;

    if (app_try_change(t->command, request, reply, &failure) != FLY_OK) {
        code = fail_change(t, request, &failure, refused, denial);
    }
    failure_fini(&failure);
    return code;
}

/* The counterpart of a wanted process. The order of services matters only for the first one. */
static const Fly__V1__AppProcess *find_live(const struct deploy_target *t, size_t index)
{
    return index > 0 && app_service_is_project(t->live)
               ? deploy_target_live(t, t->processes[index].name)
               : t->live->processes[index];
}

/* Such a service runs again at each deploy, as with `docker compose up`. */
static bool has_completed_service(const struct deploy_target *t)
{
    for (size_t i = 0; i < t->live->n_processes; i++) {
        if (t->live->processes[i]->completed || t->live->processes[i]->stopped) {
            return true;
        }
    }
    return false;
}

/* Only a deploy from the source starts a service that the user has stopped, and that the change
 * leaves as it is. */
static bool stays_stopped(const struct deploy_target *t, const struct deploy_process *p)
{
    const Fly__V1__AppProcess *live = deploy_target_live(t, p->name);

    return t->what[0] != '\0' && t->service == NULL && live != NULL && live->stopped &&
           p->program != NULL && strcmp(live->digest, p->digest) == 0;
}

/* A request for no particular service would start every stopped and completed one. */
static void leave_out_resting(struct deploy_target *t, Fly__V1__ChangeAppRequest *request)
{
    char **names = (char **)deploy_allocate(t->process_count * sizeof(char *));
    size_t count = 0;

    for (size_t i = 0; i < t->process_count; i++) {
        if (!t->processes[i].rests && !stays_stopped(t, &t->processes[i])) {
            names[count++] = t->processes[i].name;
        }
    }
    if (count < t->process_count) {
        request->services = names;
        request->n_services = count;
    }
}

/* A service without replicas merges the project's files only when it gets one. */
static int watch_merges(struct deploy_target *t)
{
    bool merges = false;

    for (size_t i = 0; i < t->process_count && t->current != NULL; i++) {
        const Fly__V1__AppProcess *live = find_live(t, i);
        merges = merges || (live->service != NULL && live->n_volumes > 0 && live->count == 0 &&
                            t->processes[i].count > 0);
    }
    const int code = merges && t->processes[0].program == NULL ? deploy_target_load(t) : EXIT_DONE;
    if (merges && code == EXIT_DONE) {
        const struct merges_target target = deploy_target_merges(t);
        t->merges = persistent_hold(merges_before(&target));
        t->sent_entries = SIZE_MAX; /* the history has no rollout to complete */
    }
    return code;
}

/* Whether the change must take care to start nothing that a user has stopped. */
static bool spares_stopped(const struct deploy_target *t)
{
    for (size_t i = 0; t->stays_stopped && t->live != NULL && i < t->live->n_processes; i++) {
        if (t->view.app->stopped || t->live->processes[i]->stopped) {
            return true;
        }
    }
    return t->begins_stopped && t->live == NULL;
}

static void report_acceptance(struct command *command, const struct app_change_target *app,
                              void *user)
{
    struct deploy_target *t = user;

    (void)command;
    t->summary = persistent_hold(json_incref(app->summary));
    deploy_report_summary(t);
}

static int change_counts(struct deploy_target *t, const Fly__V1__ChangeAppRequest *request)
{
    const struct change_driver driver = {
        .options.detaches = t->detaches, .accepted = report_acceptance, .user = t};
    struct app_change *change = change_drive(t->command, &t->view, *request, driver);
    struct app_change_result *result = app_change_result(change);
    const Fly__V1__AppStatus *after = result->app->after;
    bool refused = false;
    int code = EXIT_DONE;

    if (result->app->accepted == NULL) {
        code = fail_change(t, request, &result->failure, &refused, NULL);
    } else if (t->detaches) {
        deploy_report_detached(t, t->live->number);
    } else if (result->outcome == APP_OUTCOME_CANCELLED ||
               result->outcome == APP_OUTCOME_UNOBSERVED) {
        code = change_show_failure(t->command, change);
        command_say(t->command, "the cluster has accepted the change, and continues it");
        code = code == EXIT_NO_EDGE || code == EXIT_DEADLINE ? EXIT_TRY_AGAIN : code;
    } else if (after->healthy < after->desired &&
               after->app->revision == result->app->accepted->revision) {
        code = deploy_report_shortfall(t, after);
    } else {
        deploy_report_done(t, after, t->live->number);
    }
    app_change_destroy(change);
    return code;
}

static int scale(struct deploy_target *t)
{
    Fly__V1__ChangeAppRequest request = new_request(t, FLY__V1__APP_CHANGE__APP_CHANGE_START);
    Fly__V1__AppCount counts[DEPLOY_PROCESSES_MAX];
    Fly__V1__AppCount *list[DEPLOY_PROCESSES_MAX];
    char *scaled[DEPLOY_PROCESSES_MAX];
    struct rpc_reply reply = {0};
    bool refused = false;

    request.counts = list;
    for (size_t i = 0; i < t->process_count; i++) {
        if (t->processes[i].count != find_live(t, i)->count) {
            Fly__V1__AppCount *count = &counts[request.n_counts];
            fly__v1__app_count__init(count);
            count->process = find_live(t, i)->name;
            count->count = t->processes[i].count;
            scaled[request.n_counts] = count->process;
            list[request.n_counts++] = count;
            request.change = FLY__V1__APP_CHANGE__APP_CHANGE_SCALE;
        }
    }
    if (request.n_counts > 0 && app_service_is_project(t->live)) {
        request.services = scaled;
        request.n_services = request.n_counts;
    } else {
        leave_out_resting(t, &request);
    }
    /* With nothing to do, the cluster only confirms the revision, and adds no event. */
    const bool runs_as_wanted = request.n_counts == 0 && request.revision != 0 &&
                                !t->view.app->unmanaged && !has_completed_service(t) &&
                                t->view.status->settled && t->view.status->n_unreachable == 0 &&
                                (strcmp(t->view.status->state, "running") == 0 ||
                                 strcmp(t->view.status->state, "sleeping") == 0);
    request.dry_run = (runs_as_wanted || spares_stopped(t)) &&
                      request.public_ports == FLY__V1__APP_PUBLIC__APP_PUBLIC_KEEP;
    if (runs_as_wanted && !request.dry_run) {
        request.change = FLY__V1__APP_CHANGE__APP_CHANGE_PUBLIC;
        request.n_services = 0;
    }
    int code = watch_merges(t);
    if (code == EXIT_DONE) {
        code = request.dry_run ? submit(t, &request, &reply, &refused, NULL)
                               : change_counts(t, &request);
    }
    if (code == EXIT_DONE && request.dry_run) {
        deploy_report_done(t, t->view.status, t->live->number);
    }
    t->merges = NULL;
    rpc_reply_fini(&reply);
    return code;
}

/* Repeats the dry run while hosts deny services their access. */
static int place_and_stage(struct deploy_target *t, Fly__V1__ChangeAppRequest *request,
                           struct deploy_staged *staged)
{
    int code = EXIT_DONE;

    request->dry_run = true;
    do {
        struct rpc_reply plan = {0};
        bool refused = true;
        for (size_t i = 0; i < t->process_count; i++) {
            request->rollout->release->processes[i]->n_refused_by = t->processes[i].refusal_count;
        }
        request->id = 0;
        code = submit(t, request, &plan, &refused, &staged->denial);
        if (code == EXIT_DONE) {
            staged->began = true;
            code = deploy_stage(t, (const Fly__V1__ChangeAppReply *)plan.message, staged);
        }
        rpc_reply_fini(&plan);
    } while (code == EXIT_DONE && staged->replans);
    failure_fini(&staged->denial);
    return code;
}

static const Fly__V1__AppRelease *accepted_release(const struct rpc_reply *reply)
{
    const Fly__V1__App *app = ((const Fly__V1__ChangeAppReply *)reply->message)->app;

    return app->rollout != NULL ? app->rollout->release : app->current;
}

/* Checks the release, stores it on hosts, and starts the rollout. The caller finishes both replies.
 */
static int start(struct deploy_target *t, Fly__V1__ChangeAppRequest *request,
                 struct rpc_reply *written, struct rpc_reply *reply)
{
    struct deploy_staged staged = {.count = 0};
    bool refused = true;
    int code = place_and_stage(t, request, &staged);

    if (code == EXIT_DONE) {
        deploy_report_summary(t);
        request->dry_run = false;
        request->id = 0;
        request->staged = staged.slices;
        request->n_staged = staged.count;
        written_find(t->command, t->view.status, written);
        deploy_watch_defer_signals();
        code = submit(t, request, reply, &refused, NULL);
        if (code == EXIT_DONE) {
            kept_volumes_warn(t, written, accepted_release(reply));
        }
        request->staged = NULL;
        request->n_staged = 0;
        if (code != EXIT_DONE) {
            deploy_watch_restore_signals();
        }
    }
    if (code != EXIT_DONE && refused && staged.began) {
        deploy_stage_undo(t);
    }
    return code;
}

static void summarise(struct deploy_target *t, Fly__V1__ChangeAppRequest *request)
{
    struct summary_stored *stored = deploy_allocate(sizeof *stored);
    json_t *whole = shape_summary_empty();

    t->summary = persistent_hold(deploy_target_summarise(t, request));
    t->sent_entries = json_array_size(json_object_get(t->summary, SUMMARY_KEY));
    shape_summary_extend(whole, t->summary);
    shape_summary_extend(whole, t->ignored);
    shape_summary_store(whole, stored);
    json_decref(whole);
    request->rollout->summary = &stored->pb;
}

static int deploy(struct deploy_target *t)
{
    Fly__V1__ChangeAppRequest request = new_request(t, FLY__V1__APP_CHANGE__APP_CHANGE_DEPLOY);
    struct rpc_reply written = {0};
    struct rpc_reply reply = {0};
    int code = deploy_volumes_locate(t);

    code = code == EXIT_DONE && t->build != NULL ? t->build(t->user) : code;
    code = code == EXIT_DONE && t->approve != NULL ? t->approve(t, t->approver) : code;
    code = code == EXIT_DONE ? former_secrets_record(t) : code;
    if (code == EXIT_DONE) {
        const struct merges_target merges = deploy_target_merges(t);
        request.rollout = deploy_spec_rollout(t);
        request.recreate = t->recreates;
        request.stays_stopped = spares_stopped(t);
        request.preset = t->view.app->preset;
        leave_out_resting(t, &request);
        summarise(t, &request);
        t->merges = persistent_hold(merges_before(&merges));
        code = start(t, &request, &written, &reply);
    }
    if (code == EXIT_DONE) {
        code = deploy_watch_rollout(t, request.id);
        deploy_report_files(t);
    }
    if (code == EXIT_DONE && !t->detaches) {
        kept_volumes_review(t, &written, accepted_release(&reply));
    }
    t->merges = NULL;
    rpc_reply_fini(&written);
    rpc_reply_fini(&reply);
    return code;
}

static bool has_linked_files(const struct deploy_process *p)
{
    for (size_t i = 0; p->program != NULL && i < p->program->workload.n_volumes; i++) {
        if (p->program->workload.volumes[i]->n_linked_files > 0) {
            return true;
        }
    }
    return false;
}

static void refuse_volume_conflicts(const struct deploy_target *t)
{
    for (size_t i = 0; i < t->process_count; i++) {
        const struct deploy_process *p = &t->processes[i];
        const size_t volumes =
            p->program != NULL ? p->program->workload.n_volumes : t->live->processes[i]->n_volumes;
        const bool is_service = p->program != NULL ? p->program->workload.service != NULL
                                                   : app_service_is_project(t->live);
        if (volumes > 0 && p->count > 1 && (!is_service || has_linked_files(p))) {
            command_usage("%s%s has a volume and is limited to one replica: replicas cannot share "
                          "a volume",
                          i > 0 ? "the process " : "", i > 0 ? p->name : t->name);
        }
        if (volumes > 0 && t->failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE) {
            command_usage("%s has a volume, which needs a standby to fail over: deploy with "
                          "'--failover default', and run 'flyrpc protect'",
                          t->name);
        }
    }
}

static bool same_dependencies(const Fly__V1__Service *a, const Fly__V1__Service *b)
{
    bool same = a == b || (a != NULL && b != NULL && a->n_depends_on == b->n_depends_on);

    for (size_t i = 0; same && a != NULL && i < a->n_depends_on; i++) {
        const Fly__V1__ServiceDependency *x = a->depends_on[i];
        const Fly__V1__ServiceDependency *y = b->depends_on[i];
        same = strcmp(x->process, y->process) == 0 && x->condition == y->condition &&
               x->optional == y->optional && x->restart == y->restart;
    }
    return same;
}

static bool differs(const char *before, const char *now)
{
    return before[0] != '\0' && now[0] != '\0' && strcmp(before, now) != 0;
}

/* Whether the app needs no new release. */
static bool is_live(struct deploy_target *t)
{
    if (t->processes[0].program == NULL) {
        return true;
    }
    deploy_spec_digests(t);
    bool same = t->live != NULL && t->current != NULL && t->live->n_processes == t->process_count;
    for (size_t i = 0; same && i < t->process_count; i++) {
        const struct deploy_process *p = &t->processes[i];
        const Fly__V1__AppProcess *live = find_live(t, i);
        same = live != NULL && strcmp(live->digest, p->digest) == 0 &&
               strcmp(live->machine, p->program->workload.machine) == 0 && /* a restore drops it */
               (!p->from_compose || p->one_off == (live->one_off != 0)) &&
               live->stop_first == p->program->workload.stop_first &&
               same_dependencies(live->service, p->program->workload.service);
    }
    /* A redeploy clones the release's repository and branch. */
    same = same && !differs(t->current->address, t->of.address) &&
           !differs(t->current->branch, t->of.branch);
    return same && !t->recreates && !t->record_changes && !t->replaces_commit &&
           !deploy_volumes_need_release(t);
}

/* An app with a link of its own is no database (proto/model/app/databases.h). */
static void warn_if_database_leaves_app(const struct deploy_target *t)
{
    const char *app = t->view.status != NULL ? t->view.status->database_of : "";

    for (size_t i = 0; app[0] != '\0' && i < t->process_count; i++) {
        if (t->processes[i].program != NULL && t->processes[i].program->workload.n_links > 0) {
            command_say(t->command,
                        "warning: with a link of its own, %s is an ordinary app, and is no longer "
                        "restored or protected with %s",
                        t->name, app);
            return;
        }
    }
}

int deploy_rollout_run(struct deploy_target *t)
{
    if (t->only_new && t->live != NULL) {
        return deploy_refuse(t->command, FLY_ABORTED, FLY__V1__REASON__REASON_BUSY,
                             "another command has just created %s: try again", t->name);
    }
    if (t->view.app->preset != NULL && !t->has_preset) {
        command_say(t->command,
                    "warning: the variables, secrets and links that were saved for the first "
                    "release of %s are not kept",
                    t->name);
    }
    if (t->edits_preset) {
        return preset_store(t);
    }
    json_t *kept = persistent_hold(json_array());
    if (!additions_keep(t, kept)) {
        return deploy_refuse(t->command, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_NONE,
                             "cannot read the volumes and ports that were added to %s: try again",
                             t->name);
    }
    for (size_t i = 0; i < json_array_size(kept); i++) {
        command_say(t->command, "keeping %s", json_string_value(json_array_get(kept, i)));
    }
    const int fitted = deploy_volumes_fit(t);

    if (fitted != EXIT_DONE) {
        return fitted;
    }
    refuse_volume_conflicts(t);
    warn_if_database_leaves_app(t);
    t->command->session.patient = true; /* an edge that is gone may be restarting */
    t->summary = NULL;
    const int code = is_live(t) ? scale(t) : deploy(t);
    if (code == EXIT_DONE && !t->is_worker &&
        (t->protection != NULL || t->view.app->protection != NULL)) {
        return protect_after_deploy(t->command, t->owner, t->name, t->protection, !t->detaches);
    }
    if (code != DEPLOY_CONFLICT) {
        return code;
    }
    command_say(t->command, "another command changed %s: applying this change on top of it",
                t->name);
    return session_pause(CONFLICT_PAUSE_MS) ? code : EXIT_INTERRUPTED;
}

int deploy_rollout_change(struct deploy_target *t,
                          int (*apply)(struct deploy_target *t, void *user), void *user)
{
    int code = DEPLOY_CONFLICT;

    while (code == DEPLOY_CONFLICT) {
        code = deploy_target_read(t, DEPLOY_TO_CHANGE);
        code = code == EXIT_DONE ? deploy_target_require(t) : code;
        code = code == EXIT_DONE ? apply(t, user) : code;
        code = code == EXIT_DONE ? deploy_rollout_run(t) : code;
    }
    return code;
}
