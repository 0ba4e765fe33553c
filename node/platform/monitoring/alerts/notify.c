/*
 * notify - runs the checks of `flyrpc doctor` for users, and calls the cluster's webhook when one
 * of their alerts begins or ends (decision 0058). The loop's thread only.
 */
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/auth/auth.h"
#include "node/notices/follow.h"
#include "node/platform/monitoring/alerts/parts.h"
#include "proto/base/check.h"
#include "proto/base/json_member.h"
#include "proto/base/log.h"

enum {
    LOOK_MS = 1000,
    SETTLE_MS = 20000, /* a node that has just started first receives the others' records */
    OBSERVE_MS = 15000,
    ANNOUNCE_MS = 2000,
    TOKEN_MS = 86400000,
    TOKEN_ID_BYTES = 8,
    RETRY_MS = 2000,
    RETRY_DOUBLINGS = 6,
};

static void notify_create(struct front *f)
{
    notify_of(f)->f = f;
    notify_exchange_init(notify_of(f));
    notify_record_open(notify_of(f));
}

static void notify_destroy(struct front *f)
{
    struct notify *n = notify_of(f);

    checks_destroy(n);
    notify_run_abandon(&n->observation);
    notify_run_abandon(&n->delivery);
    heartbeat_reset(n);
    outbox_clear(&n->outbox);
    notify_record_close(n);
}

static void note(struct notify *n, Fly__V1__Delivery **place, const char *summary,
                 const char *error, int64_t time_ms)
{
    Fly__V1__Delivery delivery = FLY__V1__DELIVERY__INIT;

    delivery.time_ms =
        *place != NULL && (*place)->time_ms >= time_ms ? (*place)->time_ms + 1 : time_ms;
    delivery.node = (char *)(uintptr_t)n->f->config.node_name;
    delivery.summary = (char *)(uintptr_t)summary;
    delivery.error = (char *)(uintptr_t)error;
    message_free(*place);
    *place = message_copy(&delivery.base);
    notify_record_changed(n);
}

/* --- observing --- */

static bool observe(struct notify *n, const json_t *alerts, const json_t *unknown)
{
    struct pool pool = {0};
    struct alert_problem *problems =
        pool_take(&pool, json_array_size(alerts) + 1, sizeof *problems);
    const char **keys = (const char **)pool_take(&pool, json_array_size(unknown) + 1, sizeof *keys);
    const struct alert_observation seen = {problems, json_array_size(alerts), keys,
                                           json_array_size(unknown), n->observation.began_ms};

    for (size_t i = 0; i < seen.problem_count; i++) {
        const json_t *one = json_array_get(alerts, i);
        problems[i] = (struct alert_problem){
            fly_json_text(one, "key"), fly_json_text(one, "summary"), fly_json_text(one, "fix"),
            json_is_true(json_object_get(one, "overdue"))};
    }
    for (size_t i = 0; i < seen.unknown_count; i++) {
        keys[i] = json_string_value(json_array_get(unknown, i));
        keys[i] = keys[i] != NULL ? keys[i] : "";
    }
    const bool changed = alerts_observe(n->alerts, &seen);
    pool_free(&pool);
    return changed;
}

/* Takes `printed` over, which may be NULL. */
static void end_observation(struct notify *n, json_t *printed)
{
    const json_t *alerts = json_object_get(printed, "alerts");
    const char *error = alerts != NULL ? "" : n->observation.error;

    if (alerts == NULL) {
        n->token_until_ms = 0; /* the cluster may have another key by now */
    } else if (n->alerts != NULL && observe(n, alerts, json_object_get(printed, "unknown"))) {
        notify_record_changed(n);
    }
    if (n->alerts != NULL && strcmp(error, n->check != NULL ? n->check->error : "") != 0) {
        fly_log_warn("webhook.checks", F_STR("error", error));
        note(n, &n->check, "", error, n->observation.began_ms);
    }
    json_decref(printed);
}

static void renew_token(struct notify *n, int64_t wall_ms)
{
    struct token_claims claims = {.issuer = "flylight",
                                  .subject = "flylight-notify",
                                  .scopes = TOKEN_SCOPE_READ | TOKEN_SCOPE_ADMIN,
                                  .issued_ms = wall_ms,
                                  .not_before_ms = wall_ms,
                                  .expires_ms = wall_ms + TOKEN_MS};
    uint8_t id[TOKEN_ID_BYTES];
    struct fly_error error;

    randombytes_buf(id, sizeof id);
    (void)sodium_bin2hex(claims.id, sizeof claims.id, id, sizeof id);
    token_mark_put(claims.id, token_revocations_known(n->f, claims.subject));
    if (token_claims_sign(&claims, &n->f->issuer, n->f->config.identity->record.id, n->token,
                          &error) == FLY_OK) {
        n->token_until_ms = wall_ms + TOKEN_MS / 2;
    }
}

static void start_observation(struct notify *n, struct owner_now now)
{
    const int64_t wall_ms = front_wall_ms(n->f, now);

    /* after a step back of the clock, the token is not valid yet */
    if (wall_ms >= n->token_until_ms || wall_ms < n->token_until_ms - TOKEN_MS / 2) {
        renew_token(n, wall_ms);
    }
    n->observe_ms = now.boot_ms + OBSERVE_MS;
    if (!notify_run_check(&n->observation, n->f, n->token, wall_ms)) {
        end_observation(n, NULL);
    }
}

/* --- delivering --- */

static struct webhook_event event_of(const struct notify *n, int64_t wall_ms)
{
    return (struct webhook_event){.cluster = n->f->config.identity->record.id,
                                  .set_ms = n->changed_ms,
                                  .alert = n->delivering.key[0] != '\0' ? &n->delivering : NULL,
                                  .test_ms = wall_ms};
}

/* `status`: of HTTP, "000" without a response, or NULL if curl did not run. */
static void end_delivery(struct notify *n, const char *status, int64_t now_ms)
{
    const struct webhook_event event = event_of(n, n->delivery.began_ms);
    const bool accepted = status != NULL && status[0] == '2';
    char *error = n->delivery.error;
    char summary[WEBHOOK_SUMMARY_SIZE];

    if (n->delivery_set_ms != n->changed_ms) {
        return; /* it was for another URL */
    }
    if (accepted) {
        error[0] = '\0';
    } else if (status != NULL && status[0] != '0') {
        (void)snprintf(error, DEPLOY_LINE_SIZE, "the webhook answered with HTTP status %.3s",
                       status);
    }
    webhook_summary(&event, summary);
    if (accepted) {
        fly_log_info("webhook.sent", F_STR("summary", summary));
        n->failures = 0;
        n->retry_ms = 0;
    } else {
        fly_log_warn("webhook.failed", F_STR("summary", summary), F_STR("error", error));
    }
    if (event.alert != NULL && accepted) {
        alerts_sent(n->alerts, event.alert->key, event.alert->sent + 1);
    } else if (event.alert != NULL) {
        n->retry_ms =
            now_ms + (RETRY_MS << (n->failures < RETRY_DOUBLINGS ? n->failures : RETRY_DOUBLINGS));
        n->failures++;
    }
    note(n, event.alert != NULL ? &n->last : &n->test, summary, error, n->delivery.began_ms);
}

/* `alert` NULL: a test. */
static void start_delivery(struct notify *n, const struct alert *alert, struct owner_now now)
{
    const int64_t wall_ms = front_wall_ms(n->f, now);

    n->delivering = alert != NULL ? *alert : (struct alert){.decided = 0};
    n->delivery_set_ms = n->changed_ms;
    const struct webhook_event event = event_of(n, wall_ms);
    if (!notify_run_webhook(&n->delivery, n->f, n->url, &event, wall_ms)) {
        end_delivery(n, NULL, now.boot_ms);
    }
}

/* --- turns --- */

/* The other nodes step in when the events stay undelivered. The record tells them what was sent. */
static bool may_deliver(struct notify *n, size_t rank, bool is_due, int64_t now_ms)
{
    const Fly__V1__Delivery *last = n->last;
    const bool failed = last != NULL && last->error[0] != '\0';
    const bool sent_elsewhere = last != NULL && !failed && last->time_ms != n->seen_last_ms &&
                                strcmp(last->node, n->f->config.node_name) != 0;

    n->seen_last_ms = last != NULL ? last->time_ms : 0;
    if (!is_due || sent_elsewhere || n->backlog_ms == 0) {
        n->backlog_ms = is_due ? now_ms : 0;
    }
    if (!is_due && n->delivery.worker.pid == 0) {
        n->failures = 0;
        n->retry_ms = 0;
    }
    return is_due && now_ms >= n->retry_ms &&
           now_ms - n->backlog_ms >= alerts_patience_ms(rank, failed);
}

/* Of the live nodes that hold the keys, the one with the lowest id runs the checks. */
static void act(struct notify *n, struct owner_now now)
{
    const struct holders_view view = holders_view(n->f, now.boot_ms);
    const bool informed = now.boot_ms >= n->awake_ms + SETTLE_MS && view.informed;

    if (!informed || view.rank != 0) {
        n->alerts->doubt_count = 0;
    } else if (n->observation.worker.pid == 0 && now.boot_ms >= n->observe_ms) {
        start_observation(n, now);
    }
    if (!informed || view.rank != 0 || !n->posts_notices) {
        outbox_clear(&n->outbox);
    }
    if (informed && view.rank == 0 && now.boot_ms >= n->announce_ms) {
        n->announce_ms = now.boot_ms + ANNOUNCE_MS;
        const bool promoted = promotions_announce(n);
        const bool failed = failed_deploys_announce(n);
        const bool unsynced = failed_syncs_announce(n);
        const bool noticed =
            n->posts_notices && outbox_feed(&n->outbox, notices_book(n->f), n->alerts,
                                            n->notices_ms, front_wall_ms(n->f, now));
        if (entrances_announce(n) || noticed || promoted || failed || unsynced) {
            notify_record_changed(n);
        }
    }
    const struct alert *next = alerts_next(n->alerts, n->failures);
    const bool delivers = may_deliver(n, view.rank, informed && next != NULL, now.boot_ms);
    if (n->delivery.worker.pid == 0 && n->test_wanted) {
        n->test_wanted = false;
        start_delivery(n, NULL, now);
    } else if (n->delivery.worker.pid == 0 && delivers) {
        start_delivery(n, next, now);
    }
}

static void notify_tick(struct front *f, struct owner_now now)
{
    struct notify *n = notify_of(f);
    json_t *printed = NULL;

    if (f->open && n->awake_ms == 0) {
        n->awake_ms = now.boot_ms;
        n->due_ms = 0;
    }
    if (now.boot_ms < n->due_ms) {
        return;
    }
    const bool checking = checks_turn(n, now.boot_ms);
    if (notify_run_poll(&n->observation, &printed)) {
        end_observation(n, printed);
    }
    if (notify_run_poll(&n->delivery, &printed)) {
        end_delivery(n, json_string_value(json_object_get(printed, "status")), now.boot_ms);
        json_decref(printed);
    }
    heartbeat_turn(n, now);
    if (f->issues && f->open && !f->stopping) {
        if (n->alerts != NULL) {
            act(n, now);
        }
        notify_exchange_turn(n, now.boot_ms);
    }
    const bool running = checking || n->observation.worker.pid != 0 ||
                         n->delivery.worker.pid != 0 || n->beat.worker.pid != 0;
    n->due_ms = running                  ? now.boot_ms + DEPLOY_WORKER_POLL_MS
                : notify_has_settings(n) ? now.boot_ms + LOOK_MS
                                         : INT64_MAX;
}

static int64_t notify_deadline(const struct front *f)
{
    return notify_of(f)->due_ms;
}

extern const struct front_method notify_methods[];

const struct feature alerts_feature = {
    .methods = FEATURE_METHODS(notify_methods),
    .state_size = sizeof(struct notify),
    .create = notify_create,
    .tick = notify_tick,
    .deadline = notify_deadline,
    .destroy = notify_destroy,
};
