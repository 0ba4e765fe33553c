#include "node/platform/images/core/sources.h"

#include <string.h>

#include "proto/base/check.h"

static struct source *find(struct sources *s, const struct fly_workload *digest)
{
    for (uint32_t i = 0; i < SOURCES_MAX; i++) {
        struct source *l = &s->list[i];
        if (l->state != SOURCES_FREE && l->state != SOURCES_DONE &&
            memcmp(&l->digest, digest, sizeof *digest) == 0) {
            return l;
        }
    }
    return NULL;
}

static struct source *find_id(struct sources *s, uint32_t id)
{
    for (uint32_t i = 0; i < SOURCES_MAX; i++) {
        if (s->list[i].state != SOURCES_FREE && s->list[i].id == id) {
            return &s->list[i];
        }
    }
    return NULL;
}

/* NULL: SOURCES_MAX. */
static struct source *find_or_make(struct sources *s, const struct fly_workload *digest,
                                   uint64_t size, int64_t now_ms)
{
    struct source *l = find(s, digest);

    for (uint32_t i = 0; i < SOURCES_MAX && l == NULL; i++) {
        if (s->list[i].state == SOURCES_FREE) {
            l = &s->list[i];
            *l = (struct source){
                .state = SOURCES_WAITS, .id = ++s->last_id, .digest = *digest, .due_ms = now_ms};
        }
    }
    if (l != NULL) {
        l->size = size;
        l->user_ms = now_ms;
    }
    return l;
}

static bool may_look(const struct sources *s)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < SOURCES_MAX; i++) {
        count += s->list[i].state == SOURCES_LOOKS || s->list[i].state == SOURCES_FETCHES;
    }
    return count < SOURCES_FETCH_MAX;
}

static void look(struct source *l)
{
    l->state = SOURCES_LOOKS;
    l->asks = l->soon = l->unheard = false;
}

static void wait(struct source *l, int64_t now_ms)
{
    l->state = SOURCES_WAITS;
    l->due_ms = now_ms + SOURCES_PAUSE_MS;
}

/* Whether this user is to send it, and not one before. */
static bool is_sender(struct source *l, int64_t now_ms)
{
    if (l->state != SOURCES_COMES || l->sent > 0 || now_ms < l->send_ms) {
        return false;
    }
    l->send_ms = now_ms + SOURCES_SEND_MS;
    return true;
}

/* Bytes that were not here before. */
static uint64_t advance(struct source *l, uint64_t have)
{
    uint64_t more = have > l->have ? have - l->have : 0;

    l->have += more;
    return more;
}

/* --- users --- */

enum sources_word sources_want(struct sources *s, const struct fly_workload *digest, uint64_t size,
                               uint64_t have, uint64_t ticket, int64_t now_ms,
                               struct fly_error *error)
{
    bool fresh = find(s, digest) == NULL;
    struct source *l = find_or_make(s, digest, size, now_ms);

    if (l == NULL) {
        return SOURCES_ASK_AGAIN;
    }
    if (l->error.status != FLY_OK && l->parts == 0) {
        *error = l->error;
        l->error = (struct fly_error){.status = FLY_OK};
        return SOURCES_ERROR;
    }
    l->have = l->state == SOURCES_FETCHES ? l->have : have;
    if (fresh && may_look(s)) {
        look(l);
    }
    if (l->state == SOURCES_LOOKS && l->asked_count < SOURCES_ASKED_MAX) {
        l->asked[l->asked_count++] = ticket;
        return SOURCES_LATER;
    }
    return is_sender(l, now_ms) ? SOURCES_SEND : SOURCES_ASK_AGAIN;
}

void sources_take(struct sources *s, const struct fly_workload *digest, uint64_t size,
                  int64_t now_ms)
{
    struct source *l = find_or_make(s, digest, size, now_ms);

    if (l != NULL) {
        l->sent++;
        l->state = l->state == SOURCES_WAITS ? SOURCES_COMES : l->state;
    }
}

void sources_taken(struct sources *s, const struct fly_workload *digest, uint64_t have,
                   int64_t now_ms)
{
    struct source *l = find(s, digest);

    if (l != NULL && l->sent > 0) {
        l->sent--;
        l->sent_bytes += advance(l, have);
        l->user_ms = now_ms;
        l->send_ms = now_ms + SOURCES_SEND_MS;
    }
}

void sources_unpacks(struct sources *s, const struct fly_workload *digest, uint64_t size,
                     int64_t now_ms)
{
    struct source *l = find_or_make(s, digest, size, now_ms);

    if (l != NULL) {
        l->state = SOURCES_COMES;
    }
}

const struct source *sources_done(struct sources *s, const struct fly_workload *digest)
{
    struct source *l = find(s, digest);

    if (l != NULL) {
        l->state = SOURCES_DONE;
        l->have = l->size;
    }
    return l;
}

/* --- other hosts --- */

static bool is_left(const struct source *l, int64_t now_ms)
{
    return l->sent == 0 && l->user_ms + SOURCES_USER_MS <= now_ms;
}

bool sources_soon(struct sources *s, const struct fly_workload *digest, uint32_t by, int64_t now_ms)
{
    struct source *l = find(s, digest);

    if (l == NULL || l->error.status != FLY_OK) {
        return false;
    }
    if (l->state == SOURCES_FETCHES) {
        return true;
    }
    if (is_left(l, now_ms) || l->state == SOURCES_COMES) {
        return !is_left(l, now_ms);
    }
    l->soon = l->soon || by > s->tag; /* it looks too, and will not wait for this one */
    return by != 0 && by < s->tag;
}

/* All hosts have answered. */
static void conclude(struct source *l, int64_t now_ms)
{
    l->silences = l->unheard ? l->silences + 1 : 0;
    if (l->soon || (l->unheard && l->silences < SOURCES_UNHEARD_MAX)) {
        wait(l, now_ms);
    } else {
        l->state = SOURCES_COMES;
    }
}

void sources_asked(struct sources *s, uint32_t id, uint32_t count, int64_t now_ms)
{
    struct source *l = find_id(s, id);

    FLY_CHECK(l != NULL);
    l->questions = count;
    if (count == 0) {
        conclude(l, now_ms);
    }
}

void sources_heard(struct sources *s, uint32_t id, uint32_t from, enum sources_answer answer,
                   int64_t now_ms)
{
    struct source *l = find_id(s, id);

    if (l == NULL) {
        return;
    }
    l->questions--;
    if (l->state != SOURCES_LOOKS) {
        return;
    }
    l->soon = l->soon || answer == SOURCES_HAS_SOON;
    l->unheard = l->unheard || answer == SOURCES_UNHEARD;
    if (answer == SOURCES_HAS_IT) {
        l->state = SOURCES_FETCHES;
        l->from = from;
        l->next = l->have;
        l->broken = false;
    } else if (l->questions == 0) {
        conclude(l, now_ms);
    }
}

void sources_stored(struct sources *s, uint32_t id, uint64_t bytes, uint64_t have,
                    const struct fly_error *error, int64_t now_ms)
{
    struct source *l = find_id(s, id);

    if (l == NULL) {
        return;
    }
    l->parts--;
    l->fetched_bytes += advance(l, have);
    l->broken = l->broken || bytes == 0;
    if (error->status != FLY_OK) {
        l->error = *error;
    }
    if (l->state == SOURCES_FETCHES && l->broken && l->parts == 0) {
        wait(l, now_ms);
    }
}

/* --- what follows --- */

static bool answer_one(struct source *l, int64_t now_ms, struct sources_step *out)
{
    if (l->state == SOURCES_LOOKS || l->asked_count == 0) {
        return false;
    }
    out->action = SOURCES_ANSWER;
    out->ticket = l->asked[--l->asked_count];
    out->have = l->have;
    out->comes = l->state != SOURCES_DONE && !is_sender(l, now_ms);
    return true;
}

static bool read_one(struct source *l, struct sources_step *out)
{
    if (l->state != SOURCES_FETCHES || l->broken || l->parts == SOURCES_PARTS_MAX ||
        l->next >= l->size) {
        return false;
    }
    out->action = SOURCES_READ;
    out->from = l->from;
    out->offset = l->next;
    l->next += SOURCES_PART;
    l->parts++;
    return true;
}

static bool take_step(struct sources *s, struct source *l, int64_t now_ms, struct sources_step *out,
                      int64_t *due_ms)
{
    *out = (struct sources_step){.id = l->id, .digest = l->digest, .size = l->size};
    if (answer_one(l, now_ms, out) || read_one(l, out)) {
        return true;
    }
    if (l->state == SOURCES_FETCHES && l->parts == 0) { /* a user was wrong about its size */
        wait(l, now_ms);
    }
    bool rests = l->state == SOURCES_WAITS || l->state == SOURCES_COMES;
    if (l->state == SOURCES_DONE || (rests && l->parts == 0 && is_left(l, now_ms))) {
        l->state = SOURCES_FREE;
        return false;
    }
    if (l->state == SOURCES_WAITS && l->due_ms <= now_ms && l->error.status == FLY_OK) {
        if (may_look(s)) {
            look(l);
        } else {
            wait(l, now_ms);
        }
    }
    if (l->state == SOURCES_LOOKS && !l->asks && l->questions == 0) {
        l->asks = true;
        out->action = SOURCES_ASK;
        return true;
    }
    int64_t left_ms = rests && l->sent == 0 ? l->user_ms + SOURCES_USER_MS : INT64_MAX;
    if (l->state == SOURCES_WAITS && l->error.status == FLY_OK && l->due_ms < left_ms) {
        left_ms = l->due_ms;
    }
    *due_ms = left_ms < *due_ms ? left_ms : *due_ms;
    return false;
}

bool sources_next(struct sources *s, int64_t now_ms, struct sources_step *out, int64_t *due_ms)
{
    *due_ms = INT64_MAX;
    for (uint32_t i = 0; i < SOURCES_MAX; i++) {
        if (s->list[i].state != SOURCES_FREE && take_step(s, &s->list[i], now_ms, out, due_ms)) {
            return true;
        }
    }
    return false;
}
