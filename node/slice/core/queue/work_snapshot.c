/*
 * work_snapshot - a slice's queues as bytes behind its VMs (docs/internals/FORMATS.md), and back.
 *
 * Each queue with its lists in their order, so that a replica that begins here hands out the same
 * jobs as one that read the whole log.
 */
#include <string.h>

#include "node/slice/core/base/slice_time.h"
#include "node/slice/core/queue/work_parts.h"
#include "proto/model/local_cron.h"

enum { HEAD_BYTES = 32, QUEUE_BYTES = 192, JOB_BYTES = 80, AWAY_DATA = 1, AWAY_RESULT = 2 };

bool work_viewed(const struct work *w)
{
    return w->viewed.totals.jobs_max != 0;
}

size_t work_snapshot_size_max(const struct work *w)
{
    const struct work_core *core = &w->viewed;

    return !work_viewed(w) ? 0
                           : HEAD_BYTES + (size_t)core->totals.queues * QUEUE_BYTES +
                                 (size_t)core->totals.jobs * JOB_BYTES +
                                 (size_t)core->totals.blocks * WORK_BLOCK_BYTES;
}

static void put_job(const struct work *w, const struct work_job *job, struct fly_writer *out)
{
    fly_put_u64(out, job->number);
    fly_put_u64(out, job->lease);
    fly_put_bytes(out, job->key, sizeof job->key);
    fly_put_u64(out, (uint64_t)job->due_ms);
    fly_put_u64(out, (uint64_t)job->put_ms);
    fly_put_u64(out, (uint64_t)job->changed_ms);
    fly_put_u8(out, job->priority);
    fly_put_u8(out, job->attempts);
    fly_put_u8(out, job->attempts_max);
    fly_put_u8(out,
               (uint8_t)((job->data_away ? AWAY_DATA : 0) | (job->result_away ? AWAY_RESULT : 0)));
    fly_put_u32(out, job->data_size);
    work_read_viewed(w, job->data, job->data_size, out);
    fly_put_u32(out, job->result_size);
    work_read_viewed(w, job->result, job->result_size, out);
}

static void put_queue(const struct work *w, uint32_t slot, const struct work_queue *q,
                      struct fly_writer *out)
{
    fly_put_u16(out, (uint16_t)slot);
    fly_put_string8(out, q->name);
    fly_put_u32(out, q->set.attempts);
    fly_put_u32(out, q->set.lease_s);
    fly_put_u32(out, q->set.results_s);
    fly_put_u32(out, q->set.failed_s);
    fly_put_u32(out, q->set.jobs_max);
    fly_put_u64(out, q->put);
    fly_put_u64(out, q->worked);
    fly_put_u64(out, q->failed);
    fly_put_u64(out, q->again);
    for (unsigned place = 0; place < WORK_PLACES; place++) {
        fly_put_u32(out, q->lists[place].count);
        for (uint32_t at = q->lists[place].head; at != 0;) {
            const struct work_job *job = chunks_picture_at(&w->jobs, at - 1);
            put_job(w, job, out);
            at = job->next;
        }
    }
}

void work_snapshot_put(const struct work *w, struct fly_writer *out)
{
    const struct work_core *core = &w->viewed;

    fly_put_u32(out, core->totals.jobs_max);
    fly_put_u64(out, core->totals.numbers);
    fly_put_u32(out, core->queues_used);
    fly_put_u32(out, core->evicted);
    fly_put_u32(out, core->totals.queues);
    for (uint32_t slot = 0; slot < core->queues_used; slot++) {
        const struct work_queue *q = chunks_picture_at(&w->queues, slot);
        if (q != NULL && q->name[0] != '\0') {
            put_queue(w, slot, q, out);
        }
    }
}

static enum fly_status damaged(struct fly_error *error, const char *what)
{
    return fly_error_set(error, FLY_DATA_LOSS, "snapshot is damaged: %s", what);
}

/* What work_store made; 0: it is none, or has no room. */
static uint32_t get_bytes(struct work *w, struct fly_reader *r, uint32_t *size)
{
    const uint32_t total = fly_get_u32(r);
    const uint8_t *at = total == 0 ? NULL : fly_get_bytes(r, total);
    char who[WORK_NAME_SIZE] = "";

    *size = 0;
    if (at == NULL) {
        return 0;
    }
    if (at[0] >= WORK_NAME_SIZE || (uint32_t)at[0] + 1 > total ||
        memchr(at + 1, '\0', at[0]) != NULL) {
        r->failed = true;
        return 0;
    }
    memcpy(who, at + 1, at[0]);
    const uint32_t blocks =
        work_store(w, who, (struct fly_bytes){at + 1 + at[0], total - 1 - at[0]}, size);
    r->failed = r->failed || blocks == 0;
    return blocks;
}

/* A plan has a name, times and data that an entry can have. */
static bool is_plan(const struct work *w, const struct work_job *job)
{
    char times[WORK_NAME_SIZE] = "";
    char plan[WORK_NAME_SIZE];
    struct local_cron cron;
    const uint32_t size = work_read_who(w, job->result, job->result_size, plan);

    if (job->due_ms == 0 || job->data_size > WORK_INLINE_MAX + WORK_NAME_SIZE ||
        size >= sizeof times) {
        return false;
    }
    work_read(w, job->result, job->result_size, (uint8_t *)times);
    return local_cron_parse(times, &cron);
}

static bool get_job(struct work *w, struct fly_reader *r, uint32_t queue, unsigned place)
{
    struct work_job job = {.queue = (uint16_t)queue, .place = (uint8_t)place};

    job.number = fly_get_u64(r);
    job.lease = fly_get_u64(r);
    fly_get_copy(r, job.key, sizeof job.key);
    job.due_ms = (int64_t)fly_get_u64(r);
    job.put_ms = (int64_t)fly_get_u64(r);
    job.changed_ms = (int64_t)fly_get_u64(r);
    job.priority = fly_get_u8(r);
    job.attempts = fly_get_u8(r);
    job.attempts_max = fly_get_u8(r);
    const uint8_t flags = fly_get_u8(r);
    job.data_away = (flags & AWAY_DATA) != 0;
    job.result_away = (flags & AWAY_RESULT) != 0;
    if (r->failed || job.number == 0 || job.number > w->core.totals.numbers ||
        work_find(w, job.number) != UINT32_MAX || job.priority > WORK_LOW ||
        (place <= WORK_LOW && job.priority != place) || flags > (AWAY_DATA | AWAY_RESULT) ||
        job.due_ms < 0 || job.due_ms > SLICE_TIME_END + SLICE_TIME_MAX ||
        (place == WORK_WORKING && job.lease == 0) ||
        w->core.totals.jobs == w->core.totals.jobs_max) {
        return false;
    }
    job.data = get_bytes(w, r, &job.data_size);
    job.result = get_bytes(w, r, &job.result_size);
    if (r->failed || job.data == 0 || (place == WORK_PLANNED && !is_plan(w, &job))) {
        return false;
    }
    (void)work_job_add(w, &job);
    return true;
}

static enum fly_status get_queue(struct work *w, struct fly_reader *r, struct fly_error *error)
{
    struct work_queue q = {.put = 0};
    char nearest[WORK_NAME_SIZE];
    const uint32_t slot = fly_get_u16(r);

    fly_get_string8(r, q.name, sizeof q.name);
    q.set.attempts = fly_get_u32(r);
    q.set.lease_s = fly_get_u32(r);
    q.set.results_s = fly_get_u32(r);
    q.set.failed_s = fly_get_u32(r);
    q.set.jobs_max = fly_get_u32(r);
    q.put = fly_get_u64(r);
    q.worked = fly_get_u64(r);
    q.failed = fly_get_u64(r);
    q.again = fly_get_u64(r);
    if (r->failed || slot >= w->core.queues_used || q.set.attempts > WORK_ATTEMPTS_MAX ||
        !work_name_ok(q.name, nearest) || work_queue_at(w, slot)->name[0] != '\0' ||
        work_queue_find(w, q.name) != UINT32_MAX) {
        return damaged(error, "queue");
    }
    *work_queue_write(w, slot) = q;
    w->core.totals.queues++;
    for (unsigned place = 0; place < WORK_PLACES; place++) {
        const uint32_t count = fly_get_u32(r);
        for (uint32_t i = 0; i < count; i++) {
            if (!get_job(w, r, slot, place)) {
                return damaged(error, "job");
            }
        }
    }
    return r->failed ? damaged(error, "queue is truncated") : FLY_OK;
}

enum fly_status work_snapshot_get(struct work *w, struct fly_reader *r, struct fly_error *error)
{
    const uint32_t jobs_max = fly_get_u32(r);
    const uint64_t numbers = fly_get_u64(r);
    const uint32_t queues_used = fly_get_u32(r);
    const uint32_t evicted = fly_get_u32(r);
    const uint32_t queues = fly_get_u32(r);

    if (r->failed || jobs_max < WORK_JOBS_MIN || jobs_max > WORK_JOBS_MAX ||
        queues_used > WORK_QUEUES_MAX || queues > queues_used) {
        return damaged(error, "queue header");
    }
    if (jobs_max > w->jobs_room) {
        return fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                             "the slice allows %u jobs, but this node has memory for %u", jobs_max,
                             w->jobs_room);
    }
    w->core.totals.jobs_max = jobs_max;
    w->core.totals.numbers = numbers;
    w->core.queues_used = queues_used;
    w->core.evicted = evicted;
    for (uint32_t i = 0; i < queues; i++) {
        enum fly_status status = get_queue(w, r, error);
        if (status != FLY_OK) {
            return status;
        }
    }
    return FLY_OK;
}
