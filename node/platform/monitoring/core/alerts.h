/*
 * alerts - turns repeated observations of problems into one event when a problem begins, and one
 * when it ends. Several nodes keep a copy of the table and merge their copies. Pure.
 */
#ifndef FLY_NODE_MONITORING_CORE_ALERTS_H
#define FLY_NODE_MONITORING_CORE_ALERTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

enum { ALERTS_MAX = 1024, ALERT_KEY_SIZE = 288, ALERT_TEXT_SIZE = 256, ALERT_NAME_SIZE = 64 };

#define ALERT_PROMOTION_PREFIX "promotion:"
#define ALERT_ENTRANCE_PREFIX "entrance:"
#define ALERT_DEPLOY_PREFIX "deploy:"
#define ALERT_SYNC_PREFIX "sync:"
#define ALERT_RESERVATION_PREFIX "reservation:"

/* As fly.v1.Alert. An ended alert stays in the table, so that an older copy cannot reopen it. */
struct alert {
    char key[ALERT_KEY_SIZE];
    uint32_t decided;
    uint32_t sent;
    int64_t changed_ms;
    int64_t began_ms;
    char summary[ALERT_TEXT_SIZE];
    char fix[ALERT_TEXT_SIZE];
    char owner[ALERT_NAME_SIZE]; /* these two: of a reservation's notice */
    char machine[ALERT_NAME_SIZE];
};

/* A key whose last observation contradicted the table. Only the observing node knows these. */
struct alert_doubt {
    char key[ALERT_KEY_SIZE];
    uint32_t decided; /* of the alert at that time */
    bool confirmed;   /* by the observation in progress */
};

/* All zero: empty. */
struct alerts {
    size_t count;
    size_t doubt_count;
    struct alert list[ALERTS_MAX];
    struct alert_doubt doubts[ALERTS_MAX];
};

struct alert_problem {
    const char *key;
    const char *summary;
    const char *fix;
    bool overdue; /* it has already lasted for a while, so this observation is enough */
};

struct alert_observation {
    const struct alert_problem *problems;
    size_t problem_count;
    const char *const *unknown; /* as in proto/model/check_worker.h */
    size_t unknown_count;
    int64_t time_ms;
};

static inline bool alert_is_open(const struct alert *a)
{
    return a->decided % 2 == 1;
}

static inline bool alert_is_for_owner(const char *key)
{
    return strncmp(key, ALERT_RESERVATION_PREFIX, strlen(ALERT_RESERVATION_PREFIX)) == 0;
}

/* An alert begins or ends after two observations in a row; one that could not check its key does
 * not count. Returns whether the table has changed. */
bool alerts_observe(struct alerts *t, const struct alert_observation *seen);
/* Makes the only event of a notice due, unless the table knows its key. Returns whether the
 * table has changed. */
bool alerts_announce(struct alerts *t, const struct alert_problem *notice, int64_t time_ms);
/* The same for an owner's notice. A full table takes one that is older than all its settled alerts
 * for forgotten, unless the caller knows at `news_ms` that nobody has posted it; 0: it does not. */
bool alerts_post(struct alerts *t, const struct alert_problem *notice, const char *owner,
                 const char *machine, int64_t time_ms, int64_t news_ms);
/* An alert whose event number `sent + 1` is due. Owners' notices come last, and in their order.
 * `turn` rotates through all, so that an event that is always refused does not block the others.
 * NULL: none is due. */
const struct alert *alerts_next(const struct alerts *t, unsigned turn);
/* How long a node leaves due events to the `rank` nodes before it, counted from when an event
 * became due or another node last delivered one. `failed`: the last attempt of any node did. */
int64_t alerts_patience_ms(size_t rank, bool failed);
/* Whether a new problem would find no room. */
bool alerts_are_full(const struct alerts *t);
/* Records that the webhook has accepted this event. */
void alerts_sent(struct alerts *t, const char *key, uint32_t number);
/* Takes another node's version if it prevails. Returns whether it did. */
bool alerts_merge(struct alerts *t, const struct alert *other);
/* "app_down" for "app:ada/shop". NULL: the key has an unknown prefix. */
const char *alert_event(const char *key);

#endif
