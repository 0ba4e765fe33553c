#include "dash/platform/apps/changes.h"

#include <stdlib.h>
#include <string.h>

#include "dash/api/task.h"
#include "dash/platform/apps/edit.h"
#include "dash/platform/apps/progress.h"
#include "dash/platform/platform_internal.h"
#include "fly/v1/deploys.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    EDITS_MAX = 256,
    EDITS_RUNNING_MAX = 32,
    KEPT_MS = 600000,
    WAIT_MAX_MS = 3600000,
    ACCEPT_MS = 5000,
    WAIT_TEXT_SIZE = 24,
};

struct waiter {
    struct fly_list link;
    uint64_t call;
    char id[CHANGE_ID_SIZE];
    int64_t until_ms;
    bool calling; /* a task is in progress */
    bool accepts; /* it waits only to choose between 202 and 403 */
};

struct changes {
    struct api *api;
    struct edit *edits[EDITS_MAX]; /* NULL: unused */
    struct fly_list waiters;
};

bool changes_params(struct http_call *call)
{
    char wait[WAIT_TEXT_SIZE] = "";
    const struct api_param params[] = {{"wait", wait, sizeof wait}};
    uint64_t ms = 0;

    if (!api_params(call, params, 1) || !api_param_time(call, "wait", wait, &ms)) {
        return false;
    }
    /* An unset shell variable must not turn a failed deploy into a 202. */
    if (http_param_name(call, 0) != NULL && (ms == 0 || ms > WAIT_MAX_MS)) {
        api_refuse_input(call, "for example ?wait=10m",
                         "wait must be longer than 0 and at most 1h");
        return false;
    }
    return true;
}

json_t *changes_input(struct http_call *call, const char *app, const struct input_field *fields,
                      size_t count)
{
    return input_app_name(call, app) && changes_params(call) ? input_body(call, fields, count)
                                                             : NULL;
}

/* After changes_params. 0: the request does not wait. */
static int64_t wait_ms(struct http_call *call)
{
    char wait[WAIT_TEXT_SIZE] = "";
    uint64_t ms = 0;

    (void)http_param(call, "wait", wait, sizeof wait);
    FLY_CHECK(api_param_time(call, "wait", wait, &ms));
    return (int64_t)ms;
}

static void refuse_unknown(struct http_call *call)
{
    api_refuse(call,
               &(struct api_refusal){.status = 404,
                                     .code = "NOT_FOUND",
                                     .message = "no such change for this user",
                                     .hint = "a change is kept for 10 minutes after it finishes"});
}

bool changes_check_id(struct http_call *call, const char *id)
{
    if (strlen(id) != EDIT_ID_SIZE - 1 || id[strspn(id, "0123456789abcdef")] != '\0') {
        refuse_unknown(call);
        return false;
    }
    return true;
}

static struct edit *find_edit(const struct changes *changes, const struct http_call *call,
                              const char *id)
{
    for (size_t i = 0; i < EDITS_MAX; i++) {
        struct edit *edit = changes->edits[i];
        if (edit != NULL && strcmp(edit_id(edit), id) == 0 &&
            strcmp(edit_subject(edit), http_who(call)->subject) == 0) {
            return edit;
        }
    }
    return NULL;
}

static struct task *create_get(struct api *api, const struct http_call *call, const char *id,
                               void (*ended)(struct task *task))
{
    Fly__V1__GetDeployRequest request = FLY__V1__GET_DEPLOY_REQUEST__INIT;

    request.id = (char *)(uintptr_t)id;
    return task_create(api, http_token(call), &rpc_deploys_get, &request.base, ended);
}

/* The deploy in a task's reply. NULL: the task failed, and the call has its response. */
static json_t *progress_in(const struct task *task, struct http_call *call)
{
    if (task->status != FLY_OK) {
        api_refuse_failure(call, &task->failure, false, NULL, NULL);
        return NULL;
    }
    json_t *progress = progress_of_deploy((const Fly__V1__Deploy *)task->reply.message);
    if (progress == NULL) {
        api_reply(call, 500, NULL, NULL);
    }
    return progress;
}

/* --- requests that wait --- */

static void waiter_free(struct waiter *waiter)
{
    fly_list_drop(&waiter->link);
    free(waiter);
}

/* Takes `progress` over. */
static void waiter_offer(struct waiter *waiter, struct http_call *call, json_t *progress)
{
    if (progress_ended(progress) || fly_clock_boot_ms() >= waiter->until_ms) {
        progress_reply_outcome(call, progress);
        waiter_free(waiter);
    } else {
        json_decref(progress);
    }
}

static void waiter_accept(struct waiter *waiter, struct http_call *call, const struct edit *edit)
{
    if (edit != NULL && !edit_is_decided(edit) && fly_clock_boot_ms() < waiter->until_ms) {
        return;
    }
    json_t *progress = edit != NULL ? edit_progress(edit) : NULL;
    if (progress_forbidden(progress)) {
        progress_reply_outcome(call, progress);
    } else {
        json_decref(progress);
        api_reply(call, 202, NULL, json_pack("{s:s}", "change", waiter->id));
    }
    waiter_free(waiter);
}

static void on_polled(struct task *task)
{
    struct waiter *waiter = task->user;

    if (task->stopped && task->status != FLY_OK) { /* changes_destroy answers the waiter */
        task_destroy(task);
        return;
    }
    struct http_call *call = http_find(task->api->server, waiter->call);
    json_t *progress = call != NULL ? progress_in(task, call) : NULL;

    waiter->calling = false;
    if (progress != NULL) {
        waiter_offer(waiter, call, progress);
    } else {
        waiter_free(waiter);
    }
    task_destroy(task);
}

static void waiter_poll(struct changes *changes, struct waiter *waiter)
{
    struct http_call *call = http_find(changes->api->server, waiter->call);

    if (call == NULL) {
        waiter_free(waiter);
        return;
    }
    const struct edit *edit = find_edit(changes, call, waiter->id);
    if (waiter->accepts) {
        waiter_accept(waiter, call, edit);
        return;
    }
    if (edit != NULL) {
        waiter_offer(waiter, call, edit_progress(edit));
        return;
    }
    struct task *task = create_get(changes->api, call, waiter->id, on_polled);
    task->user = waiter;
    waiter->calling = task_submit(task);
    if (!waiter->calling) { /* the queue is full: the next tick tries again */
        task_destroy(task);
    }
}

static void wait_for(struct changes *changes, struct http_call *call, const char *id)
{
    struct waiter *waiter = calloc(1, sizeof *waiter);

    FLY_CHECK(waiter != NULL);
    waiter->call = http_defer(call);
    waiter->accepts = wait_ms(call) == 0;
    waiter->until_ms = fly_clock_boot_ms() + (waiter->accepts ? ACCEPT_MS : wait_ms(call));
    (void)fly_copy_string(waiter->id, sizeof waiter->id, id);
    fly_list_append(&changes->waiters, &waiter->link);
}

void changes_started(struct api *api, struct http_call *call, const char *id)
{
    if (wait_ms(call) > 0) {
        wait_for(api->platform->changes, call, id);
    } else {
        api_reply(call, 202, NULL, json_pack("{s:s}", "change", id));
    }
}

/* --- edits --- */

/* An unused place, or else that of the edit that ended first. NULL: too many are in progress. */
static struct edit **find_place(struct changes *changes)
{
    struct edit **best = NULL;
    int64_t best_ms = INT64_MAX;
    unsigned running = 0;

    for (size_t i = 0; i < EDITS_MAX; i++) {
        const int64_t ended_ms = changes->edits[i] != NULL ? edit_ended_ms(changes->edits[i]) : -1;
        running += ended_ms == 0;
        if (ended_ms != 0 && ended_ms < best_ms) {
            best = &changes->edits[i];
            best_ms = ended_ms;
        }
    }
    return running < EDITS_RUNNING_MAX ? best : NULL;
}

void changes_edit_unit(struct api *api, struct http_call *call,
                       const Fly__V1__ChangeAppRequest *request, bool with_databases)
{
    struct edit **place = find_place(api->platform->changes);

    if (place == NULL) {
        api_refuse(call, &(struct api_refusal){.status = 503,
                                               .code = "OVERLOADED",
                                               .message = "too many app changes are in progress",
                                               .hint = "try again in a moment",
                                               .retryable = true,
                                               .retry_after_ms = 2000});
        return;
    }
    if (*place != NULL) {
        edit_destroy(*place);
    }
    *place = edit_create(api, call, request, with_databases);
    edit_tick(*place);
    wait_for(api->platform->changes, call, edit_id(*place));
}

void changes_edit(struct api *api, struct http_call *call, const Fly__V1__ChangeAppRequest *request)
{
    changes_edit_unit(api, call, request, false);
}

/* --- routes --- */

static void on_deploy(struct task *task)
{
    struct http_call *call = http_find(task->api->server, task->call);
    json_t *progress = call != NULL ? progress_in(task, call) : NULL;

    if (progress != NULL) {
        api_reply(call, 200, NULL, progress);
    }
    task_destroy(task);
}

void api_get_change(struct api *api, struct http_call *call, const char *rest)
{
    if (!changes_params(call) || !changes_check_id(call, rest)) {
        return;
    }
    const struct edit *edit = find_edit(api->platform->changes, call, rest);
    if (wait_ms(call) > 0) {
        wait_for(api->platform->changes, call, rest);
    } else if (edit != NULL) {
        api_reply(call, 200, NULL, edit_progress(edit));
    } else {
        api_submit(call, create_get(api, call, rest, on_deploy));
    }
}

void api_cancel_change(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__CancelDeployRequest request = FLY__V1__CANCEL_DEPLOY_REQUEST__INIT;

    if (!api_params(call, NULL, 0) || !changes_check_id(call, rest)) {
        return;
    }
    struct edit *edit = find_edit(api->platform->changes, call, rest);
    if (edit != NULL) {
        edit_cancel(edit);
        api_reply(call, 200, NULL, edit_progress(edit));
        return;
    }
    request.id = (char *)(uintptr_t)rest;
    api_submit(call,
               task_create(api, http_token(call), &rpc_deploys_cancel, &request.base, on_deploy));
}

/* --- life cycle --- */

struct changes *changes_create(struct api *api)
{
    struct changes *changes = calloc(1, sizeof *changes);

    FLY_CHECK(changes != NULL);
    changes->api = api;
    fly_list_init(&changes->waiters);
    return changes;
}

void changes_tick(struct changes *changes)
{
    for (size_t i = 0; i < EDITS_MAX; i++) {
        struct edit *edit = changes->edits[i];
        if (edit != NULL && edit_ended_ms(edit) == 0) {
            edit_tick(edit);
        } else if (edit != NULL && fly_clock_boot_ms() - edit_ended_ms(edit) > KEPT_MS) {
            edit_destroy(edit);
            changes->edits[i] = NULL;
        }
    }
    for (struct fly_list *at = changes->waiters.next, *next; at != &changes->waiters; at = next) {
        struct waiter *waiter = FLY_CONTAINER(at, struct waiter, link);
        next = at->next;
        if (!waiter->calling) {
            waiter_poll(changes, waiter);
        }
    }
}

void changes_destroy(struct changes *changes)
{
    for (struct fly_list *at = changes->waiters.next, *next; at != &changes->waiters; at = next) {
        struct waiter *waiter = FLY_CONTAINER(at, struct waiter, link);
        struct http_call *call = http_find(changes->api->server, waiter->call);
        next = at->next;
        if (call != NULL) {
            http_error(call, 503, "UNAVAILABLE", "the dashboard is shutting down",
                       "the change may still complete: check the app", false);
        }
        waiter_free(waiter);
    }
    for (size_t i = 0; i < EDITS_MAX; i++) {
        if (changes->edits[i] != NULL) {
            edit_destroy(changes->edits[i]);
        }
    }
    free(changes);
}
