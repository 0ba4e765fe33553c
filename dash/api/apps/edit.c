#include "dash/api/apps/edit.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/app_snapshot.h"
#include "client/lib/output/exits.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_app.h"
#include "client/lib/output/shape_summary.h"
#include "dash/api/apps/edit_facts.h"
#include "dash/api/apps/edit_parts.h"
#include "dash/api/apps/edit_written.h"
#include "dash/api/apps/progress.h"
#include "dash/api/task.h"
#include "fly/v1/apps.rpc.h"
#include "fly/v1/deploys.rpc.h"
#include "fly/v1/trash.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/cause.h"

enum {
    BUSY_MS = 600000,   /* for a rollout that is in the way */
    SETTLE_MS = 120000, /* for the hosts, in addition to the app's start period */
    TRASH_MS = 5000,    /* for the hosts to put a destroyed app into their trash */

};

static const Fly__V1__AppStatus *status_in(const struct rpc_reply *reply)
{
    const Fly__V1__GetAppReply *got = (const Fly__V1__GetAppReply *)reply->message;

    return got != NULL && got->status != NULL && got->status->app != NULL ? got->status : NULL;
}

const Fly__V1__AppStatus *edit_before(const struct edit *edit)
{
    return status_in(&edit->before);
}

void edit_end(struct edit *edit, int code, json_t *result)
{
    if (edit->revision != 0) {
        json_t *left = json_array();
        facts_say_databases_left(edit->request, edit_before(edit), edit->databases_done,
                                 edit->with_databases, left);
        edit_say_all(edit, left);
    }
    edit->state = code == EXIT_DONE          ? FLY__V1__DEPLOY_STATE__DEPLOY_STATE_SUCCEEDED
                  : code == EXIT_INTERRUPTED ? FLY__V1__DEPLOY_STATE__DEPLOY_STATE_CANCELLED
                                             : FLY__V1__DEPLOY_STATE__DEPLOY_STATE_FAILED;
    edit->exit_code = code;
    json_decref(edit->result);
    edit->result = result;
    edit->ended_ms = fly_clock_boot_ms();
    explicit_bzero(edit->token, sizeof edit->token);
    rpc_reply_fini(&edit->before);
}

static void fail(struct edit *edit, int code, const struct failure *failure)
{
    edit_say(edit, failure->message);
    edit_end(edit, code, shape_error(failure));
}

static void fail_text(struct edit *edit, int code, enum fly_status status, const char *message)
{
    struct failure failure = {.status = status};

    (void)fly_copy_string(failure.message, sizeof failure.message, message);
    fail(edit, code, &failure);
}

static void fail_call(struct edit *edit, const struct failure *failure)
{
    const bool lost = edit->step != STEP_READ && failure->sent &&
                      failure->reason == FLY__V1__REASON__REASON_NONE &&
                      (failure->status == FLY_DEADLINE_EXCEEDED ||
                       failure->status == FLY_UNAVAILABLE || failure->status == FLY_CANCELLED);

    if (lost) {
        fail_text(edit, EXIT_TRY_AGAIN, failure->status,
                  "the cluster did not respond, and may have accepted the change: check the app");
    } else {
        fail(edit,

             failure_cause(failure) == CAUSE(NEEDS_UPGRADE)
                 ? EXIT_TRY_AGAIN
                 : exit_code(failure->status, failure->reason),
             failure);
    }
}

/* --- watching --- */

static json_t *result_of(const struct edit *edit, const Fly__V1__AppStatus *after)
{
    const Fly__V1__AppStatus *before = edit_before(edit);

    if (edit->request->change == FLY__V1__APP_CHANGE__APP_CHANGE_DESTROY) {
        return json_pack("{s:s,s:i,s:n,s:[]}", "name", edit->request->name, "destroyed",
                         facts_count_only_in(before, after), "trash_id", "databases");
    }
    return api_merge(shape_app_summary(after),
                     json_pack("{s:i,s:i,s:I}", "started", facts_count_only_in(after, before),
                               "ended", facts_count_only_in(before, after), "elapsed_ms",
                               (json_int_t)(fly_clock_boot_ms() - edit->began_ms)));
}

static void give_up(struct edit *edit, int code, enum fly_status status, const char *why)
{
    char message[2 * RPC_TEXT_SIZE];

    (void)snprintf(message, sizeof message, "the change was accepted, but is not complete: %s",
                   why);
    fail_text(edit, code, status, message);
}

/* The app's own change is complete, and `edit->result` describes it. */
static void succeed(struct edit *edit)
{
    if (edit->with_databases) {
        edit->step = STEP_DATABASES;
    } else {
        edit_end(edit, EXIT_DONE, json_incref(edit->result));
    }
}

static void finish(struct edit *edit, const Fly__V1__AppStatus *status)
{
    json_t *warnings = json_array();

    facts_say_unknown_users(edit->request, status, warnings);
    edit_say_all(edit, warnings);
    edit->result = shape_summary_into(result_of(edit, status), edit->summary);
    if (edit->destroyed_ms != 0) {
        edit->deadline_ms = fly_clock_boot_ms() + TRASH_MS;
        edit->step = STEP_TRASH;
    } else {
        succeed(edit);
    }
}

static void on_trash(struct edit *edit, const struct task *task)
{
    const Fly__V1__TrashReply *told =
        task->status == FLY_OK ? (const Fly__V1__TrashReply *)task->reply.message : NULL;
    const char *id = facts_trash_id(told, edit->request->name, edit->destroyed_ms);

    if (id != NULL) {
        (void)json_object_set_new(edit->result, "trash_id", shape_text(id));
    } else if (told != NULL && fly_clock_boot_ms() < edit->deadline_ms) {
        return;
    } else {
        edit_say(edit, facts_trash_lack(told));
    }
    succeed(edit);
}

static void on_watched(struct edit *edit, const struct task *task)
{
    const Fly__V1__AppChange change = edit->request->change;
    const Fly__V1__AppStatus *status = task->status == FLY_OK ? status_in(&task->reply) : NULL;
    const bool late = fly_clock_boot_ms() >= edit->deadline_ms;
    const bool starts = change == FLY__V1__APP_CHANGE__APP_CHANGE_SCALE ||
                        change == FLY__V1__APP_CHANGE__APP_CHANGE_START;
    char line[RPC_TEXT_SIZE];

    if (status == NULL) {
        if (late) {
            give_up(edit, EXIT_TRY_AGAIN, FLY_UNAVAILABLE, "the app's status is unavailable");
        }
        return;
    }
    const bool current =
        status->app->generation > edit->generation ||
        (status->app->generation == edit->generation && status->app->revision >= edit->revision);
    const bool settled =
        current && (status->settled || change == FLY__V1__APP_CHANGE__APP_CHANGE_COLLABORATORS ||
                    change == FLY__V1__APP_CHANGE__APP_CHANGE_PROTECT);
    facts_describe(status, line, sizeof line);
    if (settled && (!starts || status->healthy >= status->desired)) {
        for (size_t i = 0; i < status->n_unreachable; i++) {
            (void)snprintf(line, sizeof line, "%s is unreachable, and applies the change later",
                           status->unreachable[i]);
            edit_say(edit, line);
        }
        finish(edit, status);
    } else if (late || (settled && strcmp(status->state, "failed") == 0)) {
        give_up(edit, EXIT_ERROR, FLY_FAILED_PRECONDITION, line);
    } else {
        edit_step(edit, "wait_for_replicas", line);
    }
}

/* --- counts that need a release --- */

static struct task *next_deploy_task(const struct edit *edit, void (*ended)(struct task *task))
{
    Fly__V1__StartDeployRequest start = FLY__V1__START_DEPLOY_REQUEST__INIT;
    Fly__V1__GetDeployRequest get = FLY__V1__GET_DEPLOY_REQUEST__INIT;

    if (edit->step == STEP_FOLLOW) {
        get.id = (char *)(uintptr_t)edit->deploy;
        return task_create(edit->api, edit->token, &rpc_deploys_get, &get.base, ended);
    }
    start.action = FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_SCALE;
    start.app = edit->request->name;
    start.process = edit->request->counts[0]->process;
    start.count = &edit->request->counts[0]->count;
    start.n_count = 1;
    struct task *task = task_create(edit->api, edit->token, &rpc_deploys_start, &start.base, ended);
    task->once = true;
    return task;
}

static void on_deploy(struct edit *edit, const struct task *task)
{
    if (task->status != FLY_OK) {
        fail_call(edit, &task->failure);
        return;
    }
    const Fly__V1__Deploy *deploy = (const Fly__V1__Deploy *)task->reply.message;
    json_t *progress = progress_of_deploy(deploy);
    (void)fly_copy_string(edit->deploy, sizeof edit->deploy, deploy->id);
    edit->step = STEP_FOLLOW;
    (void)json_array_clear(edit->said);
    (void)json_array_extend(edit->said, json_object_get(progress, "said"));
    (void)json_array_clear(edit->notices);
    (void)json_array_extend(edit->notices, json_object_get(progress, "notices"));
    if (progress_ended(progress)) {
        edit_end(edit, (int)deploy->exit_code, json_incref(json_object_get(progress, "result")));
    }
    json_decref(progress);
}

/* --- reading and sending --- */

static void summarise(struct edit *edit, const Fly__V1__App *after)
{
    if (edit->snapshot == NULL) {
        edit->summary = shape_summary_of_records(edit_before(edit)->app, after);
        return;
    }
    edit->summary = app_snapshot_compare_destroyed(edit->snapshot, after);
    if (!edit->request->purge && facts_trash_is_asked(after)) {
        edit->destroyed_ms = after->destroyed_ms;
    } else if (!edit->request->purge) {
        edit_say(edit, "the app is not in the trash: GET /v1/trash names nodes older than 0.14.0");
    }
}

/* On a thread of the pool. Nothing else uses the snapshot while the edit is calling. */
static void read_workloads(struct task *task, struct session *session)
{
    struct edit *edit = task->user;

    if (edit->snapshot != NULL) {
        app_snapshot_read(edit->snapshot, session);
    }
    edit_written_find(edit, edit_before(edit), session);
}

static void warn_of_written_files(struct edit *edit, const Fly__V1__App *after)
{
    edit_say_all(edit, edit_written_describe(edit, edit_before(edit), after));
}

static void on_sent(struct edit *edit, const struct task *task)
{
    if (task->status == FLY_OK) {
        const Fly__V1__App *app = ((const Fly__V1__ChangeAppReply *)task->reply.message)->app;
        edit->generation = app != NULL ? app->generation : 0;
        edit->revision = app != NULL ? app->revision : 0;
        edit->deadline_ms = fly_clock_boot_ms() + SETTLE_MS + facts_start_period_ms(app);
        edit->step = STEP_WATCH;
        if (app != NULL) {
            summarise(edit, app);
            warn_of_written_files(edit, app);
        }
    } else if (task->failure.reason == FLY__V1__REASON__REASON_BUSY &&
               fly_clock_boot_ms() < edit->deadline_ms) {
        edit->step = STEP_READ;
    } else {
        fail_call(edit, &task->failure);
    }
}

/* A deploy scales one process, and several deploys would not be one change. */
static void refuse_counts(struct edit *edit, const char *process)
{
    char message[RPC_TEXT_SIZE];

    (void)snprintf(message, sizeof message,
                   "the count of %.63s mounts or unmounts a volume of its image: scale that "
                   "process in a request of its own",
                   process);
    fail_text(edit, EXIT_ERROR, FLY_FAILED_PRECONDITION, message);
}

static void on_read(struct edit *edit, struct task *task)
{
    const Fly__V1__AppChange change = edit->request->change;
    const Fly__V1__AppStatus *status = task->status == FLY_OK ? status_in(&task->reply) : NULL;
    const bool rolling =
        status != NULL && status->app->rollout != NULL && status->app->rollout->release != NULL;
    const bool may_change =
        status != NULL && ((const Fly__V1__GetAppReply *)task->reply.message)->may_change;
    const bool waits = change == FLY__V1__APP_CHANGE__APP_CHANGE_SCALE ||
                       change == FLY__V1__APP_CHANGE__APP_CHANGE_STOP ||
                       change == FLY__V1__APP_CHANGE__APP_CHANGE_START;
    const char *remounts =
        status != NULL ? facts_need_release(edit->request, status->app->current) : NULL;
    char line[RPC_TEXT_SIZE];

    if (edit->cancelled) {
        fail_text(edit, EXIT_INTERRUPTED, FLY_CANCELLED, "the change was cancelled");
    } else if (task->status != FLY_OK) {
        fail_call(edit, &task->failure);
    } else if (status == NULL || (status->app->current == NULL && !rolling)) {
        fail_text(edit, EXIT_ERROR, FLY_NOT_FOUND, "there is no app with this name");
    } else if (edit->is_part && change == FLY__V1__APP_CHANGE__APP_CHANGE_DESTROY &&
               status->n_database_users > 0) {
        (void)snprintf(line, sizeof line, "the database %s stays, because %s uses it now",
                       edit->request->name, status->database_users[0]);
        edit_say(edit, line);
        edit_end(edit, EXIT_DONE, NULL);
    } else if (change == FLY__V1__APP_CHANGE__APP_CHANGE_CANCEL && !rolling && !may_change) {
        fail_text(edit, exit_code(FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING),
                  FLY_PERMISSION_DENIED, "the app belongs to another user");
    } else if (change == FLY__V1__APP_CHANGE__APP_CHANGE_CANCEL && !rolling) {
        fail_text(edit, EXIT_ERROR, FLY_FAILED_PRECONDITION, "the app has no rollout in progress");
    } else if (waits && rolling && may_change && fly_clock_boot_ms() < edit->deadline_ms) {
        edit_step(edit, "wait_for_rollout", "waiting for the rollout that is in progress");
    } else if (remounts != NULL && edit->request->n_counts > 1 && may_change) {
        refuse_counts(edit, remounts);
    } else {
        rpc_reply_fini(&edit->before);
        rpc_reply_move(&edit->before, &task->reply);
        edit->step = remounts != NULL && edit->request->n_counts == 1 ? STEP_DELEGATE : STEP_SEND;
        if (change == FLY__V1__APP_CHANGE__APP_CHANGE_DESTROY) {
            app_snapshot_destroy(edit->snapshot);
            edit->snapshot = app_snapshot_create(status->app);
            edit->step = STEP_DESCRIBE;
        } else if (edit->step == STEP_SEND && edit_written_is_affected(edit->request)) {
            edit->step = STEP_DESCRIBE;
        }
    }
}

static void on_task(struct task *task)
{
    struct edit *edit = task->user;

    edit->calling = false;
    if (edit->step == STEP_READ) {
        on_read(edit, task);
    } else if (edit->step == STEP_DESCRIBE) {
        edit->step = STEP_SEND;
    } else if (edit->step == STEP_TRASH) {
        on_trash(edit, task);
    } else if (edit->step == STEP_SEND) {
        on_sent(edit, task);
    } else if (edit->step != STEP_WATCH) {
        on_deploy(edit, task);
    } else {
        on_watched(edit, task);
    }
    task_destroy(task);
    if (edit->step == STEP_DESCRIBE || edit->step == STEP_SEND || edit->step == STEP_DELEGATE) {
        edit_tick(edit); /* the caller waits to learn whether the change is allowed */
    }
}

static struct task *next_task(const struct edit *edit)
{
    const Fly__V1__AppStatus *before = edit_before(edit);
    Fly__V1__GetAppRequest get = FLY__V1__GET_APP_REQUEST__INIT;
    Fly__V1__ChangeAppRequest change = *edit->request;

    if (edit->step == STEP_DELEGATE || edit->step == STEP_FOLLOW) {
        return next_deploy_task(edit, on_task);
    }
    if (edit->step == STEP_DESCRIBE) {
        struct task *task = task_create_launch(edit->api, edit->token, on_task);
        task->run = read_workloads;
        return task;
    }
    if (edit->step == STEP_TRASH) {
        Fly__V1__ListTrashRequest list = FLY__V1__LIST_TRASH_REQUEST__INIT;
        list.subject = before->app->owner;
        return task_create(edit->api, edit->token, &rpc_trash_list, &list.base, on_task);
    }
    get.name = change.name;
    get.owner = change.owner;
    if (before != NULL) {
        get.owner = change.owner = before->app->owner;
    }
    if (before == NULL || edit->step != STEP_SEND) {
        return task_create(edit->api, edit->token, &rpc_apps_get, &get.base, on_task);
    }
    if (change.change == FLY__V1__APP_CHANGE__APP_CHANGE_CANCEL) {
        change.number = before->app->rollout->release->number;
    }
    return task_create(edit->api, edit->token, &rpc_apps_change, &change.base, on_task);
}

void edit_tick(struct edit *edit)
{
    if (edit->calling || edit->ended_ms != 0 || edit->step == STEP_DATABASES) {
        return;
    }
    if (edit->cancelled && (edit->step == STEP_SEND || edit->step == STEP_DELEGATE)) {
        edit->step = STEP_READ;
    }
    struct task *task = next_task(edit);
    task->user = edit;
    edit->calling = task_submit(task);
    if (!edit->calling) { /* the queue is full: the next tick tries again */
        task_destroy(task);
    }
}

struct edit *edit_allocate(struct api *api, const char *subject, const char *token,
                           const Fly__V1__ChangeAppRequest *request)
{
    struct edit *edit = calloc(1, sizeof *edit);
    uint8_t *packed = malloc(fly__v1__change_app_request__get_packed_size(request) + 1);

    FLY_CHECK(edit != NULL && packed != NULL);
    const size_t size = fly__v1__change_app_request__pack(request, packed);
    edit->request = fly__v1__change_app_request__unpack(NULL, size, packed);
    free(packed);
    edit->said = json_array();
    edit->notices = json_array();
    FLY_CHECK(edit->request != NULL && edit->said != NULL && edit->notices != NULL);
    edit->request->any_revision = true;
    randombytes_buf(&edit->request->id, sizeof edit->request->id);
    edit->request->id |= 1; /* never 0 */
    (void)snprintf(edit->id, sizeof edit->id, "%016" PRIx64, edit->request->id);
    (void)fly_copy_string(edit->subject, sizeof edit->subject, subject);
    (void)fly_copy_string(edit->token, sizeof edit->token, token);
    edit->api = api;
    edit->state = FLY__V1__DEPLOY_STATE__DEPLOY_STATE_RUNNING;
    edit->began_ms = fly_clock_boot_ms();
    edit->deadline_ms = edit->began_ms + BUSY_MS;
    return edit;
}

struct edit *edit_create(struct api *api, const struct http_call *call,
                         const Fly__V1__ChangeAppRequest *request, bool with_databases)
{
    struct edit *edit = edit_allocate(api, http_who(call)->subject, http_token(call), request);

    edit->with_databases = with_databases;
    edit_tick(edit);
    return edit;
}

static void free_edit(struct edit *edit)
{
    explicit_bzero(edit->token, sizeof edit->token);
    fly__v1__change_app_request__free_unpacked(edit->request, NULL);
    rpc_reply_fini(&edit->before);
    rpc_reply_fini(&edit->written);
    app_snapshot_destroy(edit->snapshot);
    json_decref(edit->summary);
    json_decref(edit->said);
    json_decref(edit->notices);
    json_decref(edit->result);
    free(edit);
}

void edit_destroy(struct edit *edit)
{
    if (edit->part != NULL) {
        free_edit(edit->part);
    }
    free_edit(edit);
}
