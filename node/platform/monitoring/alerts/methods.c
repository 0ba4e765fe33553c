/* methods - the Checks and Notifications services. */
#include <string.h>

#include "fly/v1/notifications.rpc.h"
#include "node/platform/monitoring/alerts/parts.h"
#include "proto/base/log.h"

static void reply_status(struct front *f, const struct front_request *in)
{
    struct notify *n = notify_of(f);
    Fly__V1__WebhookStatus status = FLY__V1__WEBHOOK_STATUS__INIT;
    char origin[WEBHOOK_URL_SIZE];
    char heartbeat_origin[WEBHOOK_URL_SIZE];
    struct pool pool = {0};
    const Fly__V1__WebhookRecord record = notify_record(n, false, &pool);

    webhook_origin(n->url, origin);
    status.origin = origin;
    status.changed_ms = n->changed_ms;
    status.by = n->by;
    status.stored = notify_setting_is_stored(n);
    status.alerts = record.alerts;
    status.n_alerts = record.n_alerts;
    status.last = n->last;
    status.test = n->test;
    status.now_ms = front_wall_ms(f, in->now);
    status.check_error = n->check != NULL ? n->check->error : status.check_error;
    webhook_origin(n->heartbeat_url, heartbeat_origin);
    status.heartbeat_origin = heartbeat_origin;
    status.heartbeat = n->last_beat;
    status.notices = n->posts_notices;
    status.full = n->alerts != NULL && alerts_are_full(n->alerts);
    rpc_call_reply(in->call, &status.base);
    pool_free(&pool);
}

static void get(struct front *f, const struct front_request *in)
{
    if (front_may_be_in(in->call, in->user, "")) {
        reply_status(f, in);
    }
}

/* False: refused here. */
static bool may_set(const struct front_request *in, const char *what, const char *url)
{
    if (!front_may_be_in(in->call, in->user, "")) {
        return false;
    }
    if (url[0] != '\0' && !webhook_url_ok(url)) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                        "percent-encode spaces and characters outside ASCII",
                        "the %s must be an http or https URL of at most %d characters", what,
                        WEBHOOK_URL_SIZE - 1);
        return false;
    }
    return true;
}

static void set(struct front *f, const struct front_request *in)
{
    const Fly__V1__SetWebhookRequest *request = in->message;
    Fly__V1__WebhookRecord record = FLY__V1__WEBHOOK_RECORD__INIT;
    struct notify *n = notify_of(f);
    const int64_t wall_ms = front_wall_ms(f, in->now);

    if (!may_set(in, "webhook", request->url)) {
        return;
    }
    if (request->url[0] == '\0' || strcmp(request->url, n->url) != 0) {
        record.url = request->url;
        record.by = (char *)(uintptr_t)in->user->subject;
        record.changed_ms = wall_ms > n->changed_ms ? wall_ms : n->changed_ms + 1;
        notify_record_merge(n, &record);
        fly_log_info(n->url[0] != '\0' ? "webhook.set" : "webhook.off", F_STR("by", n->by));
    }
    reply_status(f, in);
}

static void set_heartbeat(struct front *f, const struct front_request *in)
{
    const Fly__V1__SetHeartbeatRequest *request = in->message;
    Fly__V1__WebhookRecord record = FLY__V1__WEBHOOK_RECORD__INIT;
    struct notify *n = notify_of(f);
    const int64_t wall_ms = front_wall_ms(f, in->now);

    if (may_set(in, "heartbeat", request->url)) {
        record.heartbeat_url = request->url;
        record.heartbeat_ms = wall_ms > n->heartbeat_ms ? wall_ms : n->heartbeat_ms + 1;
        notify_record_merge(n, &record);
        fly_log_info(request->url[0] != '\0' ? "heartbeat.set" : "heartbeat.off",
                     F_STR("by", in->user->subject));
        reply_status(f, in);
    }
}

static void set_notices(struct front *f, const struct front_request *in)
{
    const Fly__V1__SetNoticesRequest *request = in->message;
    Fly__V1__WebhookRecord record = FLY__V1__WEBHOOK_RECORD__INIT;
    struct notify *n = notify_of(f);
    const int64_t wall_ms = front_wall_ms(f, in->now);

    if (!front_may_be_in(in->call, in->user, "")) {
        return;
    }
    if (request->on && n->url[0] == '\0') {
        front_turn_away(in->call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                        "set one with `flyrpc notify set URL`", "the cluster has no webhook");
        return;
    }
    record.notices = request->on;
    record.notices_ms = wall_ms > n->notices_ms ? wall_ms : n->notices_ms + 1;
    notify_record_merge(n, &record);
    fly_log_info(request->on ? "webhook.notices_on" : "webhook.notices_off",
                 F_STR("by", in->user->subject));
    reply_status(f, in);
}

static void test(struct front *f, const struct front_request *in)
{
    if (!front_may_be_in(in->call, in->user, "")) {
        return;
    }
    if (notify_of(f)->url[0] == '\0') {
        front_turn_away(in->call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                        "set one with `flyrpc notify set URL`", "the cluster has no webhook");
        return;
    }
    notify_of(f)->test_wanted = true;
    notify_of(f)->due_ms = 0;
    reply_status(f, in);
}

const struct front_method notify_methods[] = {
    {&rpc_checks_get, .scope = TOKEN_SCOPE_READ, .route = ROUTE_EDGE, .handle = checks_serve},
    {&rpc_notifications_get, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_ISSUER, .handle = get},
    {&rpc_notifications_set, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_ISSUER, .handle = set},
    {&rpc_notifications_set_heartbeat, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_ISSUER,
     .handle = set_heartbeat},
    {&rpc_notifications_set_notices, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_ISSUER,
     .handle = set_notices},
    {&rpc_notifications_test, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_ISSUER, .handle = test},
    {&rpc_notifications_exchange, .roles = NODE_ROLE_EDGE | NODE_ROLE_PEER,
     .handle = notify_serve_exchange},
    {.method = NULL},
};
