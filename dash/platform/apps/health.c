/* health - the routes for the cluster's checks, its webhook and its heartbeat. */
#include "client/lib/output/shape.h"
#include "client/lib/webhook.h"
#include "dash/api/input.h"
#include "dash/api/reading.h"
#include "dash/platform/platform_internal.h"
#include "fly/v1/notifications.rpc.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

static json_t *checks_json(const ProtobufCMessage *message)
{
    const Fly__V1__ChecksReply *reply = (const Fly__V1__ChecksReply *)message;
    char time[FLY_TIME_TEXT_SIZE];

    fly_time_format(reply->time_ms, time);
    return json_pack("{s:s?,s:o?,s:o?,s:b}", "time", reply->time_ms != 0 ? time : NULL, "findings",
                     json_loads(reply->findings, 0, NULL), "error",
                     reply->error[0] != '\0' ? shape_text(reply->error) : NULL, "running",
                     reply->running);
}

void api_get_checks(struct api *api, struct http_call *call, const char *rest)
{
    const Fly__V1__GetChecksRequest request = FLY__V1__GET_CHECKS_REQUEST__INIT;

    (void)rest;
    if (api_params(call, NULL, 0)) {
        api_forward(api, call, &rpc_checks_get, &request.base, checks_json);
    }
}

void api_get_webhook(struct api *api, struct http_call *call, const char *rest)
{
    const Fly__V1__GetWebhookRequest request = FLY__V1__GET_WEBHOOK_REQUEST__INIT;

    (void)rest;
    if (api_params(call, NULL, 0)) {
        api_forward(api, call, &rpc_notifications_get, &request.base, webhook_json);
    }
}

static void set_webhook(struct task *task, struct session *session)
{
    struct reading *reading = task->user;

    task->once = true;
    task->status =
        webhook_set(session, input_text(reading->body, "url"), &task->reply, &task->failure);
    reading->result = task->status == FLY_OK ? webhook_json(task->reply.message) : NULL;
}

static void set_heartbeat(struct task *task, struct session *session)
{
    struct reading *reading = task->user;

    task->once = true;
    task->status = webhook_set_heartbeat(session, input_text(reading->body, "url"), &task->reply,
                                         &task->failure);
    reading->result = task->status == FLY_OK ? webhook_json(task->reply.message) : NULL;
}

static void test_webhook(struct task *task, struct session *session)
{
    struct reading *reading = task->user;

    task->once = true;
    task->status = webhook_test(session, &task->reply, &task->failure);
    reading->result = task->status == FLY_OK ? webhook_json(task->reply.message) : NULL;
}

static void set_url(struct api *api, struct http_call *call, const char *rest, const char *hint,
                    void (*work)(struct task *, struct session *))
{
    static const struct input_field fields[] = {{"url", .type = INPUT_ANY_TEXT}};
    json_t *body =
        api_params(call, NULL, 0) ? input_body(call, fields, FLY_ARRAY_COUNT(fields)) : NULL;

    if (body != NULL && input_text(body, "url")[0] == '\0') {
        api_refuse_input(call, hint, "the body must have the field url");
    } else if (body != NULL) {
        reading_start(api, call, rest, &(struct reading){.body = json_incref(body)}, work);
    }
    json_decref(body);
}

void api_set_webhook(struct api *api, struct http_call *call, const char *rest)
{
    set_url(api, call, rest, "DELETE /v1/webhook turns notifications off", set_webhook);
}

void api_delete_webhook(struct api *api, struct http_call *call, const char *rest)
{
    if (api_params(call, NULL, 0)) {
        reading_start(api, call, rest, NULL, set_webhook);
    }
}

void api_test_webhook(struct api *api, struct http_call *call, const char *rest)
{
    if (api_params(call, NULL, 0)) {
        reading_start(api, call, rest, NULL, test_webhook);
    }
}

void api_set_heartbeat(struct api *api, struct http_call *call, const char *rest)
{
    set_url(api, call, rest, "DELETE /v1/heartbeat turns the heartbeat off", set_heartbeat);
}

void api_delete_heartbeat(struct api *api, struct http_call *call, const char *rest)
{
    if (api_params(call, NULL, 0)) {
        reading_start(api, call, rest, NULL, set_heartbeat);
    }
}

static void set_notices(struct task *task, struct session *session, bool on)
{
    struct reading *reading = task->user;

    task->once = true;
    task->status = webhook_set_notices(session, on, &task->reply, &task->failure);
    reading->result = task->status == FLY_OK ? webhook_json(task->reply.message) : NULL;
}

static void turn_notices_on(struct task *task, struct session *session)
{
    set_notices(task, session, true);
}

static void turn_notices_off(struct task *task, struct session *session)
{
    set_notices(task, session, false);
}

void api_post_notices(struct api *api, struct http_call *call, const char *rest)
{
    if (api_params(call, NULL, 0)) {
        reading_start(api, call, rest, NULL, turn_notices_on);
    }
}

void api_post_no_notices(struct api *api, struct http_call *call, const char *rest)
{
    if (api_params(call, NULL, 0)) {
        reading_start(api, call, rest, NULL, turn_notices_off);
    }
}
