#include "client/deploy/deploy_rollout.h"

#include <string.h>

#include "client/deploy/deploy_report.h"
#include "client/deploy/deploy_spec.h"
#include "client/deploy/deploy_stage.h"
#include "client/deploy/deploy_volumes.h"
#include "client/deploy/deploy_watch.h"

enum { CONFLICT_PAUSE_MS = 100 };

static Fly__V1__ChangeAppRequest new_request(struct deploy_target *t, Fly__V1__AppChange change)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;

    request.name = (char *)(uintptr_t)t->name;
    request.owner = t->owner;
    request.change = change;
    request.revision = t->view.app->revision;
    return request;
}

/* `refused` is set if the change certainly had no effect. */
static int submit(struct deploy_target *t, Fly__V1__ChangeAppRequest *request,
                  struct rpc_reply *reply, bool *refused)
{
    struct failure failure = {0};
    int code = EXIT_DONE;

    if (app_try_change(t->command, request, reply, &failure) != FLY_OK) {
        *refused = failure.refusal != NULL &&
                   failure.reason != FLY__V1__REASON__REASON_OUTCOME_UNKNOWN &&
                   failure.status != FLY_UNAVAILABLE;
        code = app_is_busy(&failure) ? DEPLOY_CONFLICT : deploy_fail(t->command, &failure);
        if (code == EXIT_TRY_AGAIN && !*refused && failure.sent && !request->dry_run) {
            command_say(t->command, "the cluster may have accepted the change: see `flyrpc ps %s`",
                        t->name);
        }
    }
    failure_fini(&failure);
    return code;
}

static int scale(struct deploy_target *t)
{
    Fly__V1__ChangeAppRequest request = new_request(t, FLY__V1__APP_CHANGE__APP_CHANGE_START);
    Fly__V1__AppCount counts[APP_PROCESSES_MAX];
    Fly__V1__AppCount *list[APP_PROCESSES_MAX];
    struct rpc_reply reply = {0};
    bool refused = false;

    request.counts = list;
    for (size_t i = 0; i < t->process_count; i++) {
        if (t->processes[i].count != t->live->processes[i]->count) {
            Fly__V1__AppCount *count = &counts[request.n_counts];
            fly__v1__app_count__init(count);
            count->process = t->live->processes[i]->name;
            count->count = t->processes[i].count;
            list[request.n_counts++] = count;
            request.change = FLY__V1__APP_CHANGE__APP_CHANGE_SCALE;
        }
    }
    /* With nothing to do, the cluster only confirms the revision, and adds no event. */
    request.dry_run = request.n_counts == 0 && request.revision != 0 && !t->view.app->unmanaged &&
                      t->view.status->settled && t->view.status->n_unreachable == 0 &&
                      (strcmp(t->view.status->state, "running") == 0 ||
                       strcmp(t->view.status->state, "sleeping") == 0);
    int code = submit(t, &request, &reply, &refused);
    if (code == EXIT_DONE && request.dry_run) {
        deploy_report_done(t, t->view.status, t->live->number);
    } else if (code == EXIT_DONE) {
        code = deploy_watch_scale(t, ((const Fly__V1__ChangeAppReply *)reply.message)->app);
    }
    rpc_reply_fini(&reply);
    return code;
}

/* Checks the release, stores it on hosts, and starts the rollout. */
static int start(struct deploy_target *t, Fly__V1__ChangeAppRequest *request)
{
    struct deploy_staged staged = {.count = 0};
    struct rpc_reply plan = {0};
    struct rpc_reply reply = {0};
    bool refused = true;

    request->dry_run = true;
    int code = submit(t, request, &plan, &refused);
    if (code != EXIT_DONE) {
        rpc_reply_fini(&plan);
        return code;
    }
    code = deploy_stage(t, (const Fly__V1__ChangeAppReply *)plan.message, &staged);
    rpc_reply_fini(&plan);
    if (code == EXIT_DONE) {
        request->dry_run = false;
        request->id = 0;
        request->staged = staged.slices;
        request->n_staged = staged.count;
        deploy_watch_defer_signals();
        code = submit(t, request, &reply, &refused);
        rpc_reply_fini(&reply);
        request->staged = NULL;
        request->n_staged = 0;
        if (code != EXIT_DONE) {
            deploy_watch_restore_signals();
        }
    }
    if (code != EXIT_DONE && refused) {
        deploy_stage_undo(t);
    }
    return code;
}

static int deploy(struct deploy_target *t)
{
    Fly__V1__ChangeAppRequest request = new_request(t, FLY__V1__APP_CHANGE__APP_CHANGE_DEPLOY);
    int code = deploy_volumes_locate(t);

    code = code == EXIT_DONE && t->build != NULL ? t->build(t->user) : code;
    if (code == EXIT_DONE) {
        request.rollout = deploy_spec_rollout(t);
        code = start(t, &request);
    }
    code = code == EXIT_DONE ? deploy_watch_rollout(t, request.id) : code;
    return code;
}

static void refuse_volume_conflicts(const struct deploy_target *t)
{
    for (size_t i = 0; i < t->process_count; i++) {
        const struct deploy_process *p = &t->processes[i];
        const size_t volumes =
            p->program != NULL ? p->program->workload.n_volumes : t->live->processes[i]->n_volumes;
        if (volumes > 0 && p->count > 1) {
            command_usage("%s%s has a volume and is limited to one replica: replicas cannot share "
                          "a volume",
                          i > 0 ? "the process " : "", i > 0 ? p->name : t->name);
        }
        if (volumes > 0 && t->failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE) {
            command_usage("%s has a volume, which cannot move to another host: use 'flyrpc deploy "
                          "--failover off'",
                          t->name);
        }
    }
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
        same = strcmp(t->live->processes[i]->digest, t->processes[i].digest) == 0;
    }
    return same;
}

int deploy_rollout_run(struct deploy_target *t)
{
    refuse_volume_conflicts(t);
    t->command->session.patient = true; /* an edge that is gone may be restarting */
    if (t->live != NULL && t->view.app->stopped) {
        command_say(t->command, "%s is stopped, and this command starts it", t->name);
    }
    const int code = is_live(t) ? scale(t) : deploy(t);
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
