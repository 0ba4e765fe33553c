#include "node/etcd/core/replica.h"

#include "node/etcd/core/replica_parts.h"
#include "proto/base/check.h"

_Static_assert(REPLICA_HEAD_BYTES == sizeof(uint64_t) + REPLICA_SUM_BYTES, "term and sum");

void replica_init(struct replica *r, const struct replica_hooks *hooks, void *user, uint64_t boot)
{
    memset(r, 0, offsetof(struct replica, entry));
    r->sizes = (struct replica_sizes){.page_bytes = 256 * 1024, .kept = 1024, .trim_max = 1000};
    r->hooks = *hooks;
    r->user = user;
    r->boot = boot;
    r->state = REPLICA_FOLLOWS;
    r->look_ms = INT64_MIN;
    r->proved_ms = INT64_MIN;
}

static bool same_lead(const struct replica_lead *a, const struct replica_lead *b)
{
    return a->term == b->term && a->boot == b->boot;
}

/* The sum of the log with this entry, which begins with its term. */
static void sum_next(const struct replica *r, const uint8_t *entry, size_t size,
                     uint8_t out[static REPLICA_SUM_BYTES])
{
    const struct fly_bytes parts[] = {{entry, sizeof(uint64_t)},
                                      {entry + REPLICA_HEAD_BYTES, size - REPLICA_HEAD_BYTES}};

    memcpy(out, r->sum, REPLICA_SUM_BYTES);
    replica_sum(out, parts, FLY_ARRAY_COUNT(parts));
}

void replica_want(struct replica *r, bool wanted)
{
    if (r->wanted && !wanted) {
        r->look_ms = INT64_MIN; /* another may lead by now */
    }
    r->wanted = wanted;
}

void replica_look(struct replica *r)
{
    r->look_ms = INT64_MIN;
}

void replica_align(struct replica *r, int64_t round_ms)
{
    r->round_ms = round_ms;
}

/* The last round that begins at most `pause_ms` after `from_ms`. Timers may be a little early. */
static int64_t round_within(const struct replica *r, int64_t from_ms, int64_t pause_ms)
{
    enum { EARLY_MS = 20 };
    const int64_t at_ms = from_ms + pause_ms + EARLY_MS;
    const int64_t into_ms = (at_ms - r->round_ms) % REPLICA_LOOK_MS;

    return at_ms - (into_ms < 0 ? into_ms + REPLICA_LOOK_MS : into_ms);
}

void replica_found(struct replica *r, uint64_t term, struct fly_bytes data)
{
    FLY_CHECK(r->ids == 0 && data.size > 0);
    r->founding = data;
    r->term_before = term;
}

void replica_outrank(struct replica *r, uint64_t term)
{
    r->term_floor = term;
}

bool replica_free(const struct replica *r)
{
    return r->state == REPLICA_LEADS && r->entry_size == 0 && r->founding.data == NULL &&
           !r->leaves;
}

void replica_append(struct replica *r, const void *data, size_t size)
{
    FLY_CHECK(replica_free(r) && size <= REPLICA_DATA_MAX);
    fly_store_u64(r->entry, r->lead.term);
    memcpy(r->entry + REPLICA_HEAD_BYTES, data, size);
    r->entry_size = (uint32_t)(REPLICA_HEAD_BYTES + size);
    sum_next(r, r->entry, r->entry_size, r->entry + sizeof(uint64_t));
}

void replica_leave(struct replica *r)
{
    FLY_CHECK(replica_free(r) && r->snapshot.data == NULL);
    r->leaves = true;
}

uint64_t replica_mark(struct replica *r)
{
    return ++r->marks;
}

/* --- what comes out of the log --- */

static void take_entry(struct replica *r, struct fly_bytes entry)
{
    memcpy(r->sum, entry.data + sizeof(uint64_t), REPLICA_SUM_BYTES);
    r->last++;
    r->hooks.apply(
        r->user, r->last, fly_load_u64(entry.data),
        (struct fly_bytes){entry.data + REPLICA_HEAD_BYTES, entry.size - REPLICA_HEAD_BYTES});
}

/* An entry that somebody wrote; false: it is none that follows. */
static bool read_entry(struct replica *r, const struct replica_entry *e)
{
    uint8_t sum[REPLICA_SUM_BYTES];

    if (e->data.size <= REPLICA_HEAD_BYTES ||
        e->data.size > REPLICA_HEAD_BYTES + REPLICA_DATA_MAX) {
        replica_end(r, FLY_DATA_LOSS, "entry %llu has %zu bytes", (unsigned long long)e->index,
                    e->data.size);
        return false;
    }
    sum_next(r, e->data.data, e->data.size, sum);
    if (memcmp(sum, e->data.data + sizeof(uint64_t), sizeof sum) != 0) {
        replica_end(r, FLY_DATA_LOSS, "entry %llu does not follow the previous entry",
                    (unsigned long long)e->index);
        return false;
    }
    take_entry(r, e->data);
    return r->state != REPLICA_IS_OVER;
}

/* What is founded begins behind all that a log which left has left behind. */
static void read_for_founding(struct replica *r, const struct replica_answer *answer)
{
    if (keep_has_left(&answer->floor) && r->last < answer->floor.index) {
        r->last = answer->floor.index;
        r->near = false;
        return;
    }
    r->near = true;
    if (answer->entry_count > 0) {
        replica_end(r, FLY_FAILED_PRECONDITION, "the store already has a log for this slice");
    }
}

/* Only who leads knows that it is so: another server may be behind. */
static void read_left(struct replica *r)
{
    r->near = true;
    if (r->last > 0) {
        replica_end(r, FLY_UNAVAILABLE, "the slice's log was moved out of the store");
    } else if (r->state == REPLICA_CATCHES_UP) {
        replica_end(r, FLY_CANCELLED, "the slice's log was moved out of the store");
    }
}

/* A request that comes late may write an entry once more after it was deleted, so whoever begins
 * begins with the snapshot, and an end may come before the floor. */
static void read_entries(struct replica *r, const struct replica_answer *answer)
{
    const struct replica_entry *e = answer->entries;
    const struct replica_entry *end = e + answer->entry_count;

    r->floor = r->floor_there = answer->floor;
    if (r->founding.data != NULL) {
        read_for_founding(r, answer);
        return;
    }
    if (keep_has_left(&r->floor)) {
        read_left(r);
        return;
    }
    if (r->last == 0 && r->floor.index > 0) {
        keep_load(r);
        return;
    }
    r->near = answer->entry_count < REPLICA_READ_MAX;
    while (e < end && e->index == r->last + 1 && read_entry(r, e)) {
        e++;
    }
    if (r->state == REPLICA_IS_OVER || (e == end && !r->near)) {
        return;
    }
    if (r->floor.index > r->last) {
        replica_end(r, FLY_UNAVAILABLE, "entry %llu is no longer stored",
                    (unsigned long long)r->last + 1);
    } else if (e < end) {
        replica_end(r, FLY_DATA_LOSS, "entry %llu is missing", (unsigned long long)r->last + 1);
    }
}

/* --- answers --- */

static void proved(struct replica *r)
{
    r->proved_ms = r->log.sent_ms;
    r->look_ms = r->log.sent_ms + REPLICA_LOOK_MS;
    if (r->marks_sent > r->marks_known) {
        r->marks_known = r->marks_sent;
        r->hooks.proved(r->user, r->marks_known);
    }
}

static void replaced(struct replica *r, const struct replica_lead *by)
{
    replica_end(r, FLY_UNAVAILABLE, "another node leads the slice, in term %llu",
                (unsigned long long)by->term);
}

static void appended(struct replica *r)
{
    proved(r);
    take_entry(r, (struct fly_bytes){r->entry, r->entry_size});
    r->entry_size = 0;
}

static void log_read(struct replica *r, const struct replica_answer *answer, int64_t now_ms)
{
    const bool taken = r->state == REPLICA_CATCHES_UP || r->state == REPLICA_LEADS;

    if (taken && answer->lead.term > r->lead.term) {
        replaced(r, &answer->lead);
    } else if (r->state == REPLICA_LEADS) {
        if (same_lead(&answer->lead, &r->lead)) {
            r->proved_ms = r->log.sent_ms;
            r->look_ms = round_within(r, r->log.sent_ms, REPLICA_LOOK_MS);
        }
    } else if (!taken || same_lead(&answer->lead, &r->lead)) {
        r->lead = answer->lead;
        r->look_ms = answer->entry_count > 0 ? now_ms + REPLICA_BUSY_MS
                                             : round_within(r, now_ms, REPLICA_REST_MS);
        read_entries(r, answer);
    } /* else the server is behind: it is asked again */
    if (r->state == REPLICA_CATCHES_UP && r->near) {
        r->state = REPLICA_LEADS;
        r->proved_ms = r->log.sent_ms;
        if (r->founding.data != NULL) {
            keep_found(r);
        } else {
            r->hooks.lead(r->user, r->lead.term);
        }
    }
}

static void log_answer(struct replica *r, const struct replica_answer *answer, int64_t now_ms)
{
    const struct replica_ask ask = r->log.ask;

    r->log.ask.id = 0;
    if (ask.kind == REPLICA_READ) {
        log_read(r, answer, now_ms);
    } else if (ask.kind == REPLICA_PAGE_READ) {
        keep_load_answer(r, answer);
    } else if (ask.kind == REPLICA_TAKE) {
        bool took = answer->done || same_lead(&answer->lead, &ask.next);
        r->lead = took ? ask.next : r->lead;
        r->state = took ? REPLICA_CATCHES_UP : REPLICA_FOLLOWS;
        r->near = false;
    } else if (!answer->done) {
        replaced(r, &answer->lead);
    } else if (ask.kind == REPLICA_APPEND) {
        appended(r);
    } else {
        proved(r);
    }
}

void replica_answer(struct replica *r, const struct replica_answer *answer, int64_t now_ms)
{
    if (answer->id == 0) {
        return;
    }
    if (answer->id == r->log.ask.id) {
        log_answer(r, answer, now_ms);
    } else if (answer->id == r->keep.ask.id) {
        keep_answer(r, answer);
    }
}

/* --- requests --- */

static struct replica_ask *read_on(struct replica *r)
{
    struct replica_ask *ask = replica_ask(r, &r->log, REPLICA_READ);

    ask->index = r->last + 1;
    return ask;
}

static void take(struct replica *r)
{
    const uint64_t known = r->lead.term > r->term_before ? r->lead.term : r->term_before;
    const uint64_t before = known > r->term_floor ? known : r->term_floor;

    r->state = REPLICA_TAKES;
    replica_ask(r, &r->log, REPLICA_TAKE)->next =
        (struct replica_lead){.term = before + 1, .boot = r->boot};
}

/* What the log needs next, if anything. */
static void log_step(struct replica *r, int64_t now_ms)
{
    struct replica_ask *ask = NULL;

    switch (r->state) {
    case REPLICA_FOLLOWS:
        if (r->wanted && r->near) {
            take(r);
        } else if (!r->near || now_ms >= r->look_ms) {
            (void)read_on(r);
        }
        return;
    case REPLICA_CATCHES_UP:
        (void)read_on(r);
        return;
    case REPLICA_LEADS:
        if (r->entry_size > 0) {
            ask = replica_ask(r, &r->log, REPLICA_APPEND);
            ask->index = r->last + 1;
            ask->data = (struct fly_bytes){r->entry, r->entry_size};
        } else if (r->marks > r->marks_known) {
            (void)replica_ask(r, &r->log, REPLICA_PROVE);
        } else if (now_ms >= r->look_ms) {
            read_on(r)->fresh = true;
        }
        return;
    case REPLICA_LOADS:
    case REPLICA_TAKES:
    case REPLICA_IS_OVER:
    default:
        return;
    }
}

/* A new request, or one that waited too long. */
static bool line_next(struct replica *r, struct replica_line *line, int64_t now_ms,
                      struct replica_ask *out)
{
    if (line->ask.id == 0 ||
        (line->ask.tries > 0 && now_ms < line->sent_ms + REPLICA_AGAIN_MS * line->ask.tries)) {
        return false;
    }
    if (line->ask.tries == 0) {
        line->sent_ms = now_ms;
        r->marks_sent = line == &r->log ? r->marks : r->marks_sent;
    }
    line->ask.tries++;
    *out = line->ask;
    return true;
}

bool replica_next(struct replica *r, int64_t now_ms, struct replica_ask *out)
{
    if (r->log.ask.id == 0) {
        log_step(r, now_ms);
    }
    if (r->keep.ask.id == 0) {
        keep_step(r);
    }
    return line_next(r, &r->log, now_ms, out) || line_next(r, &r->keep, now_ms, out);
}

static int64_t line_deadline(const struct replica_line *line)
{
    return line->ask.id == 0      ? INT64_MAX
           : line->ask.tries == 0 ? INT64_MIN
                                  : line->sent_ms + REPLICA_AGAIN_MS * line->ask.tries;
}

int64_t replica_deadline(const struct replica *r)
{
    int64_t log_ms = r->log.ask.id != 0 ? line_deadline(&r->log) : r->look_ms;
    int64_t keep_ms = line_deadline(&r->keep);

    if (r->state == REPLICA_IS_OVER) {
        return INT64_MAX;
    }
    return log_ms < keep_ms ? log_ms : keep_ms;
}
