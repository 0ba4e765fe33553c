/*
 * work_put - new jobs, and the room that results make for them.
 */
#include <string.h>

#include "node/slice/core/queue/work_parts.h"
#include "proto/base/check.h"
#include "proto/model/vmid.h"

/* The oldest result of the next queue that has one is forgotten. False: there is none. */
static bool evict(struct work *w)
{
    for (uint32_t i = 1; i <= w->core.queues_used; i++) {
        const uint32_t at = (w->core.evicted + i) % w->core.queues_used;
        const struct work_queue *q = work_queue_at(w, at);
        if (q->lists[WORK_WORKED].count > 0) {
            w->core.evicted = at;
            work_job_drop(w, q->lists[WORK_WORKED].head - 1);
            return true;
        }
    }
    return false;
}

bool work_make_room(struct work *w, uint32_t jobs, size_t bytes)
{
    const struct work_totals *sum = &w->core.totals;

    for (;;) {
        const bool fits = sum->jobs + jobs <= sum->jobs_max &&
                          sum->blocks + work_blocks_for(bytes + WORK_NAME_SIZE) <=
                              sum->jobs_max * WORK_BLOCKS_PER_JOB;
        if (fits || !evict(w)) {
            return fits;
        }
    }
}

enum work_code work_apply_put(struct work_step *t, const struct work_command *c)
{
    static const uint8_t none[WORK_KEY_SIZE];
    struct work *w = t->w;
    const bool keyed = memcmp(c->key, none, sizeof none) != 0;
    const uint32_t same = keyed ? work_key_find(w, c->key) : UINT32_MAX;
    uint32_t queue = work_queue_find(w, c->queue);

    if (same != UINT32_MAX) {
        t->result->slot = same;
        t->result->number = work_job_at(w, same)->number;
        return memcmp(work_job_at(w, same)->key, c->key, sizeof c->key) == 0 ? WORK_REPLAYED
                                                                             : WORK_KEY_REUSED;
    }
    if (queue != UINT32_MAX) {
        const struct work_queue *q = work_queue_at(w, queue);
        const uint32_t open =
            work_ready(q) + q->lists[WORK_DELAYED].count + q->lists[WORK_WORKING].count;
        if (q->set.jobs_max != 0 && open >= q->set.jobs_max) {
            return WORK_QUEUE_FULL;
        }
    }
    if (w->core.totals.numbers >= VMID_NUMBER_MAX ||
        !work_make_room(w, 1, c->data.size + WORK_NAME_SIZE)) {
        return WORK_FULL;
    }
    queue = work_queue_find(w, c->queue); /* making room may have ended it */
    queue = queue == UINT32_MAX ? work_queue_make(w, c->queue) : queue;
    if (queue == UINT32_MAX) {
        return WORK_QUEUES_FULL;
    }
    struct work_queue *q = work_queue_write(w, queue);
    const struct work_settings set = work_settings_of(q);
    struct work_job job = {.number = ++w->core.totals.numbers,
                           .due_ms = c->ms == 0 ? 0 : t->now_ms + (int64_t)c->ms,
                           .put_ms = t->head->wall_ms,
                           .changed_ms = t->head->wall_ms,
                           .queue = (uint16_t)queue,
                           .place = c->ms == 0 ? c->priority : WORK_DELAYED,
                           .priority = c->priority,
                           .attempts_max = c->attempts != 0 ? c->attempts : (uint8_t)set.attempts,
                           .data_away = c->away};
    memcpy(job.key, c->key, sizeof job.key);
    q->put++;
    job.data = work_store(w, c->who, c->data, &job.data_size);
    FLY_CHECK(job.data != 0);
    t->result->slot = work_job_add(w, &job);
    t->result->number = job.number;
    return WORK_OK;
}
