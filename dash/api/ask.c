#include "dash/api/ask.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"

static void ask_free(struct ask *ask)
{
    fly_list_drop(&ask->link);
    rpc_reply_fini(&ask->reply);
    failure_fini(&ask->failure);
    explicit_bzero(ask->token, sizeof ask->token);
    free(ask->data);
    if (ask->request != NULL) {
        protobuf_c_message_free_unpacked(ask->request, NULL);
    }
    free(ask);
}

static void over(struct ask *ask)
{
    if (--ask->parts > 0) {
        return;
    }
    struct http_call *call = http_find(ask->api->server, ask->call);
    if (call != NULL && ask->status == FLY_OK) {
        ask->ended(ask, call);
    } else if (call != NULL && ask->failed != NULL) {
        ask->failed(ask, call);
    } else if (call != NULL) {
        api_refuse_failure(call, &ask->failure, ask->q.kind < FLY__V1__WORK_KIND__WORK_KIND_GET,
                           NULL, NULL);
    }
    ask_free(ask);
}

static void on_note(struct actions_note *note)
{
    over(FLY_CONTAINER(note, struct ask, note));
}

static void on_done(struct action *action, bool stopped)
{
    struct ask *ask = FLY_CONTAINER(action, struct ask, action);

    if (!stopped) { /* else asks_free has it */
        over(ask);
    }
}

/* On a thread of the library. */
static void on_reply(void *user, struct rpc_reply *reply)
{
    struct ask *ask = user;

    rpc_reply_move(&ask->reply, reply);
    ask->status = ask->reply.status;
    if (ask->status != FLY_OK) {
        failure_from_reply(&ask->failure, &ask->reply);
        ask->failure.connected = true;
    }
    actions_note_post(ask->api->actions, &ask->note);
}

static void run(struct action *action, struct session *session, struct failure *failure)
{
    struct ask *ask = FLY_CONTAINER(action, struct ask, action);

    if (session != NULL) {
        const struct rpc_call_options options = session_options(
            session,
            session_timeout(session, API_TIMEOUT_MS + (int64_t)ask->q.wait_ms + ask->extra_ms));
        const enum fly_status status = rpc_channel_start(
            session->channel, ask->method, ask->request != NULL ? ask->request : &ask->q.base,
            &options, on_reply, ask, NULL);
        if (status == FLY_OK) { /* the answer may be there already */
            return;
        }
        ask->status = status;
        ask->failure = (struct failure){.status = ask->status, .retryable = true};
        (void)fly_copy_string(ask->failure.message, sizeof ask->failure.message,
                              "the edge is not accepting more calls right now");
    } else {
        ask->failure = *failure;
        *failure = (struct failure){0};
        ask->status = ask->failure.status != FLY_OK ? ask->failure.status : FLY_UNAVAILABLE;
    }
    actions_note_post(ask->api->actions, &ask->note);
}

struct ask *ask_create(struct api *api, struct http_call *call, const struct rpc_method *method,
                       Fly__V1__WorkKind kind,
                       void (*ended)(struct ask *ask, struct http_call *call))
{
    struct ask *ask = calloc(1, sizeof *ask);

    FLY_CHECK(ask != NULL);
    ask->api = api;
    ask->method = method;
    ask->ended = ended;
    ask->parts = 2;
    ask->note.run = on_note;
    fly_list_init(&ask->note.link);
    (void)fly_copy_string(ask->token, sizeof ask->token, http_token(call));
    ask->action = (struct action){.run = run,
                                  .done = on_done,
                                  .token = ask->token,
                                  .until_ms = fly_clock_boot_ms() + API_TIMEOUT_MS};
    fly_list_init(&ask->action.link);
    fly__v1__work_request__init(&ask->q);
    ask->q.kind = kind;
    ask->q.queue = ask->queue;
    ask->q.id = ask->id;
    ask->q.worker = ask->worker;
    ask->q.key = ask->key;
    ask->q.plan = ask->plan;
    ask->q.times = ask->times;
    fly_list_append(&api->asks, &ask->link);
    return ask;
}

struct ask *ask_create_for(struct api *api, struct http_call *call, const struct rpc_method *method,
                           const ProtobufCMessage *request,
                           void (*ended)(struct ask *ask, struct http_call *call))
{
    struct ask *ask = ask_create(api, call, method, FLY__V1__WORK_KIND__WORK_KIND_GET, ended);
    uint8_t *packed = malloc(protobuf_c_message_get_packed_size(request) + 1);

    FLY_CHECK(packed != NULL);
    ask->request = protobuf_c_message_unpack(request->descriptor, NULL,
                                             protobuf_c_message_pack(request, packed), packed);
    FLY_CHECK(ask->request != NULL);
    free(packed);
    return ask;
}

void ask_send(struct ask *ask, struct http_call *call)
{
    ask->call = http_defer(call);
    if (!actions_submit(ask->api->actions, &ask->action)) {
        api_refuse(call, &(struct api_refusal){.status = 503,
                                               .code = "OVERLOADED",
                                               .message = "too many calls are waiting for an edge",
                                               .hint = "try again in a moment",
                                               .retryable = true,
                                               .retry_after_ms = 1000});
        ask_free(ask);
    }
}

void asks_free(struct api *api)
{
    while (!fly_list_empty(&api->asks)) {
        ask_free(FLY_CONTAINER(api->asks.next, struct ask, link));
    }
}
