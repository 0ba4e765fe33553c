#include "dash/platform/git/push.h"

#include <stdlib.h>
#include <string.h>

#include "dash/platform/apps/changes.h"
#include "dash/platform/apps/deploys.h"
#include "dash/platform/git/app_url.h"
#include "dash/platform/git/body.h"
#include "dash/platform/git/messages.h"
#include "dash/platform/git/wire.h"
#include "dash/platform/platform_internal.h"
#include "fly/v1/deploys.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"

#define RESULT_TYPE "application/x-git-receive-pack-result"
#define NOT_DEPLOYED "nothing was deployed"
#define OUTCOME_UNKNOWN "the outcome is unknown"

/* Only a write reveals that git has disconnected, so keep-alives are frequent. */
enum { PUSHES_MAX = 32, KEEPALIVE_MS = 500, REFUSAL_SIZE = 1024 };

enum phase {
    PHASE_COMMANDS,
    PHASE_UPLOAD,
    PHASE_DISCARD, /* git shows a refusal only after it has sent the whole body */
    PHASE_DEPLOY,
    PHASE_ENDED, /* the response is complete */
};

struct push {
    struct fly_list link;
    struct api *api;
    uint64_t call;
    enum phase phase;
    bool calling; /* a task is in progress */
    bool reading; /* the server waits for a part of the body */
    bool responding;
    bool local;              /* git runs on this machine */
    bool cancels;            /* the deploy must not outlive this push */
    char id[CHANGE_ID_SIZE]; /* of the deploy */
    char app[FLY_NAME_SIZE];
    char token[TOKEN_TEXT_MAX + 1];
    char refusal[REFUSAL_SIZE];
    uint64_t sent;
    struct push_shown shown;
    int64_t keepalive_ms;
    struct git_commands commands;
    uint8_t head[GIT_COMMANDS_MAX]; /* the lines of `commands` */
    struct push_body body;
};

static void push_free(struct push *push)
{
    fly_list_drop(&push->link);
    push_body_fini(&push->body);
    explicit_bzero(push->token, sizeof push->token);
    free(push);
}

/* False: too many calls are waiting. */
static bool call_edge(struct push *push, const struct rpc_method *method,
                      const ProtobufCMessage *request, void (*ended)(struct task *task))
{
    struct task *task = task_create(push->api, push->token, method, request, ended);

    task->user = push;
    task->once = method == &rpc_deploys_start;
    push->calling = task_submit(task);
    if (!push->calling) {
        task_destroy(task);
    }
    return push->calling;
}

/* --- the response --- */

struct text {
    FILE *file;
    char *bytes;
    size_t size;
};

static FILE *text_open(struct text *text)
{
    text->file = open_memstream(&text->bytes, &text->size);
    FLY_CHECK(text->file != NULL);
    return text->file;
}

/* Frees the text. False: git reads too slowly, and nothing was sent. */
static bool text_send(struct push *push, struct http_call *call, struct text *text)
{
    FLY_CHECK(fclose(text->file) == 0);
    const bool sent =
        http_stream_write(call, (struct fly_bytes){(const uint8_t *)text->bytes, text->size});
    free(text->bytes);
    if (sent && text->size > 0) {
        push->keepalive_ms = fly_clock_boot_ms() + KEEPALIVE_MS;
    }
    return sent;
}

/* False: the server has refused the stream. */
static bool respond(struct push *push, struct http_call *call)
{
    if (!push->responding && !http_stream_begin(call, RESULT_TYPE, NULL, NULL, NULL)) {
        push->phase = PHASE_ENDED;
        return false;
    }
    push->responding = true;
    return true;
}

static void put_report(const struct push *push, FILE *out, const char *failure)
{
    git_put_report(out, (struct fly_bytes){push->head, push->commands.size},
                   push->commands.sideband, failure);
}

/* Ends the response. git shows `outcome` beside the branch. */
static void fail(struct push *push, struct http_call *call, const char *outcome, const char *cause)
{
    struct text text;

    if (!respond(push, call)) {
        return;
    }
    FILE *out = text_open(&text);
    if (push->commands.sideband) {
        git_put_message(out, "error: %s", cause);
    }
    put_report(push, out, push->commands.sideband ? outcome : cause);
    (void)text_send(push, call, &text); /* without a report, git fails too */
    http_stream_end(call);
    push->phase = PHASE_ENDED;
}

/* --- the deploy --- */

/* If git reads too slowly, the next poll gets the same lines again. */
static void relay(struct push *push, struct http_call *call, const Fly__V1__Deploy *deploy)
{
    const bool ended = deploy->state >= FLY__V1__DEPLOY_STATE__DEPLOY_STATE_SUCCEEDED;
    const bool succeeded = deploy->state == FLY__V1__DEPLOY_STATE__DEPLOY_STATE_SUCCEEDED;
    struct push_shown shown = push->shown;
    struct text text;
    FILE *out = text_open(&text);

    if (push->commands.sideband) {
        push_put_lines(out, deploy, &shown);
        if (succeeded && push->commands.tags > 0) {
            git_put_message(out, "the tags were ignored: the cluster stores no repository");
        }
        if (succeeded) {
            push_put_success(out, deploy, push->app, push->local);
        } else if (ended) {
            push_put_failure(out, deploy, &shown);
        }
    }
    if (ended) {
        push->cancels = false;
        put_report(push, out,
                   succeeded                 ? NULL
                   : push->commands.sideband ? "the deploy failed"
                                             : deploy->error);
    }
    if (text_send(push, call, &text)) {
        push->shown = shown;
        push->shown.next_line = deploy->next_line;
        if (ended) {
            http_stream_end(call);
            push->phase = PHASE_ENDED;
        }
    }
}

static void lose_track(struct push *push, struct http_call *call, const char *cause)
{
    char text[REFUSAL_SIZE];

    (void)snprintf(text, sizeof text, "%.800s; the deploy may still complete, so check the app",
                   cause);
    push->cancels = false;
    fail(push, call, OUTCOME_UNKNOWN, text);
}

static void on_polled(struct task *task)
{
    struct push *push = task->user;
    struct http_call *call = http_find(task->api->server, push->call);

    push->calling = false;
    if (call != NULL && push->phase == PHASE_DEPLOY && task->status == FLY_OK) {
        relay(push, call, (const Fly__V1__Deploy *)task->reply.message);
    } else if (call != NULL && push->phase == PHASE_DEPLOY) {
        lose_track(push, call, task->failure.message);
    }
    task_destroy(task);
}

static void watch(struct push *push, struct http_call *call)
{
    Fly__V1__GetDeployRequest request = FLY__V1__GET_DEPLOY_REQUEST__INIT;
    struct text text;

    if (http_access_ended(call) != NULL) {
        lose_track(push, call, http_access_ended(call));
        return;
    }
    if (push->commands.sideband && fly_clock_boot_ms() >= push->keepalive_ms) {
        git_put_keepalive(text_open(&text));
        (void)text_send(push, call, &text);
    }
    if (!push->calling) { /* with a full queue, the next tick tries again */
        request.id = push->id;
        request.from_line = push->shown.next_line;
        (void)call_edge(push, &rpc_deploys_get, &request.base, on_polled);
    }
}

/* --- the request --- */

static http_part_handler on_part;
static void on_accepted(struct task *task);

static void refuse(struct push *push, const char *cause)
{
    (void)fly_copy_string(push->refusal, sizeof push->refusal, cause);
    push->phase = PHASE_DISCARD;
}

static void reject(struct push *push, struct http_call *call, const char *message)
{
    api_refuse_input(call, "", "%s", message);
    push->phase = PHASE_ENDED;
}

static void submit(struct push *push, const struct rpc_method *method,
                   const ProtobufCMessage *request)
{
    if (!call_edge(push, method, request, on_accepted)) {
        refuse(push, "too many calls are waiting for an edge: try again in a moment");
    }
}

static void take_commands(struct push *push, struct http_call *call, bool complete)
{
    Fly__V1__StartDeployRequest request = FLY__V1__START_DEPLOY_REQUEST__INIT;
    const size_t size = push->body.size < GIT_COMMANDS_MAX ? push->body.size : GIT_COMMANDS_MAX;
    const enum git_parse parse =
        git_commands_read((struct fly_bytes){push->body.data, size}, &push->commands);

    if (parse == GIT_PARSE_MORE && size == GIT_COMMANDS_MAX) {
        push->commands.size = 0;
        refuse(push, "the push has too many refs: push only main, with --no-follow-tags");
    } else if (parse == GIT_PARSE_INVALID || (parse == GIT_PARSE_MORE && complete)) {
        reject(push, call, "the body is not a git push that asks for report-status");
    } else if (parse == GIT_PARSE_DONE && push->commands.count == 0) {
        http_reply(call, 200, RESULT_TYPE, NULL, (struct fly_bytes){0});
        push->phase = PHASE_ENDED;
    } else if (parse == GIT_PARSE_DONE) {
        memcpy(push->head, push->body.data, push->commands.size);
        if (push->commands.branch == NULL) {
            refuse(push, push->commands.refusal);
            return;
        }
        request.app = push->app;
        request.git_push = true;
        request.branch = (char *)(uintptr_t)push->commands.branch;
        request.archive_size = HTTP_UPLOAD_MAX;
        push->phase = PHASE_UPLOAD;
        submit(push, &rpc_deploys_start, &request.base);
    }
}

static void upload(struct push *push, bool complete)
{
    Fly__V1__UploadDeployRequest request = FLY__V1__UPLOAD_DEPLOY_REQUEST__INIT;
    char text[REFUSAL_SIZE];

    if (push->body.size > HTTP_UPLOAD_MAX - push->sent) {
        (void)snprintf(text, sizeof text,
                       "the push exceeds %d MiB with its history: push from a shallow clone (git "
                       "clone --depth N) that has the live commit",
                       HTTP_UPLOAD_MAX >> 20);
        refuse(push, text);
        return;
    }
    request.id = push->id;
    request.offset = push->sent;
    request.data = (ProtobufCBinaryData){push->body.size, push->body.data};
    request.last = complete;
    push->sent += push->body.size;
    push->body.size = 0;
    submit(push, &rpc_deploys_upload, &request.base);
}

/* Takes the next step with what has arrived, and asks for more if it needs more. */
static void advance(struct push *push, struct http_call *call)
{
    if (push->phase != PHASE_DISCARD && !push_body_decode(&push->body)) {
        reject(push, call, "the body is not a complete gzip stream");
        return;
    }
    const bool complete = push->body.last && push_body_is_drained(&push->body);
    if (push->phase == PHASE_COMMANDS) {
        take_commands(push, call, complete);
    } else if (push->phase == PHASE_UPLOAD && (push->body.size > 0 || complete)) {
        upload(push, complete);
    }
    if (push->calling || push->phase == PHASE_ENDED) {
        return;
    }
    if (push->phase == PHASE_DISCARD && push->body.last) {
        fail(push, call, NOT_DEPLOYED, push->refusal);
    } else {
        push->reading = true;
        http_upload_read(call, on_part);
    }
}

static void on_part(struct http_call *call, uint64_t offset, struct fly_bytes part)
{
    struct push *push = *(struct push **)http_upload_state(call);

    (void)offset;
    push->reading = false;
    push_body_add(&push->body, part, http_upload_complete(call));
    advance(push, call);
}

static void take_reply(struct push *push, struct http_call *call, const struct task *task)
{
    const Fly__V1__Deploy *deploy = (const Fly__V1__Deploy *)task->reply.message;
    const bool last = task->method == &rpc_deploys_upload &&
                      ((const Fly__V1__UploadDeployRequest *)task->request)->last;

    if (task->status != FLY_OK && last) {
        lose_track(push, call, task->failure.message);
    } else if (task->status == FLY_PERMISSION_DENIED) {
        api_refuse_failure(call, &task->failure, false, NULL, NULL);
        push->phase = PHASE_ENDED;
    } else if (last) {
        push->phase = PHASE_DEPLOY;
        if (respond(push, call)) {
            watch(push, call);
        }
    } else {
        if (task->status != FLY_OK) {
            refuse(push, task->failure.message);
        } else if (deploy->state != FLY__V1__DEPLOY_STATE__DEPLOY_STATE_UPLOADING) {
            refuse(push, deploy->error);
        }
        advance(push, call);
    }
}

/* Deploys.Start and Upload both reply with the deploy. */
static void on_accepted(struct task *task)
{
    struct push *push = task->user;
    struct http_call *call = http_find(task->api->server, push->call);

    push->calling = false;
    if (task->status == FLY_OK && task->method == &rpc_deploys_start) {
        push->cancels = fly_copy_string(push->id, sizeof push->id,
                                        ((const Fly__V1__Deploy *)task->reply.message)->id);
    }
    if (call != NULL && !task->stopped) {
        take_reply(push, call, task);
    }
    task_destroy(task);
}

/* --- all pushes --- */

void push_begin(struct api *api, struct http_call *call, const char *app, bool gzip)
{
    size_t count = 0;

    for (const struct fly_list *at = api->platform->pushes.next; at != &api->platform->pushes;
         at = at->next) {
        count++;
    }
    if (count >= PUSHES_MAX) {
        http_error(call, 503, "OVERLOADED", "too many pushes are in progress",
                   "try again in a moment", true);
        return;
    }
    struct push **state = http_upload_begin(call, sizeof(struct push *));
    if (state == NULL) {
        return;
    }
    if (http_upload_complete(call)) {
        api_refuse_input(call, "", "the body is empty");
        return;
    }
    struct push *push = calloc(1, sizeof *push);
    FLY_CHECK(push != NULL);
    *state = push;
    push->api = api;
    push->call = http_defer(call);
    push->local = app_url_is_local(http_header(call, "host"));
    (void)fly_copy_string(push->app, sizeof push->app, app);
    (void)fly_copy_string(push->token, sizeof push->token, http_token(call));
    push_body_init(&push->body, gzip);
    fly_list_append(&api->platform->pushes, &push->link);
    advance(push, call);
}

/* False: the queue is full. */
static bool cancel(const struct push *push)
{
    Fly__V1__CancelDeployRequest request = FLY__V1__CANCEL_DEPLOY_REQUEST__INIT;

    request.id = (char *)(uintptr_t)push->id;
    struct task *task =
        task_create(push->api, push->token, &rpc_deploys_cancel, &request.base, task_destroy);
    if (!task_submit(task)) {
        task_destroy(task);
        return false;
    }
    return true;
}

void pushes_tick(struct api *api)
{
    for (struct fly_list *at = api->platform->pushes.next, *next; at != &api->platform->pushes;
         at = next) {
        struct push *push = FLY_CONTAINER(at, struct push, link);
        struct http_call *call = http_find(api->server, push->call);
        next = at->next;
        if (call != NULL && push->phase == PHASE_DEPLOY) {
            watch(push, call);
        } else if ((call == NULL || push->phase == PHASE_ENDED) && !push->calling &&
                   (!push->cancels || cancel(push))) {
            push_free(push);
        }
    }
}

void pushes_destroy(struct api *api)
{
    for (struct fly_list *at = api->platform->pushes.next, *next; at != &api->platform->pushes;
         at = next) {
        struct push *push = FLY_CONTAINER(at, struct push, link);
        struct http_call *call = http_find(api->server, push->call);
        next = at->next;
        if (call != NULL && push->phase != PHASE_ENDED && !push->reading) {
            lose_track(push, call, "the dashboard is shutting down");
        }
        push_free(push);
    }
}
