/*
 * work_plan - plans: jobs that put other jobs at their times.
 */
#include <string.h>

#include "node/slice/core/queue/work_parts.h"
#include "proto/base/check.h"
#include "proto/base/timeline.h"
#include "proto/model/local_cron.h"
#include "proto/model/vmid.h"

enum { LOOK_MS = 60000 }; /* the wall clock may have been set meanwhile */

/* The plan looks at the wall clock again then, or soon enough. */
static uint64_t until(const struct work_step *t, int64_t next_ms)
{
    const int64_t left_ms = next_ms - t->head->wall_ms;

    return left_ms < 1 ? 1 : left_ms < LOOK_MS ? (uint64_t)left_ms : LOOK_MS;
}

static void read_times(const struct work *w, const struct work_job *job,
                       char times[static WORK_NAME_SIZE])
{
    char plan[WORK_NAME_SIZE];
    const uint32_t size = work_read_who(w, job->result, job->result_size, plan);

    FLY_CHECK(job->result != 0 && size < WORK_NAME_SIZE);
    work_read(w, job->result, job->result_size, (uint8_t *)times);
    times[size] = '\0';
}

static int64_t next_time(const char *times, int64_t after_ms)
{
    struct local_cron cron;

    FLY_CHECK(local_cron_parse(times, &cron));
    return local_cron_next(&cron, after_ms);
}

/* New offsets of a time zone must not drop a run that is due. */
static bool keeps_next_time(const char *before, const char *after, bool is_due)
{
    const size_t size = local_cron_expression_size(before);

    return strcmp(before, after) == 0 || (is_due && size == local_cron_expression_size(after) &&
                                          strncmp(before, after, size) == 0);
}

enum work_code work_apply_plan(struct work_step *t, const struct work_command *c)
{
    struct work *w = t->w;
    const uint32_t same = work_key_find(w, c->key);
    struct work_job job = {.put_ms = next_time(c->times, t->head->wall_ms),
                           .changed_ms = t->head->wall_ms,
                           .place = WORK_PLANNED,
                           .priority = c->priority,
                           .attempts_max = c->attempts,
                           .data_away = c->away};

    if (same != UINT32_MAX && work_job_at(w, same)->place != WORK_PLANNED) {
        return WORK_KEY_REUSED;
    }
    if (w->core.totals.numbers >= VMID_NUMBER_MAX ||
        !work_make_room(w, 1, c->data.size + 3 * (size_t)WORK_NAME_SIZE)) {
        return WORK_FULL;
    }
    uint32_t queue = work_queue_find(w, c->queue);
    queue = queue == UINT32_MAX ? work_queue_make(w, c->queue) : queue;
    if (queue == UINT32_MAX) {
        return WORK_QUEUES_FULL;
    }
    if (same != UINT32_MAX) { /* its next time stays, if it is one of the new times */
        char times[WORK_NAME_SIZE];
        read_times(w, work_job_at(w, same), times);
        job.lease = work_job_at(w, same)->lease;
        const int64_t put_ms = work_job_at(w, same)->put_ms;
        if (keeps_next_time(times, c->times, put_ms <= t->head->wall_ms)) {
            job.put_ms = put_ms;
        }
    }
    const struct fly_bytes times = {(const uint8_t *)c->times, strlen(c->times)};
    memcpy(job.key, c->key, sizeof job.key);
    job.number = ++w->core.totals.numbers;
    job.queue = (uint16_t)queue;
    job.due_ms = t->now_ms + (int64_t)until(t, job.put_ms);
    job.data = work_store(w, c->who, c->data, &job.data_size);
    job.result = work_store(w, c->plan, times, &job.result_size);
    FLY_CHECK(job.data != 0 && job.result != 0);
    t->result->slot = work_job_add(w, &job);
    t->result->number = job.number;
    if (same != UINT32_MAX) {
        work_job_drop(w, same);
    }
    return WORK_OK;
}

/* Puts the plan's next job, unless the last one has not even begun. */
static void put_planned(const struct work_step *t, uint32_t slot)
{
    struct work *w = t->w;
    const struct work_job plan = *work_job_at(w, slot);
    const uint32_t last = work_find(w, plan.lease);
    struct work_command c = {.type = WORK_PUT,
                             .priority = plan.priority,
                             .attempts = plan.attempts_max,
                             .away = plan.data_away};
    uint8_t data[WORK_INLINE_MAX + WORK_NAME_SIZE];
    struct work_result put = {.slot = UINT32_MAX};
    struct work_step step = {.w = w, .head = t->head, .now_ms = t->now_ms, .result = &put};

    if (last != UINT32_MAX && work_job_at(w, last)->place <= WORK_LOW &&
        work_job_at(w, last)->attempts == 0) {
        return;
    }
    memcpy(c.queue, work_queue_at(w, plan.queue)->name, sizeof c.queue);
    c.data = (struct fly_bytes){data, work_read_who(w, plan.data, plan.data_size, c.who)};
    work_read(w, plan.data, plan.data_size, data);
    if (work_apply_put(&step, &c) == WORK_OK) {
        work_job_write(w, slot)->lease = put.number;
    }
}

void work_plan_look(const struct work_step *t, uint32_t slot)
{
    char times[WORK_NAME_SIZE];

    if (t->head->wall_ms >= work_job_at(t->w, slot)->put_ms) {
        put_planned(t, slot);
        read_times(t->w, work_job_at(t->w, slot), times);
        work_job_write(t->w, slot)->put_ms = next_time(times, t->head->wall_ms);
    }
    struct work_job *job = work_job_write(t->w, slot);
    job->due_ms = t->now_ms + (int64_t)until(t, job->put_ms);
}

static bool is_ahead(const struct work *w, const struct work_job *plan, int64_t wall_ms)
{
    char times[WORK_NAME_SIZE];

    if (!timeline_is_ahead(plan->put_ms, wall_ms)) {
        return false;
    }
    read_times(w, plan, times);
    return plan->put_ms > next_time(times, wall_ms + TIMELINE_AHEAD_MS);
}

bool work_plans_are_ahead(const struct work *w, int64_t wall_ms)
{
    for (uint32_t queue = 0; queue < work_queue_slots(w); queue++) {
        uint32_t at = work_queue_at(w, queue)->lists[WORK_PLANNED].head;
        for (; at != 0; at = work_job_at(w, at - 1)->next) {
            if (is_ahead(w, work_job_at(w, at - 1), wall_ms)) {
                return true;
            }
        }
    }
    return false;
}

void work_plans_restart(struct work *w, int64_t wall_ms)
{
    char times[WORK_NAME_SIZE];

    for (uint32_t slot = 0; slot < work_job_slots(w); slot++) {
        const struct work_job *job = work_job_at(w, slot);
        if (job->number != 0 && job->place == WORK_PLANNED && is_ahead(w, job, wall_ms)) {
            read_times(w, job, times);
            struct work_job *plan = work_job_write(w, slot);
            plan->put_ms = next_time(times, wall_ms);
            plan->due_ms = 1; /* it looks at the wall clock at once */
        }
    }
}
