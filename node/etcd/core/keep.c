/*
 * keep - snapshots of a replica's log: written by who leads, page by page and then the floor, which
 * makes them count; after it what nobody needs any more is deleted, in steps.
 */
#include "node/etcd/core/replica_parts.h"
#include "proto/base/check.h"

static size_t page_size(const struct replica *r, uint64_t whole)
{
    const uint64_t left = whole - r->passed;

    return left < r->sizes.page_bytes ? (size_t)left : r->sizes.page_bytes;
}

static void passed(struct replica *r, struct fly_bytes page)
{
    replica_sum(r->digest, &page, 1);
    r->passed += page.size;
}

static void begin(struct replica *r)
{
    r->passed = 0;
    memset(r->digest, 0, sizeof r->digest);
}

/* --- loading --- */

static void load_page(struct replica *r)
{
    struct replica_ask *ask = replica_ask(r, &r->log, REPLICA_PAGE_READ);

    ask->index = r->floor.index;
    ask->page = (uint32_t)(r->passed / r->sizes.page_bytes);
}

void keep_load(struct replica *r)
{
    r->state = REPLICA_LOADS;
    begin(r);
    r->hooks.load(r->user, r->floor.size);
    load_page(r);
}

void keep_load_answer(struct replica *r, const struct replica_answer *answer)
{
    struct fly_error error;

    if (answer->page.size != page_size(r, r->floor.size)) {
        replica_end(r, FLY_UNAVAILABLE, "a newer snapshot replaced the snapshot of entry %llu",
                    (unsigned long long)r->floor.index);
        return;
    }
    r->hooks.page(r->user, r->passed, answer->page);
    passed(r, answer->page);
    if (r->passed < r->floor.size) {
        load_page(r);
        return;
    }
    if (memcmp(r->digest, r->floor.digest, sizeof r->digest) != 0) {
        replica_end(r, FLY_DATA_LOSS, "the snapshot of entry %llu does not match what was written",
                    (unsigned long long)r->floor.index);
        return;
    }
    if (r->hooks.loaded(r->user, &error) != FLY_OK) {
        replica_end(r, error.status, "the snapshot of entry %llu: %s",
                    (unsigned long long)r->floor.index, error.text);
        return;
    }
    r->last = r->floor.index;
    memcpy(r->sum, r->floor.sum, sizeof r->sum);
    r->state = REPLICA_FOLLOWS;
    r->near = false;
}

/* --- keeping --- */

bool replica_may_keep(const struct replica *r)
{
    return r->state == REPLICA_LEADS && r->founding.data == NULL && r->snapshot.data == NULL &&
           !r->leaves;
}

static void keep(struct replica *r, uint64_t index, const uint8_t sum[static REPLICA_SUM_BYTES],
                 struct fly_bytes data)
{
    r->snapshot = data;
    r->floor_next = (struct replica_floor){.index = index, .size = data.size};
    memcpy(r->floor_next.sum, sum, REPLICA_SUM_BYTES);
    begin(r);
}

void replica_keep(struct replica *r, uint64_t index, const uint8_t sum[static REPLICA_SUM_BYTES],
                  struct fly_bytes data)
{
    FLY_CHECK(replica_may_keep(r) && data.size > 0);
    keep(r, index, sum, data);
}

/* Its pages may lie where an earlier try left some, so it has a number of its own. */
void keep_found(struct replica *r)
{
    keep(r, r->floor_there.index + 1, r->sum, r->founding);
}

bool keep_has_left(const struct replica_floor *floor)
{
    return floor->index > 0 && floor->size == 0;
}

/* Of a log that has left nothing stays. */
static void ask_trim(struct replica *r)
{
    const uint64_t kept = keep_has_left(&r->floor) ? 0 : r->sizes.kept;
    const uint64_t end = r->floor.index + keep_has_left(&r->floor);
    const uint64_t first = end > kept ? end - kept : 0;

    if (r->floor.first >= first && r->cleaned == r->floor.index) {
        return;
    }
    struct replica_ask *ask = replica_ask(r, &r->keep, REPLICA_TRIM);
    const uint64_t to = r->floor.first + r->sizes.trim_max;
    ask->index = first < r->floor.first ? r->floor.first : to < first ? to : first;
    ask->floor = r->floor;
}

void keep_step(struct replica *r)
{
    struct replica_ask *ask = NULL;

    if (r->state != REPLICA_LEADS) {
        return;
    }
    if (r->leaves) {
        ask = replica_ask(r, &r->keep, REPLICA_FLOOR);
        ask->floor =
            (struct replica_floor){.index = r->last + (r->last == 0), .first = r->floor.first};
        ask->was = r->floor_there;
        return;
    }
    if (r->snapshot.data == NULL || keep_has_left(&r->floor)) {
        ask_trim(r);
    }
    if (r->snapshot.data == NULL || r->keep.ask.id != 0) {
        return;
    }
    if (r->passed < r->snapshot.size) {
        ask = replica_ask(r, &r->keep, REPLICA_PAGE);
        ask->index = r->floor_next.index;
        ask->page = (uint32_t)(r->passed / r->sizes.page_bytes);
        ask->data =
            (struct fly_bytes){r->snapshot.data + r->passed, page_size(r, r->snapshot.size)};
    } else {
        ask = replica_ask(r, &r->keep, REPLICA_FLOOR);
        memcpy(r->floor_next.digest, r->digest, sizeof r->digest);
        r->floor_next.first = r->floor.first;
        ask->floor = r->floor_next;
        ask->was = r->floor_there;
    }
}

/* A try whose answer was lost may have done it. */
static bool floor_there(const struct replica_ask *ask, const struct replica_answer *answer)
{
    return ask->kind == REPLICA_FLOOR && answer->floor.index == ask->floor.index &&
           memcmp(answer->floor.digest, ask->floor.digest, sizeof ask->floor.digest) == 0;
}

void keep_answer(struct replica *r, const struct replica_answer *answer)
{
    const struct replica_ask ask = r->keep.ask;

    if (!answer->done && !floor_there(&ask, answer)) {
        r->look_ms = INT64_MIN; /* another leads: the log's next request says so */
        return;
    }
    r->keep.ask.id = 0;
    if (r->leaves && ask.kind == REPLICA_FLOOR) {
        replica_end(r, FLY_CANCELLED, "the slice's log was moved out of the store");
    } else if (ask.kind == REPLICA_PAGE) {
        passed(r, ask.data);
    } else if (ask.kind == REPLICA_FLOOR) {
        r->floor = r->floor_there = ask.floor;
        r->snapshot = (struct fly_bytes){.size = 0};
        if (r->founding.data != NULL) {
            r->founding = r->snapshot;
            r->last = ask.floor.index;
            r->hooks.lead(r->user, r->lead.term);
        } else {
            r->hooks.kept(r->user);
        }
    } else {
        r->floor.first = ask.index;
        r->cleaned = ask.floor.index;
    }
}
