#include "dash/platform/apps/edit.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/app_output/shape_app.h"
#include "client/lib/change/app_change.h"
#include "client/lib/output/exits.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_summary.h"
#include "dash/api/task.h"
#include "dash/platform/apps/progress.h"
#include "fly/v1/deploys.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/cause.h"

enum {
    BUSY_MS = 600000,  /* for a rollout that is in the way */
    SETTLE_MS = 60000, /* for the hosts, in addition to the app's limit for a start */
    LINES_MAX = 50,
};

struct edit {
    struct api *api;
    char id[EDIT_ID_SIZE];
    char subject[TOKEN_SUBJECT_SIZE];
    char token[TOKEN_TEXT_MAX + 1];
    struct app_change *change; /* NULL: the edit has ended */
    char deploy[EDIT_ID_SIZE]; /* that carries the change out instead; may be empty */
    bool calling;              /* a task is in progress */
    bool cancelled;
    bool is_allowed;
    int64_t began_ms;

    Fly__V1__DeployState state;
    int64_t ended_ms;
    int exit_code;
    json_t *said;
    json_t *notices; /* one for each of `said` */
    json_t *result;
};

static void say(struct edit *edit, struct progress_notice notice)
{
    char line[3 * RPC_TEXT_SIZE];

    /* These routes have one released code for every wait for replicas. */
    if (notice.code != NULL && strcmp(notice.code, "stop_replica") == 0) {
        notice.code = "wait_for_replicas";
        notice.subject = app_change_request(edit->change)->name;
    }
    if (json_array_size(edit->said) == LINES_MAX) {
        (void)json_array_remove(edit->said, 0);
        (void)json_array_remove(edit->notices, 0);
    }
    (void)snprintf(line, sizeof line, "%s%s", notice_label(&notice), notice.text);
    (void)json_array_append_new(edit->said, shape_text(line));
    (void)json_array_append_new(edit->notices, notice_json(&notice));
}

/* --- outcomes --- */

/* Takes `result` over. */
static void end(struct edit *edit, int code, json_t *result)
{
    edit->state = code == EXIT_DONE          ? FLY__V1__DEPLOY_STATE__DEPLOY_STATE_SUCCEEDED
                  : code == EXIT_INTERRUPTED ? FLY__V1__DEPLOY_STATE__DEPLOY_STATE_CANCELLED
                                             : FLY__V1__DEPLOY_STATE__DEPLOY_STATE_FAILED;
    edit->exit_code = code;
    edit->result = result;
    edit->ended_ms = fly_clock_boot_ms();
    explicit_bzero(edit->token, sizeof edit->token);
    app_change_destroy(edit->change);
    edit->change = NULL;
}

static void fail(struct edit *edit, int code, const struct failure *failure)
{
    const char *database = app_change_result(edit->change)->failed_database;
    struct failure of_app = {.status = FLY_FAILED_PRECONDITION};

    if (database != NULL) {
        (void)snprintf(
            of_app.message, sizeof of_app.message,
            "%.63s has changed, but the change of its database %.63s is not complete: %.300s",
            app_change_request(edit->change)->name, database, failure->message);
        failure = &of_app;
        code = EXIT_ERROR;
    }
    say(edit, notice_of_text(NOTICE_LEVEL(INFO), failure->message));
    end(edit, code, shape_error(failure));
}

static void fail_text(struct edit *edit, int code, enum fly_status status, const char *message)
{
    struct failure failure = {.status = status};

    (void)fly_copy_string(failure.message, sizeof failure.message, message);
    fail(edit, code, &failure);
}

static void fail_call(struct edit *edit, const struct failure *failure, bool changes)
{
    const bool lost = changes && failure->sent && failure->reason == FLY__V1__REASON__REASON_NONE &&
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

static void give_up(struct edit *edit, const struct app_change_result *result)
{
    static const char lead[] = "the change was accepted, but is not complete";
    const Fly__V1__AppStatus *after = result->app->after;
    const bool is_observed = after != NULL && result->outcome != APP_OUTCOME_UNOBSERVED;
    struct failure failure = {.status = is_observed ? FLY_FAILED_PRECONDITION : FLY_UNAVAILABLE};

    if (is_observed && after->desired > 0) {
        (void)snprintf(failure.message, sizeof failure.message,
                       "%s: %u of %u replicas are healthy%s%s", lead, after->healthy,
                       after->desired, after->cause[0] != '\0' ? ": " : "", after->cause);
    } else {
        (void)snprintf(failure.message, sizeof failure.message, "%s: %s", lead,
                       is_observed ? "waiting for the replicas to stop"
                                   : "the app's status is unavailable");
    }
    fail(edit, is_observed ? EXIT_ERROR : EXIT_TRY_AGAIN, &failure);
}

/* How many replicas of `a` are not in `b`. */
static int count_only_in(const Fly__V1__AppStatus *a, const Fly__V1__AppStatus *b)
{
    int count = 0;

    for (size_t i = 0; i < a->n_replicas; i++) {
        const Fly__V1__Vm *vm = a->replicas[i]->vm;
        bool shared = vm == NULL;
        for (size_t k = 0; k < b->n_replicas && !shared; k++) {
            shared = b->replicas[k]->vm != NULL && strcmp(b->replicas[k]->vm->id, vm->id) == 0;
        }
        count += !shared;
    }
    return count;
}

static json_t *shape_result(const struct edit *edit, const struct app_change_result *result)
{
    const struct app_change_target *app = result->app;
    const int ended = count_only_in(app->before, app->after);

    if (app_change_request(edit->change)->change == APP_CHANGE(DESTROY)) {
        return json_pack("{s:s,s:i,s:O?,s:O}", "name", app->accepted->name, "destroyed", ended,
                         "trash_id", app->trash_id, "databases", result->databases);
    }
    return api_merge(shape_app_summary(app->after),
                     json_pack("{s:i,s:i,s:I}", "started", count_only_in(app->after, app->before),
                               "ended", ended, "elapsed_ms",
                               (json_int_t)(fly_clock_boot_ms() - edit->began_ms)));
}

static void conclude(struct edit *edit, const struct app_change_result *result)
{
    const enum app_change_outcome outcome = result->outcome;

    if (outcome == APP_OUTCOME_SUPERSEDED) {
        say(edit, (struct progress_notice){.level = NOTICE_LEVEL(WARNING),
                                           .code = "superseded",
                                           .subject = result->app->accepted->name,
                                           .text = "another command changed the app meanwhile"});
    }
    if (outcome == APP_OUTCOME_CANCELLED || outcome == APP_OUTCOME_MISSING) {
        fail(edit, outcome == APP_OUTCOME_CANCELLED ? EXIT_INTERRUPTED : EXIT_ERROR,
             &result->failure);
    } else if (outcome == APP_OUTCOME_REFUSED || outcome == APP_OUTCOME_SEND_FAILED) {
        fail_call(edit, &result->failure, outcome == APP_OUTCOME_SEND_FAILED);
    } else if ((outcome == APP_OUTCOME_DONE || outcome == APP_OUTCOME_SUPERSEDED) &&
               result->app->after != NULL) {
        end(edit, EXIT_DONE, shape_summary_into(shape_result(edit, result), result->app->summary));
    } else {
        give_up(edit, result);
    }
}

/* --- calls --- */

static void submit(struct edit *edit, struct task *task)
{
    task->user = edit;
    edit->calling = task_submit(task);
    if (!edit->calling) { /* the queue is full: the next tick tries again */
        task_destroy(task);
    }
}

static void on_deploy(struct task *task)
{
    struct edit *edit = task->user;

    edit->calling = false;
    if (task->status != FLY_OK) {
        fail_call(edit, &task->failure, true);
        task_destroy(task);
        return;
    }
    const Fly__V1__Deploy *deploy = (const Fly__V1__Deploy *)task->reply.message;
    json_t *progress = progress_of_deploy(deploy);
    (void)fly_copy_string(edit->deploy, sizeof edit->deploy, deploy->id);
    edit->is_allowed = true;
    (void)json_array_clear(edit->said);
    (void)json_array_extend(edit->said, json_object_get(progress, "said"));
    (void)json_array_clear(edit->notices);
    (void)json_array_extend(edit->notices, json_object_get(progress, "notices"));
    if (progress_ended(progress)) {
        end(edit, (int)deploy->exit_code, json_incref(json_object_get(progress, "result")));
    }
    json_decref(progress);
    task_destroy(task);
}

/* A worker makes the release that a count needs, and the edit shows that worker's progress. */
static void delegate(struct edit *edit)
{
    const Fly__V1__ChangeAppRequest *request = app_change_request(edit->change);
    Fly__V1__StartDeployRequest start = FLY__V1__START_DEPLOY_REQUEST__INIT;
    Fly__V1__GetDeployRequest get = FLY__V1__GET_DEPLOY_REQUEST__INIT;

    if (edit->deploy[0] != '\0') {
        get.id = edit->deploy;
        submit(edit, task_create(edit->api, edit->token, &rpc_deploys_get, &get.base, on_deploy));
        return;
    }
    if (edit->cancelled) {
        fail_text(edit, EXIT_INTERRUPTED, FLY_CANCELLED, "the change was cancelled");
        return;
    }
    start.action = FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_SCALE;
    start.app = request->name;
    start.process = request->counts[0]->process;
    start.count = &request->counts[0]->count;
    start.n_count = 1;
    struct task *task =
        task_create(edit->api, edit->token, &rpc_deploys_start, &start.base, on_deploy);
    task->once = true;
    submit(edit, task);
}

static void on_reply(struct task *task)
{
    struct edit *edit = task->user;
    const bool goes_on = !task->stopped;

    edit->calling = false;
    app_change_reply(edit->change, &task->reply, task->status != FLY_OK ? &task->failure : NULL);
    task_destroy(task);
    if (goes_on) {
        edit_tick(edit);
    }
}

static void call_edge(struct edit *edit, const struct app_change_step *step)
{
    if (edit->cancelled && app_change_result(edit->change)->app->accepted == NULL) {
        app_change_cancel(edit->change);
        return;
    }
    struct task *task = task_create(edit->api, edit->token, step->method, step->request, on_reply);
    if (step->timeout_ms != 0) {
        task->until_ms = fly_clock_boot_ms() + step->timeout_ms;
    }
    submit(edit, task);
}

void edit_tick(struct edit *edit)
{
    while (!edit->calling && edit->change != NULL) {
        const struct app_change_step step = app_change_next(edit->change, fly_clock_boot_ms());
        switch (step.kind) {
        case APP_STEP_NOTICE:
            say(edit, step.notice);
            break;
        case APP_STEP_CONFIRM: /* the request was the confirmation */
            app_change_confirm(edit->change, true, false);
            break;
        case APP_STEP_ACCEPTED:
            edit->is_allowed = true;
            break;
        case APP_STEP_WAIT: /* a change that the user may not make waits for nothing */
            edit->is_allowed = true;
            return;
        case APP_STEP_CALL:
            call_edge(edit, &step);
            return;
        case APP_STEP_END:
            if (app_change_result(edit->change)->outcome == APP_OUTCOME_NEEDS_RELEASE) {
                delegate(edit);
            } else {
                conclude(edit, app_change_result(edit->change));
            }
            return;
        }
    }
}

/* --- for the server --- */

struct edit *edit_create(struct api *api, const struct http_call *call,
                         const Fly__V1__ChangeAppRequest *request, bool with_databases)
{
    const struct app_change_options options = {.with_databases = with_databases,
                                               .rollout_ms = BUSY_MS,
                                               .timeout_ms = SETTLE_MS,
                                               .adds_start_limit = true,
                                               .repeats_reads = true};
    Fly__V1__ChangeAppRequest own = *request;
    struct edit *edit = calloc(1, sizeof *edit);

    FLY_CHECK(edit != NULL);
    own.any_revision = true;
    randombytes_buf(&own.id, sizeof own.id);
    own.id |= 1; /* never 0 */
    (void)snprintf(edit->id, sizeof edit->id, "%016" PRIx64, own.id);
    (void)fly_copy_string(edit->subject, sizeof edit->subject, http_who(call)->subject);
    (void)fly_copy_string(edit->token, sizeof edit->token, http_token(call));
    edit->api = api;
    edit->said = json_array();
    edit->notices = json_array();
    edit->state = FLY__V1__DEPLOY_STATE__DEPLOY_STATE_RUNNING;
    edit->began_ms = fly_clock_boot_ms();
    edit->change = app_change_begin(&own, &options, edit->began_ms);
    return edit;
}

void edit_destroy(struct edit *edit)
{
    explicit_bzero(edit->token, sizeof edit->token);
    app_change_destroy(edit->change);
    json_decref(edit->said);
    json_decref(edit->notices);
    json_decref(edit->result);
    free(edit);
}

void edit_cancel(struct edit *edit)
{
    edit->cancelled = true;
}

bool edit_is_decided(const struct edit *edit)
{
    return edit->ended_ms != 0 || edit->is_allowed;
}

const char *edit_id(const struct edit *edit)
{
    return edit->id;
}

const char *edit_subject(const struct edit *edit)
{
    return edit->subject;
}

int64_t edit_ended_ms(const struct edit *edit)
{
    return edit->ended_ms;
}

json_t *edit_progress(const struct edit *edit)
{
    return progress_json(edit->id, edit->state, edit->exit_code, json_incref(edit->said),
                         json_incref(edit->notices), json_incref(edit->result));
}
