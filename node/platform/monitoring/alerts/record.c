/*
 * record - this node's copy of the webhook's record, in the file `webhook` and in exchanges with
 * the other holders of the keys. The URL is a secret, so only a node that has proved that it holds
 * the keys receives the record.
 */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/notifications.rpc.h"
#include "node/platform/monitoring/alerts/parts.h"
#include "node/statedir/record_file.h"
#include "proto/base/check.h"

enum { EXCHANGE_MS = 5000, CALL_MS = 3000 };

/* The payload is a packed WebhookRecord. */
static const struct record_format format = {
    .name = "webhook", .magic = "", .event = "webhook.not_read"};

Fly__V1__WebhookRecord notify_record(struct notify *n, bool all, struct pool *pool)
{
    Fly__V1__WebhookRecord record = FLY__V1__WEBHOOK_RECORD__INIT;
    const size_t count = n->alerts != NULL ? n->alerts->count : 0;

    record.url = n->url;
    record.changed_ms = n->changed_ms;
    record.by = n->by;
    record.last = n->last;
    record.test = n->test;
    record.check = n->check;
    record.heartbeat_url = n->heartbeat_url;
    record.heartbeat_ms = n->heartbeat_ms;
    record.notices = n->posts_notices;
    record.notices_ms = n->notices_ms;
    record.alerts = (Fly__V1__Alert **)pool_take(pool, count + 1, sizeof(void *));
    for (size_t i = 0; i < count; i++) {
        struct alert *a = &n->alerts->list[i];
        if (all || alert_is_open(a) || a->sent < a->decided) {
            Fly__V1__Alert *pb = pool_message(pool, &fly__v1__alert__descriptor);
            pb->key = a->key;
            pb->decided = a->decided;
            pb->sent = a->sent;
            pb->changed_ms = a->changed_ms;
            pb->began_ms = a->began_ms;
            pb->summary = a->summary;
            pb->fix = a->fix;
            pb->owner = a->owner;
            pb->machine = a->machine;
            record.alerts[record.n_alerts++] = pb;
        }
    }
    return record;
}

static bool take_delivery(Fly__V1__Delivery **own, const Fly__V1__Delivery *other)
{
    if (other == NULL || (*own != NULL && (*own)->time_ms >= other->time_ms)) {
        return false;
    }
    message_free(*own);
    *own = message_copy(&other->base);
    return true;
}

static bool take_alert(struct notify *n, const Fly__V1__Alert *pb)
{
    struct alert a = {.decided = pb->decided,
                      .sent = pb->sent,
                      .changed_ms = pb->changed_ms,
                      .began_ms = pb->began_ms};

    return n->alerts != NULL && fly_copy_string(a.key, sizeof a.key, pb->key) &&
           fly_copy_string(a.summary, sizeof a.summary, pb->summary) &&
           fly_copy_string(a.fix, sizeof a.fix, pb->fix) &&
           fly_copy_string(a.owner, sizeof a.owner, pb->owner) &&
           fly_copy_string(a.machine, sizeof a.machine, pb->machine) && alerts_merge(n->alerts, &a);
}

static void forget(struct notify *n)
{
    free(n->alerts);
    message_free(n->last);
    message_free(n->test);
    message_free(n->check);
    n->alerts = NULL;
    n->last = n->test = n->check = NULL;
    sodium_memzero(n->url, sizeof n->url);
}

static bool take_webhook(struct notify *n, const Fly__V1__WebhookRecord *other)
{
    const bool newer = other->changed_ms > n->changed_ms ||
                       (other->changed_ms == n->changed_ms && strcmp(other->url, n->url) > 0);
    bool changed = newer;

    if (other->changed_ms < n->changed_ms ||
        (other->url[0] != '\0' && !webhook_url_ok(other->url))) {
        return false;
    }
    if (newer) {
        forget(n);
        (void)fly_copy_string(n->url, sizeof n->url, other->url);
        (void)fly_copy_string(n->by, sizeof n->by, other->by);
        n->changed_ms = other->changed_ms;
        n->setting_version = n->version + 1;
        n->failures = 0;
        n->retry_ms = n->observe_ms = 0;
        n->alerts = n->url[0] != '\0' ? calloc(1, sizeof *n->alerts) : NULL;
        FLY_CHECK(n->alerts != NULL || n->url[0] == '\0');
    }
    for (size_t i = 0; i < other->n_alerts; i++) {
        changed = take_alert(n, other->alerts[i]) || changed;
    }
    changed = take_delivery(&n->last, other->last) || changed;
    changed = take_delivery(&n->test, other->test) || changed;
    return take_delivery(&n->check, other->check) || changed;
}

static bool take_heartbeat(struct notify *n, const Fly__V1__WebhookRecord *other)
{
    const bool newer = other->heartbeat_ms > n->heartbeat_ms ||
                       (other->heartbeat_ms == n->heartbeat_ms &&
                        strcmp(other->heartbeat_url, n->heartbeat_url) > 0);

    if (!newer || (other->heartbeat_url[0] != '\0' && !webhook_url_ok(other->heartbeat_url))) {
        return false;
    }
    heartbeat_reset(n);
    sodium_memzero(n->heartbeat_url, sizeof n->heartbeat_url);
    (void)fly_copy_string(n->heartbeat_url, sizeof n->heartbeat_url, other->heartbeat_url);
    n->heartbeat_ms = other->heartbeat_ms;
    n->setting_version = n->version + 1;
    return true;
}

static bool take_notices(struct notify *n, const Fly__V1__WebhookRecord *other)
{
    if (other->notices_ms < n->notices_ms ||
        (other->notices_ms == n->notices_ms && (other->notices || !n->posts_notices))) {
        return false;
    }
    n->posts_notices = other->notices;
    n->notices_ms = other->notices_ms;
    n->setting_version = n->version + 1;
    return true;
}

static bool take(struct notify *n, const Fly__V1__WebhookRecord *other)
{
    const bool beats = take_heartbeat(n, other);
    const bool posts = take_notices(n, other);

    return take_webhook(n, other) || beats || posts;
}

/* --- the file --- */

void notify_record_changed(struct notify *n)
{
    struct pool pool = {0};
    const Fly__V1__WebhookRecord record = notify_record(n, true, &pool);

    if (n->file == NULL) {
        n->file = late_file_create(&n->f->config.identity->folder, format.name);
    }
    record_file_put_message(n->file, &format, &record.base, ++n->version);
    pool_free(&pool);
    holder_exchange_hurry(&n->exchange);
    n->due_ms = 0;
}

void notify_record_merge(struct notify *n, const Fly__V1__WebhookRecord *other)
{
    if (other != NULL && take(n, other)) {
        notify_record_changed(n);
    }
}

void notify_record_open(struct notify *n)
{
    Fly__V1__WebhookRecord *record = record_file_read_message(
        &n->f->config.identity->folder, &format, &fly__v1__webhook_record__descriptor);

    if (record != NULL) {
        (void)take(n, record);
        n->setting_version = 0;
    }
    message_free(record);
}

void notify_record_close(struct notify *n)
{
    late_file_destroy(n->file);
    forget(n);
}

bool notify_setting_is_stored(const struct notify *n)
{
    return n->spread_version >= n->setting_version &&
           (n->file == NULL || late_file_durable(n->file) >= n->setting_version);
}

/* --- exchanges --- */

void notify_serve_exchange(struct front *f, const struct front_request *in)
{
    const Fly__V1__WebhookExchange *request = in->message;
    Fly__V1__WebhookExchange reply = FLY__V1__WEBHOOK_EXCHANGE__INIT;
    struct pool pool = {0};

    if (!holder_is_caller(f, in->call, request->issuer_proof)) {
        front_turn_away(in->call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_NONE, false, NULL,
                        "only nodes that hold the cluster's keys exchange the webhook");
        return;
    }
    notify_record_merge(notify_of(f), request->record);
    Fly__V1__WebhookRecord record = notify_record(notify_of(f), true, &pool);
    reply.record = &record;
    rpc_call_reply(in->call, &reply.base);
    pool_free(&pool);
}

static int64_t interval_ms(const struct front *f, bool proved)
{
    (void)f;
    (void)proved;
    return EXCHANGE_MS;
}

static const ProtobufCMessage *make_request(struct front *f, size_t index, struct pool *pool)
{
    struct notify *n = notify_of(f);
    Fly__V1__WebhookExchange *request = pool_message(pool, &fly__v1__webhook_exchange__descriptor);

    request->issuer_proof = holder_own_proof(f);
    request->record = pool_take(pool, 1, sizeof *request->record);
    *request->record = notify_record(n, true, pool);
    n->holders[index].sent_version = n->version;
    return &request->base;
}

static void take_reply(struct front *f, size_t index, const ProtobufCMessage *reply)
{
    struct notify *n = notify_of(f);

    if (reply != NULL) {
        n->holders[index].taken_version = n->holders[index].sent_version;
        notify_record_merge(n, ((const Fly__V1__WebhookExchange *)reply)->record);
    }
    n->due_ms = 0;
}

void notify_exchange_init(struct notify *n)
{
    static const struct exchange_kind kind = {.method = &rpc_notifications_exchange,
                                              .timeout_ms = CALL_MS,
                                              .interval_ms = interval_ms,
                                              .request = make_request,
                                              .reply = take_reply};

    holder_exchange_init(&n->exchange, n->f, &kind, n->holders, sizeof n->holders[0]);
}

void notify_exchange_turn(struct notify *n, int64_t now_ms)
{
    uint64_t spread = n->version;

    if (!notify_has_settings(n)) {
        return;
    }
    (void)holder_exchange_turn(&n->exchange, now_ms);
    for (size_t i = 0; i < HOLDERS_MAX; i++) {
        if (holder_member(n->f, i) != NULL && n->holders[i].taken_version < spread) {
            spread = n->holders[i].taken_version;
        }
    }
    n->spread_version = spread > n->spread_version ? spread : n->spread_version;
}
