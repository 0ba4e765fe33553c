#include "client/lib/webhook.h"

#include "client/lib/output/shape.h"
#include "fly/v1/notifications.rpc.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"

enum { CALL_MS = 10000, PAUSE_MS = 200, SET_MS = 10000, TEST_MS = 35000 };

/* `since_ms` 0: waits for the setting. */
static enum fly_status await(struct session *session, int64_t since_ms, struct rpc_reply *reply,
                             struct failure *failure)
{
    const Fly__V1__GetWebhookRequest request = FLY__V1__GET_WEBHOOK_REQUEST__INIT;
    const int64_t until_ms = fly_clock_boot_ms() + (since_ms != 0 ? TEST_MS : SET_MS);
    const int64_t changed_ms = ((const Fly__V1__WebhookStatus *)reply->message)->changed_ms;
    enum fly_status status = FLY_OK;

    while (status == FLY_OK) {
        const Fly__V1__WebhookStatus *s = (const Fly__V1__WebhookStatus *)reply->message;
        if (since_ms != 0 ? s->test != NULL && s->test->time_ms >= since_ms
                          : s->stored && s->changed_ms >= changed_ms) {
            return FLY_OK;
        }
        if (fly_clock_boot_ms() >= until_ms || session_stopped(session) ||
            !session_pause(PAUSE_MS)) {
            return failure_set(failure, FLY_UNAVAILABLE,
                               since_ms != 0 ? "the test notification has no outcome yet"
                                             : "the setting was changed, but not every node with "
                                               "the keys has stored the change yet");
        }
        rpc_reply_fini(reply);
        failure_fini(failure);
        status = session_call_again(session, &rpc_notifications_get, &request.base, CALL_MS, reply,
                                    failure);
    }
    return status;
}

enum fly_status webhook_set(struct session *session, const char *url, struct rpc_reply *reply,
                            struct failure *failure)
{
    Fly__V1__SetWebhookRequest request = FLY__V1__SET_WEBHOOK_REQUEST__INIT;

    request.url = (char *)(uintptr_t)url;
    const enum fly_status status =
        session_call_again(session, &rpc_notifications_set, &request.base, CALL_MS, reply, failure);
    return status == FLY_OK ? await(session, 0, reply, failure) : status;
}

enum fly_status webhook_set_heartbeat(struct session *session, const char *url,
                                      struct rpc_reply *reply, struct failure *failure)
{
    const Fly__V1__GetWebhookRequest get = FLY__V1__GET_WEBHOOK_REQUEST__INIT;
    Fly__V1__SetHeartbeatRequest request = FLY__V1__SET_HEARTBEAT_REQUEST__INIT;
    const int64_t until_ms = fly_clock_boot_ms() + TEST_MS;

    request.url = (char *)(uintptr_t)url;
    enum fly_status status = session_call_again(session, &rpc_notifications_set_heartbeat,
                                                &request.base, CALL_MS, reply, failure);
    status = status == FLY_OK ? await(session, 0, reply, failure) : status;
    while (status == FLY_OK && url[0] != '\0' &&
           ((const Fly__V1__WebhookStatus *)reply->message)->heartbeat == NULL &&
           fly_clock_boot_ms() < until_ms && session_pause(PAUSE_MS)) {
        rpc_reply_fini(reply);
        failure_fini(failure);
        status =
            session_call_again(session, &rpc_notifications_get, &get.base, CALL_MS, reply, failure);
    }
    return status;
}

enum fly_status webhook_set_notices(struct session *session, bool on, struct rpc_reply *reply,
                                    struct failure *failure)
{
    Fly__V1__SetNoticesRequest request = FLY__V1__SET_NOTICES_REQUEST__INIT;

    request.on = on;
    const enum fly_status status = session_call_again(session, &rpc_notifications_set_notices,
                                                      &request.base, CALL_MS, reply, failure);
    return status == FLY_OK ? await(session, 0, reply, failure) : status;
}

enum fly_status webhook_test(struct session *session, struct rpc_reply *reply,
                             struct failure *failure)
{
    const Fly__V1__TestWebhookRequest request = FLY__V1__TEST_WEBHOOK_REQUEST__INIT;
    const enum fly_status status =
        session_call(session, &rpc_notifications_test, &request.base, CALL_MS, reply, failure);

    return status == FLY_OK
               ? await(session, ((const Fly__V1__WebhookStatus *)reply->message)->now_ms, reply,
                       failure)
               : status;
}

static json_t *delivery_json(const Fly__V1__Delivery *d)
{
    return d == NULL ? json_null()
                     : json_pack("{s:o,s:o,s:o,s:o}", "time", shape_time_or_null(d->time_ms),
                                 "node", shape_text(d->node), "summary", shape_text(d->summary),
                                 "error", shape_text_or_null(d->error));
}

json_t *webhook_json(const ProtobufCMessage *message)
{
    const Fly__V1__WebhookStatus *s = (const Fly__V1__WebhookStatus *)message;
    json_t *alerts = json_array();

    for (size_t i = 0; i < s->n_alerts; i++) {
        const Fly__V1__Alert *a = s->alerts[i];
        (void)json_array_append_new(
            alerts, json_pack("{s:o,s:o,s:o,s:b,s:b}", "key", shape_text(a->key), "summary",
                              shape_text(a->summary), "began", shape_time_or_null(a->began_ms),
                              "open", a->decided % 2 == 1, "delivered", a->sent == a->decided));
    }
    return json_pack("{s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:b}", "origin",
                     shape_text_or_null(s->origin), "changed", shape_time_or_null(s->changed_ms),
                     "by", shape_text_or_null(s->by), "alerts", alerts, "last",
                     delivery_json(s->last), "test", delivery_json(s->test), "check_error",
                     shape_text_or_null(s->check_error), "heartbeat_origin",
                     shape_text_or_null(s->heartbeat_origin), "heartbeat",
                     delivery_json(s->heartbeat), "notices", s->notices);
}
