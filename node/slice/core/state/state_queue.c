/*
 * state_queue - keys in their last life: which is forgotten next, and of which little is kept.
 */
#include <string.h>

#include "node/slice/core/state/record.h"
#include "node/slice/core/state/state_parts.h"
#include "proto/base/check.h"
#include "proto/model/vmid.h"

unsigned state_queue_of(const struct slice_record *r)
{
    if (!key_minted(&r->key)) {
        return QUEUE_HASHED;
    }
    return r->kind == RECORD_DONE ? QUEUE_AWAY : QUEUE_MINTED;
}

void state_queue_append(struct slice_state *s, unsigned queue, uint32_t slot)
{
    struct expiry_queue *q = &s->core.queues[queue];

    ((struct packed_record *)chunks_write(&s->records, slot))->next = SLICE_NONE;
    if (q->tail == SLICE_NONE) {
        q->head = slot;
    } else {
        ((struct packed_record *)chunks_write(&s->records, q->tail))->next = slot;
    }
    q->tail = slot;
    q->count++;
}

uint32_t state_queue_pop(struct slice_state *s, unsigned queue)
{
    struct expiry_queue *q = &s->core.queues[queue];
    uint32_t slot = q->head;

    FLY_CHECK(slot != SLICE_NONE);
    q->head = ((const struct packed_record *)chunks_at(&s->records, slot))->next;
    if (q->head == SLICE_NONE) {
        q->tail = SLICE_NONE;
    }
    q->count--;
    return slot;
}

uint32_t state_queue_next(const struct slice_view *view, uint32_t slot)
{
    const struct packed_record *p = chunks_picture_at(&view->state->records, slot);
    return p->next;
}

void state_shorten(struct slice_state *s)
{
    const struct expiry_queue *q = &s->core.queues[QUEUE_MINTED];
    const uint32_t whole_max = s->core.totals.whole_max;

    if (s->core.totals.memory_max == 0) {
        return;
    }
    for (uint32_t slot = q->head, left = q->count; left > whole_max; left--) {
        const struct packed_record *p = chunks_at(&s->records, slot);
        slice_record_prefetch(s, &p->key);
        slot = p->next;
    }
    while (q->count > whole_max) {
        uint32_t slot = state_queue_pop(s, QUEUE_MINTED);
        const struct packed_record *p = chunks_at(&s->records, slot);
        struct finished f = {.expires_s = (uint32_t)(((int64_t)p->expires_ms + 999) / 1000),
                             .subject = p->subject};
        finished_set_number(&f, p->kind == RECORD_VM ? vmid_number(p->vm) : 0);
        memcpy(f.key, p->key.bytes + 1, sizeof f.key);
        memcpy(f.digest, p->digest.bytes, sizeof f.digest);
        shared_take_again(&s->strings, f.subject);
        state_record_drop(s, slot);
        finished_join(s, &f);
    }
}
