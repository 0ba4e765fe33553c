#include "node/slice/core/queue/home.h"

#include <string.h>

/* --- a slice's leader --- */

static struct home_claim *find_claim(struct home_claims *claims, const struct home_key *key,
                                     int64_t now_ms)
{
    for (uint32_t i = 0; i < claims->used; i++) {
        struct home_claim *c = &claims->all[i];
        if (now_ms < c->until_ms && c->key.slice == key->slice && c->key.term == key->term &&
            strcmp(c->key.queue, key->queue) == 0) {
            return c;
        }
    }
    return NULL;
}

static struct home_claim *add_claim(struct home_claims *claims, const struct home_key *key,
                                    int64_t now_ms)
{
    uint32_t i = 0;

    while (i < claims->used && now_ms < claims->all[i].until_ms) {
        i++;
    }
    if (i == HOME_CLAIMS_MAX) {
        return NULL;
    }
    claims->used += i == claims->used;
    claims->all[i] = (struct home_claim){
        .key = *key, .reservation = ++claims->last_reservation, .until_ms = now_ms + HOME_CLAIM_MS};
    return &claims->all[i];
}

void home_probe(struct home_claims *claims, const struct home_key *key, enum home_step step,
                uint64_t reservation, int64_t now_ms, struct home_report *report)
{
    struct home_claim *c = find_claim(claims, key, now_ms);

    if (report->holds || (c != NULL && c->confirmed)) {
        report->holds = true;
    } else if (step == HOME_RESERVE && !report->retired) {
        c = c != NULL ? c : add_claim(claims, key, now_ms);
        report->reservation = c != NULL ? c->reservation : 0;
    } else if (step == HOME_REVOKE && c != NULL) {
        c->until_ms = 0;
    } else if (step == HOME_CONFIRM && c != NULL && c->reservation == reservation) {
        c->confirmed = true;
        c->until_ms = now_ms + HOME_CLAIM_MS;
        report->holds = true;
    }
}

bool home_claimed(struct home_claims *claims, const struct home_key *key, int64_t now_ms,
                  int64_t extend_ms)
{
    struct home_claim *c = find_claim(claims, key, now_ms);

    if (c == NULL || !c->confirmed) {
        return false;
    }
    if (c->until_ms < now_ms + extend_ms) {
        c->until_ms = now_ms + extend_ms;
    }
    return true;
}

/* --- an edge --- */

/* Adds the slice if it is new. NULL: the table is full. */
static struct home_slice *slice_of(struct home_search *s, uint32_t tag)
{
    for (uint32_t i = 0; i < s->count; i++) {
        if (s->slices[i].tag == tag) {
            return &s->slices[i];
        }
    }
    if (s->count == HOME_SLICES_MAX) {
        s->silent = tag;
        return NULL;
    }
    s->slices[s->count] = (struct home_slice){.tag = tag};
    return &s->slices[s->count++];
}

void home_add_slice(struct home_search *s, uint32_t tag)
{
    (void)slice_of(s, tag);
}

static bool in_round(const struct home_search *s, const struct home_slice *slice)
{
    return s->step == HOME_FIND || (s->step == HOME_REVOKE) == (slice->tag != s->target);
}

uint32_t home_next_probe(struct home_search *s)
{
    for (uint32_t i = 0; i < s->count; i++) {
        if (in_round(s, &s->slices[i]) && !s->slices[i].asked) {
            s->slices[i].asked = true;
            return s->slices[i].tag;
        }
    }
    return 0;
}

void home_answer(struct home_search *s, uint32_t tag, const struct home_report *report,
                 const uint32_t *known, uint32_t known_count)
{
    struct home_slice *from = slice_of(s, tag);

    if (from != NULL) {
        from->answered = true;
        from->report = *report;
    }
    if (s->step == HOME_RESERVE) {
        s->reservation = report->reservation;
    }
    for (uint32_t i = 0; i < known_count; i++) {
        struct home_slice *other = slice_of(s, known[i]);
        if (other != NULL) {
            other->known_by++;
        }
    }
}

bool home_precedes(const char *queue, uint32_t a, bool a_configured, uint32_t b, bool b_configured)
{
    return a_configured != b_configured ? a_configured
                                        : work_weight(queue, a) > work_weight(queue, b);
}

/* A queue that an older version split takes new jobs at its home, so the other parts drain. */
static enum home_outcome route(struct home_search *s, const struct home_slice *home)
{
    bool has_key = home->report.has_key;
    uint64_t open_jobs = home->report.open_jobs;

    s->target = home->tag;
    s->parts = 1;
    for (uint32_t i = 0; i < s->count; i++) {
        const struct home_slice *part = &s->slices[i];
        if (part == home || !part->report.has_jobs) {
            continue;
        }
        s->parts++;
        open_jobs += part->report.open_jobs;
        if (s->intent == HOME_LEASE ? part->report.has_ready : part->report.has_key && !has_key) {
            s->target = part->tag;
            has_key = part->report.has_key;
        }
    }
    if (has_key || s->intent == HOME_LEASE) {
        return HOME_FOUND;
    }
    if (s->silent != 0 && s->parts < s->known_parts) {
        return HOME_UNREACHABLE;
    }
    const bool full = home->report.jobs_max != 0 && open_jobs >= home->report.jobs_max;
    return s->intent == HOME_PUT && s->parts > 1 && full ? HOME_FULL : HOME_FOUND;
}

/* Only a slice that every leader knows may get a queue: any later search then learns of it. */
static const struct home_slice *candidate(const struct home_search *s, uint32_t answers)
{
    const struct home_slice *best = NULL;

    for (uint32_t i = 0; i < s->count; i++) {
        const struct home_slice *slice = &s->slices[i];
        if (slice->known_by >= answers && !slice->report.retired &&
            (best == NULL || home_precedes(s->queue, slice->tag, false, best->tag, false))) {
            best = slice;
        }
    }
    return best;
}

static enum home_outcome next_round(struct home_search *s, uint32_t answers)
{
    if (s->step == HOME_FIND) {
        const struct home_slice *best = candidate(s, answers);
        if (best == NULL || !best->answered) {
            return best == NULL ? HOME_CONFLICT : HOME_UNREACHABLE;
        }
        s->target = best->tag;
    } else if (s->step == HOME_CONFIRM || s->reservation == 0) {
        return HOME_CONFLICT;
    }
    s->step = (enum home_step)(s->step + 1);
    for (uint32_t i = 0; i < s->count; i++) {
        s->slices[i] = (struct home_slice){.tag = s->slices[i].tag};
    }
    return HOME_CONTINUE;
}

enum home_outcome home_decide(struct home_search *s)
{
    const struct home_slice *home = NULL;
    uint32_t answers = 0;

    for (uint32_t i = 0; i < s->count; i++) {
        const struct home_slice *slice = &s->slices[i];
        if (in_round(s, slice) && !slice->asked) {
            return HOME_CONTINUE;
        }
        answers += slice->answered;
        if (slice->asked && !slice->answered) {
            s->silent = slice->tag;
        }
        if (slice->report.holds &&
            (home == NULL || home_precedes(s->queue, slice->tag, slice->report.configured,
                                           home->tag, home->report.configured))) {
            home = slice;
        }
    }
    if (home != NULL) {
        return route(s, home);
    }
    if (s->silent != 0 && (!s->optimistic || s->intent == HOME_LIST)) {
        return HOME_UNREACHABLE;
    }
    return s->intent == HOME_LIST ? HOME_ABSENT : next_round(s, answers);
}
