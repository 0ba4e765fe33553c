#include "node/slice/core/queue/desk.h"

#include <string.h>

#include "node/slice/core/queue/desk_parts.h"
#include "proto/base/check.h"

enum {
    AGAIN_MS = 10000, /* a job whose time has come is told of again, if the log took nothing */
    OWN_FLIGHTS = DESK_FLIGHTS_MAX / 2,
};

static size_t aligned(size_t size)
{
    return (size + 15) & ~(size_t)15;
}

size_t desk_size(uint32_t jobs_max)
{
    return jobs_max == 0 ? 0
                         : aligned(ending_size(jobs_max)) + aligned(DESK_BYTES_MAX) +
                               aligned(DESK_FLIGHTS_MAX * sizeof(struct desk_flight)) +
                               aligned(DESK_WAITERS_MAX * sizeof(struct desk_waiter)) +
                               aligned(DESK_ANSWERS_MAX * sizeof(struct desk_answer));
}

static void *carve(uint8_t **at, size_t size)
{
    uint8_t *memory = *at;

    *at += aligned(size);
    return memory;
}

void desk_init(struct desk *d, void *memory, const struct work *work, uint32_t jobs_max,
               uint64_t seed)
{
    uint8_t *at = memory;

    *d = (struct desk){.work = work,
                       .jobs_max = jobs_max,
                       .turn = 1,
                       .ending_due_ms = INT64_MAX,
                       .waiters_due_ms = INT64_MAX};
    fly_rng_seed(&d->rng, seed);
    if (jobs_max > 0) {
        ending_init(&d->ending, carve(&at, ending_size(jobs_max)), jobs_max);
        d->bytes = carve(&at, DESK_BYTES_MAX);
        d->flights = carve(&at, DESK_FLIGHTS_MAX * sizeof *d->flights);
        d->waiters = carve(&at, DESK_WAITERS_MAX * sizeof *d->waiters);
        d->answers = carve(&at, DESK_ANSWERS_MAX * sizeof *d->answers);
    }
}

/* --- calls --- */

static void bound(struct desk *d)
{
    const struct work_command c = {.type = WORK_BOUND, .number = d->jobs_max};

    if (work_totals(d->work)->jobs_max < d->jobs_max) {
        (void)desk_propose(d, &c, 0);
    }
}

static bool ended(const struct work_job *job)
{
    return job->number == 0 || job->place == WORK_WORKED || job->place == WORK_FAILED;
}

void desk_call(struct desk *d, const struct desk_call *call, int64_t boot_ms)
{
    const struct work_command *c = &call->command;
    struct desk_waiter w = {.cookie = call->cookie, .until_ms = boot_ms + call->wait_ms};

    FLY_CHECK(d->leading && d->jobs_max > 0);
    if (call->waits_end) {
        const uint32_t slot = work_find(d->work, c->number);
        const struct work_result r = {.code = slot == UINT32_MAX ? WORK_NOT_FOUND : WORK_OK,
                                      .slot = slot,
                                      .number = c->number};
        w.number = c->number;
        if (call->wait_ms <= 0 || slot == UINT32_MAX || ended(work_job_at(d->work, slot)) ||
            !desk_waiter_add(d, &w)) {
            desk_answer_put(d, call->cookie, &r, 0);
        }
    } else if (c->type == WORK_LEASE) {
        memcpy(w.queue, c->queue, sizeof w.queue);
        memcpy(w.worker, c->who, sizeof w.worker);
        w.lease_ms = c->ms;
        const uint32_t queue = work_queue_find(d->work, c->queue);
        if (!desk_waiter_add(d, &w)) {
            desk_refuse(d, call->cookie, WORK_REFUSED);
        } else if (queue != UINT32_MAX) {
            desk_feed(d, queue);
        }
    } else {
        if (c->type == WORK_PUT || c->type == WORK_PLAN || c->type == WORK_SET) {
            bound(d);
        }
        if (desk_propose(d, c, call->cookie) == NULL) {
            desk_refuse(d, call->cookie, WORK_REFUSED);
        }
    }
}

/* --- time --- */

static void follow(struct desk *d, uint32_t slot)
{
    const struct work_job *job = work_job_at(d->work, slot);

    ending_drop(&d->ending, slot);
    if (job->due_ms != 0) {
        ending_put(&d->ending, slot, job->due_ms);
        const int64_t due_ms = job->due_ms + ENDING_STEP_MS - d->ahead_ms;
        d->ending_due_ms = due_ms < d->ending_due_ms ? due_ms : d->ending_due_ms;
    }
}

void desk_lead(struct desk *d, int64_t boot_ms, int64_t slice_ms)
{
    d->ahead_ms = slice_ms - boot_ms;
    d->leading = true;
    if (d->jobs_max == 0) {
        return;
    }
    ending_start(&d->ending, slice_ms);
    desk_follow_all(d);
}

void desk_follow_all(struct desk *d)
{
    for (uint32_t slot = 0; slot < work_job_slots(d->work); slot++) {
        follow(d, slot);
    }
}

/* Jobs of the present step. False: no more can be under way now. */
static bool end_step(struct desk *d, int64_t slice_ms)
{
    uint32_t next = UINT32_MAX;

    for (uint32_t slot = ending_first(&d->ending); slot != UINT32_MAX; slot = next) {
        next = ending_next(&d->ending, slot);
        const struct work_job *job = work_job_at(d->work, slot);
        if (job->due_ms > slice_ms) {
            continue; /* in a later round */
        }
        if (job->due_ms == 0) { /* it was forgotten for another one */
            ending_drop(&d->ending, slot);
            continue;
        }
        const struct work_command due = {.type = WORK_DUE, .number = job->number};
        if (d->end - d->first >= OWN_FLIGHTS || desk_propose(d, &due, 0) == NULL) {
            return false;
        }
        ending_drop(&d->ending, slot);
        ending_put(&d->ending, slot, slice_ms + AGAIN_MS);
    }
    return true;
}

static void end_places(struct desk *d, int64_t boot_ms, int64_t slice_ms)
{
    if (boot_ms < d->ending_due_ms) {
        return;
    }
    while (end_step(d, slice_ms)) {
        if (!ending_pass(&d->ending, slice_ms)) {
            const int64_t due_ms = ending_due_ms(&d->ending);
            d->ending_due_ms = due_ms == INT64_MAX ? INT64_MAX : boot_ms + (due_ms - slice_ms);
            return;
        }
    }
    d->ending_due_ms = boot_ms + 1;
}

void desk_tick(struct desk *d, int64_t boot_ms, int64_t slice_ms)
{
    if (d->leading && d->jobs_max > 0) {
        /* Slice time jumps when a new leader applies older entries, and the next job's time nears.
         */
        if (d->ending_due_ms != INT64_MAX) {
            d->ending_due_ms -= slice_ms - boot_ms - d->ahead_ms;
        }
        d->ahead_ms = slice_ms - boot_ms;
        desk_expire(d, boot_ms);
        end_places(d, boot_ms, slice_ms);
    }
}

int64_t desk_deadline(const struct desk *d)
{
    return d->waiters_due_ms < d->ending_due_ms ? d->waiters_due_ms : d->ending_due_ms;
}

/* --- the log's side --- */

/* A LEASE came back. Nothing was there: its worker waits on. */
static void land_lease(struct desk *d, const struct desk_flight *f, const struct work_result *r)
{
    d->leasing[f->queue]--;
    if (f->waiter == 0) { /* it was forgotten */
        return;
    }
    struct desk_waiter *w = &d->waiters[f->waiter - 1];
    if (r->code == WORK_OK) {
        desk_answer_put(d, f->cookie, r, f->lease);
        desk_waiter_drop(d, f->waiter - 1);
        return;
    }
    w->asked = false;
    d->waiters_due_ms = w->until_ms < d->waiters_due_ms ? w->until_ms : d->waiters_due_ms;
}

static void land(struct desk *d, const struct work_result *r)
{
    const struct desk_flight f = *desk_flight_at(d, d->first++);

    if (f.type == WORK_LEASE) {
        land_lease(d, &f, r);
    } else {
        desk_answer_put(d, f.cookie, r, 0);
    }
}

void desk_applied(struct desk *d, const struct batch_head *head, bool ours)
{
    const struct work_effects *e = work_effects(d->work);

    for (uint32_t i = 0; i < e->count && d->leading; i++) {
        const struct work_result *r = &e->results[i];
        if (ours) {
            FLY_CHECK(d->first != d->sent && desk_flight_at(d, d->first)->batch == head->batch &&
                      desk_flight_at(d, d->first)->type == e->types[i]);
            land(d, r);
        }
        if (r->slot != UINT32_MAX) {
            follow(d, r->slot);
            const struct work_job *job = work_job_at(d->work, r->slot);
            if (ended(job)) {
                desk_tell_end(d, r->slot, r->number);
            }
        }
    }
    for (uint32_t i = 0; i < e->count && d->leading; i++) {
        const struct work_job *job = work_job_at(d->work, e->results[i].slot);
        if (job->number != 0 && (job->place <= WORK_LOW || job->place == WORK_PLANNED)) {
            desk_feed(d, job->queue);
        }
    }
}

void desk_refused(struct desk *d, uint64_t batch)
{
    const struct work_result refused = {.code = WORK_REFUSED, .slot = UINT32_MAX};
    uint32_t from = d->sent;

    while (from != d->first && desk_flight_at(d, from - 1)->batch == batch) {
        from--;
    }
    for (uint32_t at = from; at != d->sent; at++) {
        const struct desk_flight *f = desk_flight_at(d, at);
        if (f->type == WORK_LEASE) {
            land_lease(d, f, &refused);
        } else {
            desk_answer_put(d, f->cookie, &refused, 0);
        }
    }
    for (uint32_t at = d->sent; at != d->end; at++) {
        *desk_flight_at(d, from + (at - d->sent)) = *desk_flight_at(d, at);
    }
    d->end -= d->sent - from;
    d->sent = from;
}

void desk_forget(struct desk *d)
{
    d->turn++;
    for (uint32_t at = d->first; at != d->end; at++) {
        struct desk_flight *f = desk_flight_at(d, at);
        f->cookie = 0;
        f->waiter = 0;
        if (f->batch == 0 && f->type == WORK_LEASE) {
            d->leasing[f->queue]--;
        }
    }
    d->end = d->sent;
    d->bytes_from = 0;
    d->bytes_to = 0;
    if (d->waiters_used > 0) {
        memset(d->waiters, 0, d->waiters_used * sizeof *d->waiters);
    }
    memset(d->groups, 0, sizeof d->groups);
    d->waiters_used = 0;
    d->waiter_free = 0;
    d->waiters_due_ms = INT64_MAX;
    d->answer_first = 0;
    d->answer_end = 0;
}
