/*
 * work_apply - what each command does to a slice's queues. A command is a request: it may come
 * late, and then changes nothing.
 */
#include <string.h>

#include "node/slice/core/queue/work_entry.h"
#include "node/slice/core/queue/work_parts.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/model/vmid.h"

/* The job changed, and its place ends in so long; 0: never. */
static struct work_job *touch(const struct work_step *t, uint32_t slot, uint64_t ms)
{
    struct work_job *job = work_job_write(t->w, slot);

    job->due_ms = ms == 0 ? 0 : t->now_ms + (int64_t)ms;
    job->changed_ms = t->head->wall_ms;
    return job;
}

uint64_t work_number_after(uint64_t number, uint64_t lost_at)
{
    const uint64_t most = (VMID_NUMBER_MAX + 1) / 2;
    const uint64_t far = lost_at > most >> 8 /* a VM for so many jobs, and each loss goes on */
                             ? most + lost_at - (most >> 8)
                             : lost_at << 8;

    if (lost_at == 0) {
        return number;
    }
    return far > number + SLICE_LOSS_MARGIN ? far : number + SLICE_LOSS_MARGIN;
}

/* Another text behind the worker's name: a result, or an error. If even that has no room, none. */
static void set_result(struct work *w, uint32_t slot, const char *who, struct fly_bytes data,
                       bool away)
{
    struct work_job *job = work_job_write(w, slot);
    uint32_t size = 0;

    work_release(w, job->result);
    job->result = work_store(w, who, data, &size);
    job->result_size = size;
    job->result_away = away && job->result != 0;
}

static void say(struct work *w, uint32_t slot, const char *text)
{
    char who[WORK_NAME_SIZE];
    const struct work_job *job = work_job_at(w, slot);

    (void)work_read_who(w, job->result, job->result_size, who);
    set_result(w, slot, who, (struct fly_bytes){(const uint8_t *)text, strlen(text)}, false);
}

/* --- what becomes of a job --- */

static void wait_again(const struct work_step *t, uint32_t slot, bool first)
{
    work_move(t->w, slot, work_job_at(t->w, slot)->priority, first);
    (void)touch(t, slot, 0);
}

static void fail(const struct work_step *t, uint32_t slot)
{
    const uint16_t queue = work_job_at(t->w, slot)->queue;
    const struct work_settings set = work_settings_of(work_queue_at(t->w, queue));

    work_move(t->w, slot, WORK_FAILED, false);
    (void)touch(t, slot, UINT64_C(1000) * set.failed_s);
    work_queue_write(t->w, queue)->failed++;
}

static bool has_attempts(const struct work_step *t, uint32_t slot)
{
    const struct work_job *job = work_job_at(t->w, slot);

    if (job->attempts >= job->attempts_max) {
        return false;
    }
    work_queue_write(t->w, job->queue)->again++;
    return true;
}

/* --- workers --- */

static enum work_code apply_lease(struct work_step *t, const struct work_command *c)
{
    struct work *w = t->w;
    const uint32_t queue = work_queue_find(w, c->queue);

    if (queue == UINT32_MAX || work_ready(work_queue_at(w, queue)) == 0) {
        return WORK_EMPTY;
    }
    const struct work_list *list = work_queue_at(w, queue)->lists;
    while (list->count == 0) {
        list++;
    }
    const uint32_t slot = list->head - 1;
    work_move(w, slot, WORK_WORKING, false);
    struct work_job *job = touch(t, slot, c->ms);
    job->lease = c->lease;
    job->attempts++;
    (void)work_make_room(w, 0, 0);
    set_result(w, slot, c->who, (struct fly_bytes){.size = 0}, false);
    t->result->slot = slot;
    t->result->number = work_job_at(w, slot)->number;
    return WORK_OK;
}

/* The answer under the job's last lease came already: its worker did not hear so. */
static bool answered(const struct work_job *job, const struct work_command *c)
{
    if (c->lease == 0 || job->lease != c->lease || job->place == WORK_WORKING) {
        return false;
    }
    return c->type == WORK_DONE    ? job->place == WORK_WORKED
           : c->type == WORK_NEVER ? job->place == WORK_FAILED
                                   : c->type == WORK_LATER && job->place != WORK_WORKED;
}

/* Under the lease that it has now. */
static enum work_code apply_leased(struct work_step *t, const struct work_command *c, uint32_t slot)
{
    struct work *w = t->w;
    const struct work_job *job = work_job_at(w, slot);
    char who[WORK_NAME_SIZE];

    if (job->place != WORK_WORKING || job->lease != c->lease) {
        return job->place != WORK_PLANNED && answered(job, c) ? WORK_REPLAYED : WORK_NOT_LEASED;
    }
    if (c->type == WORK_EXTEND) {
        (void)touch(t, slot, c->ms);
        return WORK_OK;
    }
    if (c->type == WORK_GIVE_BACK) {
        work_job_write(w, slot)->attempts--;
        work_job_write(w, slot)->lease = 0;
        wait_again(t, slot, true);
        return WORK_OK;
    }
    (void)work_read_who(w, job->result, job->result_size, who);
    const uint16_t queue = job->queue;
    (void)work_make_room(w, 0, c->data.size);
    set_result(w, slot, who, c->data, c->away);
    if (c->type == WORK_DONE) {
        const struct work_settings set = work_settings_of(work_queue_at(w, queue));
        work_move(w, slot, WORK_WORKED, false);
        (void)touch(t, slot, UINT64_C(1000) * set.results_s);
        work_queue_write(w, queue)->worked++;
    } else if (c->type == WORK_LATER && has_attempts(t, slot)) {
        work_move(w, slot, WORK_DELAYED, false);
        (void)touch(t, slot, c->ms > 0 ? c->ms : 1);
    } else {
        fail(t, slot);
    }
    return WORK_OK;
}

static enum work_code apply_due(struct work_step *t, uint32_t slot)
{
    const struct work_job *job = work_job_at(t->w, slot);

    if (job->due_ms == 0 || job->due_ms > t->now_ms) {
        return WORK_NOT_LEASED; /* it was extended, or is elsewhere */
    }
    if (job->place == WORK_DELAYED) {
        wait_again(t, slot, false);
    } else if (job->place == WORK_PLANNED) {
        work_plan_look(t, slot);
    } else if (job->place == WORK_WORKING) {
        say(t->w, slot, "its lease ended without an answer of its worker");
        work_job_write(t->w, slot)->lease = 0;
        if (has_attempts(t, slot)) {
            wait_again(t, slot, true);
        } else {
            fail(t, slot);
        }
    } else {
        work_job_drop(t->w, slot);
        t->result->slot = UINT32_MAX;
    }
    return WORK_OK;
}

void work_shorten_delays(struct work *w, uint64_t last_job, int64_t ms)
{
    for (uint32_t slot = 0; slot < work_job_slots(w); slot++) {
        const struct work_job job = *work_job_at(w, slot);
        if (job.number != 0 && job.number <= last_job && job.place == WORK_DELAYED &&
            job.attempts == 0) {
            work_job_write(w, slot)->due_ms = job.due_ms > ms ? job.due_ms - ms : 1;
        }
    }
}

static enum work_code apply_person(struct work_step *t, const struct work_command *c, uint32_t slot)
{
    const struct work_job *job = work_job_at(t->w, slot);

    if (c->type == WORK_RETRY) {
        if (job->place != WORK_FAILED) {
            return WORK_NOT_FAILED;
        }
        work_job_write(t->w, slot)->attempts = 0;
        work_job_write(t->w, slot)->lease = 0;
        wait_again(t, slot, false);
        return WORK_OK;
    }
    if (job->place == WORK_WORKED || job->place == WORK_FAILED) {
        return WORK_OVER;
    }
    if (job->place == WORK_PLANNED) {
        work_job_drop(t->w, slot);
        t->result->slot = UINT32_MAX;
        return WORK_OK;
    }
    char text[sizeof "it was cancelled by " + WORK_NAME_SIZE] = "it was cancelled";
    if (c->type == WORK_CANCEL_BY) {
        (void)fly_append_string(text, sizeof text, " by ");
        (void)fly_append_string(text, sizeof text, c->who);
    }
    say(t->w, slot, text);
    work_job_write(t->w, slot)->lease = 0;
    fail(t, slot);
    return WORK_OK;
}

static enum work_code apply_set(struct work *w, const struct work_command *c)
{
    uint32_t queue = work_queue_find(w, c->queue);

    queue = queue == UINT32_MAX ? work_queue_make(w, c->queue) : queue;
    if (queue == UINT32_MAX) {
        return WORK_QUEUES_FULL;
    }
    work_queue_write(w, queue)->set = c->set;
    return WORK_OK;
}

static enum work_code apply_command(struct work_step *t, const struct work_command *c)
{
    if (c->type == WORK_BOUND) {
        if (t->w->core.totals.jobs_max == 0) {
            t->w->core.totals.numbers = work_number_after(0, t->w->lost_at);
        }
        if (c->number > t->w->core.totals.jobs_max) {
            t->w->core.totals.jobs_max = (uint32_t)c->number;
        }
        return WORK_OK;
    }
    if (t->w->core.totals.jobs_max == 0) {
        return WORK_FULL;
    }
    if (c->type == WORK_PUT) {
        return work_apply_put(t, c);
    }
    if (c->type == WORK_PLAN) {
        return work_apply_plan(t, c);
    }
    if (c->type == WORK_LEASE) {
        return apply_lease(t, c);
    }
    if (c->type == WORK_SET) {
        return apply_set(t->w, c);
    }
    const uint32_t slot = work_find(t->w, c->number);
    if (slot == UINT32_MAX) {
        return WORK_NOT_FOUND;
    }
    t->result->slot = slot;
    t->result->number = c->number;
    if (c->type == WORK_DUE) {
        return apply_due(t, slot);
    }
    return c->type == WORK_RETRY || c->type == WORK_CANCEL || c->type == WORK_CANCEL_BY
               ? apply_person(t, c, slot)
               : apply_leased(t, c, slot);
}

/* The whole batch can be read, or nothing of it is applied. */
static enum fly_status check(const struct work *w, uint16_t count, struct fly_reader r,
                             struct fly_error *error)
{
    struct work_command c;

    for (unsigned i = 0; i < count; i++) {
        enum fly_status status = work_command_get(&r, &c, error);
        if (status != FLY_OK) {
            return status;
        }
        if (c.type == WORK_BOUND && (c.number < WORK_JOBS_MIN || c.number > WORK_JOBS_MAX)) {
            return fly_error_set(error, FLY_DATA_LOSS, "invalid job limit for a slice");
        }
        if (c.type == WORK_BOUND && c.number > w->jobs_room) {
            return fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                                 "the slice allows %llu jobs, but this node has memory for %u",
                                 (unsigned long long)c.number, w->jobs_room);
        }
    }
    return fly_reader_done(&r) ? FLY_OK
                               : fly_error_set(error, FLY_DATA_LOSS,
                                               "batch has %zu trailing bytes after its commands",
                                               fly_reader_left(&r));
}

enum fly_status work_apply(struct work *w, const struct batch_head *head, int64_t slice_ms,
                           bool stale, struct fly_reader *r, struct fly_error *error)
{
    enum fly_status status = check(w, head->count, *r, error);
    struct work_command c;

    if (status != FLY_OK) {
        return status;
    }
    if (w->effects == NULL) {
        return fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                             "this node has no memory reserved for jobs");
    }
    w->effects->count = head->count;
    for (unsigned i = 0; i < head->count; i++) {
        FLY_CHECK(work_command_get(r, &c, NULL) == FLY_OK);
        struct work_step t = {
            .w = w, .head = head, .now_ms = slice_ms, .result = &w->effects->results[i]};
        *t.result = (struct work_result){.slot = UINT32_MAX};
        w->effects->types[i] = (uint8_t)c.type;
        t.result->code = stale ? WORK_STALE : apply_command(&t, &c);
    }
    return FLY_OK;
}
