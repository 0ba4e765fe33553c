/*
 * desk_wait - who waits at a desk: workers for the next job of a queue, users for the end of one.
 */
#include <string.h>

#include "node/slice/core/queue/desk_parts.h"
#include "proto/base/check.h"
#include "proto/base/fnv.h"

/* --- who waits --- */

static uint32_t group_of(const char *queue)
{
    const uint32_t hash = fly_fnv32_text(FLY_FNV32_BASIS, queue);

    return (hash ^ hash >> 16) % DESK_GROUPS;
}

/* By the queue, or by the job's number. */
static struct desk_group *group(struct desk *d, const struct desk_waiter *w)
{
    return &d->groups[w->number != 0 ? w->number % DESK_GROUPS : group_of(w->queue)];
}

void desk_waiter_drop(struct desk *d, uint32_t at)
{
    struct desk_waiter *w = &d->waiters[at];
    struct desk_group *g = group(d, w);

    *(w->prev != 0 ? &d->waiters[w->prev - 1].next : &g->head) = w->next;
    *(w->next != 0 ? &d->waiters[w->next - 1].prev : &g->tail) = w->prev;
    *w = (struct desk_waiter){.next = d->waiter_free};
    d->waiter_free = at + 1;
}

bool desk_waiter_add(struct desk *d, const struct desk_waiter *waiter)
{
    uint32_t at = d->waiters_used;

    if (d->waiter_free != 0) {
        at = d->waiter_free - 1;
        d->waiter_free = d->waiters[at].next;
    } else if (at == DESK_WAITERS_MAX) {
        return false;
    } else {
        d->waiters_used++;
    }
    struct desk_waiter *w = &d->waiters[at];
    *w = *waiter;
    struct desk_group *g = group(d, w);
    w->next = 0;
    w->prev = g->tail;
    *(w->prev != 0 ? &d->waiters[w->prev - 1].next : &g->head) = at + 1;
    g->tail = at + 1;
    if (w->until_ms < d->waiters_due_ms) {
        d->waiters_due_ms = w->until_ms;
    }
    return true;
}

/* Gives what is ready in a queue to those who wait for it, the first who came first. */
void desk_feed(struct desk *d, uint32_t queue)
{
    const struct work_queue *q = work_queue_at(d->work, queue);
    const uint32_t ready = work_ready(q);

    if (ready <= d->leasing[queue]) {
        return;
    }
    for (uint32_t at = d->groups[group_of(q->name)].head; at != 0 && ready > d->leasing[queue];
         at = d->waiters[at - 1].next) {
        struct desk_waiter *w = &d->waiters[at - 1];
        if (w->asked || w->number != 0 || strcmp(w->queue, q->name) != 0) {
            continue;
        }
        struct work_command c = {
            .type = WORK_LEASE, .lease = fly_rng_next(&d->rng) | 1, .ms = w->lease_ms};
        if (c.ms == 0) {
            c.ms = UINT64_C(1000) * work_settings_of(q).lease_s;
        }
        memcpy(c.queue, q->name, sizeof c.queue);
        memcpy(c.who, w->worker, sizeof c.who);
        struct desk_flight *f = desk_propose(d, &c, w->cookie);
        if (f == NULL) {
            return;
        }
        f->waiter = at;
        f->queue = queue;
        w->asked = true;
        d->leasing[queue]++;
    }
}

/* Those who wait for the end of a job. */
void desk_tell_end(struct desk *d, uint32_t slot, uint64_t number)
{
    const struct work_result r = {.code = WORK_OK, .slot = slot, .number = number};
    uint32_t next = 0;

    for (uint32_t at = d->groups[number % DESK_GROUPS].head; at != 0; at = next) {
        next = d->waiters[at - 1].next;
        if (d->waiters[at - 1].number == number) {
            desk_answer_put(d, d->waiters[at - 1].cookie, &r, 0);
            desk_waiter_drop(d, at - 1);
        }
    }
}

void desk_expire(struct desk *d, int64_t boot_ms)
{
    if (boot_ms < d->waiters_due_ms) {
        return;
    }
    d->waiters_due_ms = INT64_MAX;
    for (uint32_t at = 0; at < d->waiters_used; at++) {
        const struct desk_waiter w = d->waiters[at];
        if (w.cookie == 0 || w.asked) {
            continue; /* a lease on its way is not left lying */
        }
        if (w.until_ms > boot_ms) {
            d->waiters_due_ms = w.until_ms < d->waiters_due_ms ? w.until_ms : d->waiters_due_ms;
            continue;
        }
        desk_waiter_drop(d, at);
        if (w.number != 0) {
            const struct work_result r = {
                .code = WORK_OK, .slot = work_find(d->work, w.number), .number = w.number};
            desk_answer_put(d, w.cookie, &r, 0);
        } else {
            desk_refuse(d, w.cookie, WORK_EMPTY);
        }
    }
}
