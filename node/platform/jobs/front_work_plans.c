/*
 * front_work_plans - reads and writes the plans of apps' queues in a slice that this node leads.
 */
#include <stdlib.h>
#include <string.h>

#include "node/platform/apps/records/apps.h"
#include "node/platform/jobs/front_work_parts.h"
#include "proto/base/check.h"
#include "proto/base/clock_watch.h"
#include "proto/base/time_zone.h"
#include "proto/base/timeline.h"
#include "proto/model/local_cron.h"

enum {
    RECENT_JOBS = 32
}; /* lists are ordered by a job's end, so the latest start is near the tail */

const Fly__V1__App *work_app_of(const struct front *f, const char *queue)
{
    char owner[FLY_SUBJECT_SIZE];
    char name[FLY_NAME_SIZE];

    return app_cron_queue_read(queue, owner, name) ? apps_find(f, owner, name) : NULL;
}

/* --- reading --- */

static int64_t last_run_ms(const struct work *work, const struct work_queue *queue)
{
    const int64_t wall_ms = host_now().wall_ms;
    int64_t ran_ms = 0;

    for (unsigned place = WORK_WORKING; place <= WORK_FAILED; place++) {
        uint32_t at = queue->lists[place].tail;
        for (unsigned i = 0; i < RECENT_JOBS && at != 0; i++) {
            const struct work_job *job = work_job_at(work, at - 1);
            if (job->attempts > 0 && job->put_ms > ran_ms &&
                !timeline_is_ahead(job->put_ms, wall_ms)) {
                ran_ms = job->put_ms;
            }
            at = job->prev;
        }
    }
    return ran_ms;
}

size_t work_plans_read(struct owner *owner, struct schedules_part out[static WORK_QUEUES_MAX])
{
    const struct work *work = slice_work(owner_state(owner));
    size_t count = 0;

    for (uint32_t i = 0; i < work_queue_slots(work); i++) {
        const struct work_queue *queue = work_queue_at(work, i);
        const struct work_list *plans = &queue->lists[WORK_PLANNED];
        if (strncmp(queue->name, APP_CRON_QUEUE, sizeof APP_CRON_QUEUE - 1) != 0) {
            continue;
        }
        out[count] = (struct schedules_part){
            .slice = slice_totals(owner_state(owner))->tag,
            .plans = plans->count,
            .ran_ms = last_run_ms(work, queue),
            .since_ms = plans->count > 0 ? work_job_at(work, plans->head - 1)->changed_ms : 0};
        memcpy(out[count++].queue, queue->name, sizeof queue->name);
    }
    return count;
}

void work_plans_serve(struct front_work *w, struct rpc_call *call)
{
    const Fly__V1__WorkPlansRequest *q = (const Fly__V1__WorkPlansRequest *)rpc_call_request(call);
    Fly__V1__WorkPlansReply reply = FLY__V1__WORK_PLANS_REPLY__INIT;
    struct owner *owner = work_writable(w, q->slice);

    if (owner == NULL) {
        rpc_call_turn_away(call, FLY_UNAVAILABLE, "this node does not lead the slice at the moment",
                           (struct fly_bytes){.size = 0});
        return;
    }
    struct {
        struct schedules_part parts[WORK_QUEUES_MAX];
        Fly__V1__WorkPlans messages[WORK_QUEUES_MAX];
        Fly__V1__WorkPlans *pointers[WORK_QUEUES_MAX];
    } *all = malloc(sizeof *all);
    FLY_CHECK(all != NULL);
    reply.n_queues = work_plans_read(owner, all->parts);
    reply.queues = all->pointers;
    for (size_t i = 0; i < reply.n_queues; i++) {
        Fly__V1__WorkPlans *m = &all->messages[i];
        fly__v1__work_plans__init(m);
        m->queue = all->parts[i].queue;
        m->plans = all->parts[i].plans;
        m->ran_ms = all->parts[i].ran_ms;
        m->since_ms = all->parts[i].since_ms;
        all->pointers[i] = m;
    }
    rpc_call_reply(call, &reply.base);
    free(all);
}

/* --- writing --- */

static uint32_t submit(struct owner *owner, const struct work_command *command)
{
    desk_call(owner_desk(owner), &(struct desk_call){.command = *command}, host_now().boot_ms);
    return 1;
}

static uint32_t cancel(struct owner *owner, const struct work_job *job)
{
    return submit(owner, &(struct work_command){.type = WORK_CANCEL, .number = job->number});
}

/* Whether a job's data or result consists of this name and text. */
static bool stores(const struct work *work, uint32_t blocks, uint32_t size, const char *name,
                   const char *text)
{
    char stored[WORK_NAME_SIZE];

    if (work_read_who(work, blocks, size, stored) != strlen(text) || strcmp(stored, name) != 0 ||
        strlen(text) >= sizeof stored) {
        return false;
    }
    work_read(work, blocks, size, (uint8_t *)stored);
    return memcmp(stored, text, strlen(text)) == 0;
}

/* Appends the offsets of the release's time zone to a cron expression. */
static void add_offsets(const struct work *work, const struct work_job *plan,
                        const Fly__V1__AppRelease *release, char times[static WORK_NAME_SIZE])
{
    const int64_t shown_ms = host_now().wall_ms;
    /* The offsets of 1970 would misplace the first run after the clock's correction. */
    const int64_t wall_ms =
        timeline_is_possible(shown_ms) ? shown_ms : shown_ms + clock_watch_behind_ms();
    const size_t size = strlen(times);
    char name[WORK_NAME_SIZE];
    char stored[WORK_NAME_SIZE] = "";
    char text[LOCAL_CRON_OFFSETS_SIZE];
    struct zone_offsets offsets;

    if (!time_zone_offsets(release->time_zone, wall_ms, &offsets)) {
        if (plan->number != 0 &&
            work_read_who(work, plan->result, plan->result_size, name) < sizeof stored) {
            work_read(work, plan->result, plan->result_size, (uint8_t *)stored);
        }
        offsets = schedules_guess_offsets(release, stored, wall_ms);
    }
    local_cron_format_offsets(&offsets, text);
    FLY_CHECK(size + 1 + strlen(text) < WORK_NAME_SIZE); /* see schedules_check */
    times[size] = ' ';
    memcpy(times + size + 1, text, strlen(text) + 1);
}

/* A run has one attempt: a leader that lost sight of it cannot tell whether it has ended. */
static uint32_t write_plan(struct owner *owner, const Fly__V1__App *app, const char *queue,
                           const Fly__V1__AppSchedule *schedule)
{
    const char *user = app->owner;
    const struct work *work = slice_work(owner_state(owner));
    Fly__V1__WorkRequest q = FLY__V1__WORK_REQUEST__INIT;
    struct work_command c = {.type = WORK_PLAN,
                             .priority = WORK_NORMAL,
                             .attempts = 1,
                             .data = {(const uint8_t *)schedule->name, strlen(schedule->name)}};

    (void)fly_copy_string(c.queue, sizeof c.queue, queue);
    (void)fly_copy_string(c.who, sizeof c.who, user);
    (void)fly_copy_string(c.plan, sizeof c.plan, schedule->name);
    (void)fly_copy_string(c.times, sizeof c.times, schedule->times);
    q.kind = FLY__V1__WORK_KIND__WORK_KIND_PLAN;
    q.queue = c.queue;
    q.plan = c.plan;
    const struct work_job *plan = work_job_at(work, work_find_keyed(work, user, &q));
    if (app->current->time_zone[0] != '\0') {
        add_offsets(work, plan, app->current, c.times);
    }
    if (plan->number != 0 && plan->attempts_max == 1 &&
        stores(work, plan->data, plan->data_size, user, c.plan) &&
        stores(work, plan->result, plan->result_size, c.plan, c.times)) {
        return 0;
    }
    q.key = c.plan;
    q.data = (ProtobufCBinaryData){strlen(c.plan), (uint8_t *)c.plan};
    work_make_key(WORK_PLAN_USER, &q, c.key);
    return submit(owner, &c);
}

uint32_t work_plans_write(struct owner *owner, const Fly__V1__App *app, const char *queue)
{
    const struct work *work = slice_work(owner_state(owner));
    uint32_t at = work_queue_at(work, work_queue_find(work, queue))->lists[WORK_PLANNED].head;
    char name[WORK_NAME_SIZE];
    uint32_t commands = 0;

    /* an invalid plan would make the log unreadable */
    if (schedules_check(app->owner, app->name, app->current, NULL) != FLY_OK) {
        return 0;
    }
    for (; at != 0; at = work_job_at(work, at - 1)->next) {
        const struct work_job *plan = work_job_at(work, at - 1);
        const struct work_job *last = work_job_at(work, work_find(work, plan->lease));
        (void)work_read_who(work, plan->result, plan->result_size, name);
        if (schedules_times(app, name) == NULL) {
            commands += cancel(owner, plan);
            commands += last->number != 0 && last->place <= WORK_LOW ? cancel(owner, last) : 0;
        }
    }
    for (size_t i = 0; i < schedules_count(app); i++) {
        commands += write_plan(owner, app, queue, app->current->schedules[i]);
    }
    return commands;
}

uint32_t work_plans_drop(struct owner *owner, const char *queue)
{
    static const uint8_t places[] = {WORK_PLANNED, WORK_NORMAL};
    const struct work *work = slice_work(owner_state(owner));
    const struct work_queue *q = work_queue_at(work, work_queue_find(work, queue));
    uint32_t commands = 0;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(places); i++) {
        for (uint32_t at = q->lists[places[i]].head; at != 0 && commands < WORK_BATCH_MAX;) {
            const struct work_job *job = work_job_at(work, at - 1);
            /* a job that a user submitted has the queue's default of several attempts */
            if (job->place == WORK_PLANNED || job->attempts_max == 1) {
                commands += cancel(owner, job);
            }
            at = job->next;
        }
    }
    return commands;
}
