#include "node/platform/monitoring/core/alerts.h"

#include <string.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"

/* Cuts between UTF-8 characters. */
static void copy_text(char out[static ALERT_TEXT_SIZE], const char *text)
{
    size_t size = strlen(text);

    if (size >= ALERT_TEXT_SIZE) {
        for (size = ALERT_TEXT_SIZE - 1; size > 0 && (text[size] & 0xc0) == 0x80;) {
            size--;
        }
    }
    memcpy(out, text, size);
    out[size] = '\0';
}

static struct alert *find(struct alerts *t, const char *key)
{
    for (size_t i = 0; i < t->count; i++) {
        if (strcmp(t->list[i].key, key) == 0) {
            return &t->list[i];
        }
    }
    return NULL;
}

/* A notice reports something that has happened, so it has no end to report. */
static bool is_notice(const char *key)
{
    return strncmp(key, ALERT_PROMOTION_PREFIX, strlen(ALERT_PROMOTION_PREFIX)) == 0 ||
           strncmp(key, ALERT_ENTRANCE_PREFIX, strlen(ALERT_ENTRANCE_PREFIX)) == 0 ||
           alert_is_for_owner(key) ||
           strncmp(key, ALERT_SYNC_PREFIX, strlen(ALERT_SYNC_PREFIX)) == 0 ||
           strncmp(key, ALERT_DEPLOY_PREFIX, strlen(ALERT_DEPLOY_PREFIX)) == 0;
}

static bool is_settled(const struct alert *a)
{
    return !alert_is_open(a) && a->sent == a->decided;
}

/* The key settles a tie, so that all nodes forget simultaneous notices in one order. */
static bool is_older(const struct alert *a, int64_t changed_ms, const char *key)
{
    return a->changed_ms != changed_ms ? a->changed_ms < changed_ms : strcmp(a->key, key) < 0;
}

/* A full table gives up its oldest settled alert, if that is older than this time and key. */
static struct alert *make_room(struct alerts *t, int64_t before_ms, const char *key)
{
    struct alert *oldest = NULL;

    if (t->count < ALERTS_MAX) {
        return &t->list[t->count++];
    }
    for (struct alert *a = t->list; a < t->list + t->count; a++) {
        if (is_settled(a) && is_older(a, before_ms, key)) {
            oldest = a;
            before_ms = a->changed_ms;
            key = a->key;
        }
    }
    return oldest;
}

static bool is_unknown(const struct alert_observation *seen, const char *key)
{
    for (size_t i = 0; i < seen->unknown_count; i++) {
        const char *entry = seen->unknown[i];
        const size_t size = strlen(entry);
        const bool prefix = size > 0 && (entry[size - 1] == ':' || entry[size - 1] == '/');
        if (strncmp(key, entry, size + !prefix) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_reported(const struct alert_observation *seen, size_t count, const char *key)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(seen->problems[i].key, key) == 0) {
            return true;
        }
    }
    return false;
}

/* Notes a contradiction. True: the previous observation had it too. */
static bool contradict(struct alerts *t, const char *key, uint32_t decided)
{
    struct alert_doubt *d = t->doubts;

    while (d < t->doubts + t->doubt_count && strcmp(d->key, key) != 0) {
        d++;
    }
    const bool known = d < t->doubts + t->doubt_count;
    if (known && d->decided == decided) {
        return true;
    }
    if (known || t->doubt_count < ALERTS_MAX) {
        *d = (struct alert_doubt){.decided = decided, .confirmed = true};
        (void)fly_copy_string(d->key, sizeof d->key, key);
        t->doubt_count += !known;
    }
    return false;
}

/* While the webhook is unreachable, an alert that flaps keeps at most two undelivered events. */
static void decide(struct alert *a, int64_t time_ms)
{
    a->decided = a->decided - a->sent >= 2 ? a->decided - 1 : a->decided + 1;
    a->changed_ms = time_ms > a->changed_ms ? time_ms : a->changed_ms + 1;
}

static bool observe_problem(struct alerts *t, const struct alert_problem *p, int64_t time_ms)
{
    struct alert *a = find(t, p->key);

    if ((a != NULL && alert_is_open(a)) ||
        (!p->overdue && !contradict(t, p->key, a != NULL ? a->decided : 0))) {
        return false;
    }
    if (a == NULL) {
        a = make_room(t, INT64_MAX, "");
        if (a == NULL) {
            return false;
        }
        *a = (struct alert){.decided = 0};
        (void)fly_copy_string(a->key, sizeof a->key, p->key);
    }
    decide(a, time_ms);
    a->began_ms = time_ms;
    copy_text(a->summary, p->summary);
    copy_text(a->fix, p->fix);
    return true;
}

bool alerts_observe(struct alerts *t, const struct alert_observation *seen)
{
    bool changed = false;
    size_t kept = 0;

    for (struct alert *a = t->list; a < t->list + t->count; a++) {
        if (alert_is_open(a) && !is_notice(a->key) &&
            !is_reported(seen, seen->problem_count, a->key) && !is_unknown(seen, a->key) &&
            contradict(t, a->key, a->decided)) {
            decide(a, seen->time_ms);
            changed = true;
        }
    }
    for (size_t i = 0; i < seen->problem_count; i++) {
        const struct alert_problem *p = &seen->problems[i];
        if (strlen(p->key) < ALERT_KEY_SIZE && alert_event(p->key) != NULL &&
            !is_reported(seen, i, p->key)) {
            changed = observe_problem(t, p, seen->time_ms) || changed;
        }
    }
    for (size_t i = 0; i < t->doubt_count; i++) {
        const struct alert_doubt *d = &t->doubts[i];
        if (d->confirmed ||
            (is_unknown(seen, d->key) && !is_reported(seen, seen->problem_count, d->key))) {
            memmove(&t->doubts[kept], d, sizeof *d);
            t->doubts[kept++].confirmed = false;
        }
    }
    t->doubt_count = kept;
    return changed;
}

/* It displaces only older alerts, so a notice that a full table has forgotten cannot return. */
bool alerts_post(struct alerts *t, const struct alert_problem *notice, const char *owner,
                 const char *machine, int64_t time_ms, int64_t news_ms)
{
    FLY_CHECK(is_notice(notice->key));
    if (find(t, notice->key) != NULL) {
        return false;
    }
    struct alert *a = make_room(t, time_ms, notice->key);
    const bool is_late = a == NULL && news_ms != 0;
    a = is_late ? make_room(t, INT64_MAX, "") : a;
    if (a == NULL) {
        return false;
    }
    *a = (struct alert){
        .decided = 1, .changed_ms = is_late ? news_ms : time_ms, .began_ms = time_ms};
    (void)fly_copy_string(a->key, sizeof a->key, notice->key);
    (void)fly_copy_string(a->owner, sizeof a->owner, owner);
    (void)fly_copy_string(a->machine, sizeof a->machine, machine);
    copy_text(a->summary, notice->summary);
    copy_text(a->fix, notice->fix);
    return true;
}

bool alerts_announce(struct alerts *t, const struct alert_problem *notice, int64_t time_ms)
{
    return alerts_post(t, notice, "", "", time_ms, 0);
}

const struct alert *alerts_next(const struct alerts *t, unsigned turn)
{
    const struct alert *first = NULL;
    size_t due = 0;

    for (const struct alert *a = t->list; a < t->list + t->count; a++) {
        if (a->sent < a->decided &&
            (due++ == 0 ||
             (alert_is_for_owner(first->key) &&
              (!alert_is_for_owner(a->key) || is_older(a, first->changed_ms, first->key))))) {
            first = a;
        }
    }
    size_t skip = due > 0 ? turn % due : 0;
    for (const struct alert *a = t->list; skip > 0; a++) {
        if (a->sent < a->decided && a != first && --skip == 0) {
            return a;
        }
    }
    return first;
}

int64_t alerts_patience_ms(size_t rank, bool failed)
{
    enum { AFTER_FAILURE_MS = 3000, ATTEMPT_MS = 20000 /* longer than a call can take */ };

    return (int64_t)rank * (failed ? AFTER_FAILURE_MS : ATTEMPT_MS);
}

bool alerts_are_full(const struct alerts *t)
{
    for (size_t i = 0; i < t->count; i++) {
        if (is_settled(&t->list[i])) {
            return false;
        }
    }
    return t->count == ALERTS_MAX;
}

void alerts_sent(struct alerts *t, const char *key, uint32_t number)
{
    struct alert *a = find(t, key);

    if (is_notice(key)) {
        number += number % 2; /* the end counts as sent too */
    }
    if (a != NULL && a->sent < number) {
        a->sent = number;
        a->decided = a->decided > number ? a->decided : number;
    }
    if (a != NULL && is_settled(a)) {
        a->summary[0] = a->fix[0] = a->owner[0] = a->machine[0] = '\0';
    }
}

/* What the webhook was told counts first: a lost decision is made again by the next observations.
 */
static bool prevails(const struct alert *a, const struct alert *b)
{
    if (a->sent != b->sent) {
        return a->sent > b->sent;
    }
    return a->changed_ms != b->changed_ms ? a->changed_ms > b->changed_ms : a->decided > b->decided;
}

bool alerts_merge(struct alerts *t, const struct alert *other)
{
    if (other->sent > other->decided || alert_event(other->key) == NULL) {
        return false;
    }
    struct alert *own = find(t, other->key);
    if (own != NULL && !prevails(other, own)) {
        return false;
    }
    own = own != NULL ? own
                      : make_room(t, is_settled(other) ? other->changed_ms : INT64_MAX, other->key);
    if (own != NULL) {
        *own = *other;
    }
    return own != NULL;
}

const char *alert_event(const char *key)
{
    static const char *const events[][2] = {{"app:", "app_down"},
                                            {"host:", "host_down"},
                                            {"backup:", "backup_failed"},
                                            {"disk:", "disk_low"},
                                            {"failed_disk:", "disk_failed"},
                                            {"memory:", "memory_kill"},
                                            {"schedule:", "schedule_failed"},
                                            {"standby:", "standby_missing"},
                                            {"behind:", "standby_behind"},
                                            {ALERT_SYNC_PREFIX, "sync_failed"},
                                            {ALERT_PROMOTION_PREFIX, "standby_promoted"},
                                            {ALERT_ENTRANCE_PREFIX, "entrance_added"},
                                            {ALERT_DEPLOY_PREFIX, "deploy_failed"},
                                            {"reservation:turn:", "turn_began"},
                                            {"reservation:booking:", "booking_began"},
                                            {"reservation:ending:", "reservation_ending"},
                                            {"reservation:ended:", "reservation_ended"},
                                            {"reservation:shortened:", "reservation_shortened"},
                                            {"reservation:cordoned:", "booking_cordoned"},
                                            {"reservation:down:", "booking_down"},
                                            {"reservation:missed:", "booking_missed"},
                                            {"reservation:moved:", "booking_moved"},
                                            {"branch:", "branch_failed"},
                                            {"old_copy:", "old_copy_ahead"},
                                            {"tending:missing", "tend_missing"},
                                            {"tending:overdue/", "machine_overdue"},
                                            {"tending:checks/", "checks_failing"},
                                            {"token:", "token_expiring"},
                                            {"certificate:", "certificate_expiring"}};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(events); i++) {
        if (strncmp(key, events[i][0], strlen(events[i][0])) == 0) {
            return events[i][1];
        }
    }
    return NULL;
}
