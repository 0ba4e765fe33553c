/* parts - the state that the files about checks and notifications share. */
#ifndef FLY_NODE_MONITORING_ALERTS_PARTS_H
#define FLY_NODE_MONITORING_ALERTS_PARTS_H

#include <jansson.h>

#include "fly/v1/notifications.pb-c.h"
#include "node/auth/holder_exchange.h"
#include "node/platform/monitoring/alerts/outbox.h"
#include "node/platform/monitoring/core/webhook.h"
#include "node/platform/platform_base/handler.h"
#include "node/server/feature.h"
#include "node/server/pool.h"
#include "node/server/worker.h"

enum { CHECK_CALLERS_MAX = 32, CHECK_TOKEN_HASH_SIZE = 32 };

/* One run of a worker. All zero: none is running. */
struct notify_run {
    struct deploy_worker worker;
    struct deploy_output output;
    int64_t began_ms; /* wall clock */
    char error[DEPLOY_LINE_SIZE];
};

/* The latest checks with one token. */
struct check_result {
    uint8_t token_hash[CHECK_TOKEN_HASH_SIZE];
    struct notify_run run;
    int64_t ended_ms; /* boot clock; 0: no run has ended */
    int64_t time_ms;
    char *findings;
    char *error;
};

/* Versions of this node's record, for one other key holder. */
struct notify_holder {
    uint64_t sent_version; /* in the latest request */
    uint64_t taken_version;
};

struct notify {
    struct front *f;
    int64_t due_ms;
    struct check_result *results[CHECK_CALLERS_MAX]; /* NULL: unused */

    /* the replicated record */
    char url[WEBHOOK_URL_SIZE];
    char by[TOKEN_SUBJECT_SIZE];
    int64_t changed_ms; /* 0: never set */
    struct alerts *alerts;
    Fly__V1__Delivery *last; /* these three may be NULL */
    Fly__V1__Delivery *test;
    Fly__V1__Delivery *check;
    char heartbeat_url[WEBHOOK_URL_SIZE];
    int64_t heartbeat_ms; /* when it was set; 0: never */
    bool posts_notices;
    int64_t notices_ms; /* likewise */
    struct late_file *file;
    uint64_t version;         /* counts this node's changes of the record */
    uint64_t setting_version; /* at the last change of the URL */
    uint64_t spread_version;  /* that all live holders have */
    struct holder_exchange exchange;
    struct notify_holder holders[HOLDERS_MAX];

    /* the notifier */
    int64_t awake_ms;
    int64_t observe_ms;
    int64_t announce_ms;
    struct outbox outbox;
    struct notify_run observation;
    char token[TOKEN_TEXT_MAX + 1];
    int64_t token_until_ms;
    struct notify_run delivery;
    int64_t delivery_set_ms; /* `changed_ms` when it began */
    struct alert delivering; /* without a key: a test */
    bool test_wanted;
    unsigned failures; /* consecutive */
    int64_t retry_ms;
    int64_t
        backlog_ms; /* since when events have waited without progress elsewhere; 0: none waits */
    int64_t seen_last_ms; /* the time of `last` at the previous turn */

    /* this node's heartbeat */
    struct notify_run beat;
    int64_t beat_ms;              /* when the next one is due */
    Fly__V1__Delivery *last_beat; /* may be NULL */
};

static inline bool notify_has_settings(const struct notify *n)
{
    return n->changed_ms != 0 || n->heartbeat_ms != 0 || n->notices_ms != 0;
}

/* checks.c */
/* False: the worker did not start, and `error` says why. */
bool notify_run_check(struct notify_run *run, struct front *f, const char *token, int64_t wall_ms);
/* The same for a request to a webhook. Without an event, the worker sends a GET. */
bool notify_run_webhook(struct notify_run *run, struct front *f, const char *url,
                        const struct webhook_event *event, int64_t wall_ms);
/* True: the worker has just ended. `result` is then its JSON, which the caller owns, or NULL. */
bool notify_run_poll(struct notify_run *run, json_t **result);
void notify_run_abandon(struct notify_run *run);
/* Returns whether a worker is running. */
bool checks_turn(struct notify *n, int64_t now_ms);
void checks_destroy(struct notify *n);
front_handler checks_serve;

/* heartbeat.c */
void heartbeat_turn(struct notify *n, struct owner_now now);
/* Forgets the requests for the previous URL. */
void heartbeat_reset(struct notify *n);

/* These three have a file each, and return whether the table of alerts has changed. */
bool promotions_announce(struct notify *n);
bool entrances_announce(struct notify *n);
bool failed_deploys_announce(struct notify *n);
/* The same for failed syncs of volumes. */
bool failed_syncs_announce(struct notify *n);
/* Whether something that happened at `time_ms` is recent enough for a notice. */
bool notify_is_news(const struct notify *n, int64_t time_ms);

/* record.c */
void notify_record_open(struct notify *n);
void notify_record_close(struct notify *n);
/* Stores the record after a change here, and sends it to the other holders. */
void notify_record_changed(struct notify *n);
void notify_record_merge(struct notify *n, const Fly__V1__WebhookRecord *other);
/* The message borrows from `n`. `all` includes the alerts that are settled. */
Fly__V1__WebhookRecord notify_record(struct notify *n, bool all, struct pool *pool);
bool notify_setting_is_stored(const struct notify *n);
void notify_exchange_init(struct notify *n);
void notify_exchange_turn(struct notify *n, int64_t now_ms);
front_handler notify_serve_exchange;

extern const struct feature alerts_feature;

static inline struct notify *notify_of(const struct front *f)
{
    return feature_state(f, &alerts_feature);
}

#endif
