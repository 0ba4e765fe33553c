#include "node/platform/apps/host/schedule_runs.h"

#include <string.h>

#include "node/platform/apps/host/schedules.h"
#include "proto/base/clock.h"
#include "proto/base/text.h"
#include "proto/base/time_zone.h"
#include "proto/model/compat/sentences.h"
#include "proto/model/local_cron.h"
#include "proto/model/vmid.h"

enum { RECENT_JOBS = 1024, ERROR_SIZE = 256, MINUTE_MS = 60000 };

/* A job's data is the name of its schedule. */
static bool is_run_of(const struct work *work, const struct work_job *job, const char *name)
{
    char who[WORK_NAME_SIZE];
    char entry[APP_CRON_NAME_SIZE] = "";

    if (job->data_away || work_read_who(work, job->data, job->data_size, who) != strlen(name) ||
        strlen(name) >= sizeof entry) {
        return false;
    }
    work_read(work, job->data, job->data_size, (uint8_t *)entry);
    return strcmp(entry, name) == 0;
}

/* The schedule's latest job in the list. NULL: there is none. */
static const struct work_job *find_run(const struct work *work, const struct work_list *list,
                                       const char *name)
{
    uint32_t at = list->tail;

    for (unsigned i = 0; i < RECENT_JOBS && at != 0; i++) {
        const struct work_job *job = work_job_at(work, at - 1);
        if (is_run_of(work, job, name)) {
            return job;
        }
        at = job->prev;
    }
    return NULL;
}

/* A queue forgets successes much sooner than failures, so an old failure counts only if no
 * scheduled run lies between it and the run that is in progress. */
static bool is_previous_run(const struct work *work, const struct work_queue *queue,
                            const struct work_job *plan, const struct work_job *failed,
                            const struct work_job *last)
{
    const int64_t kept_ms = (int64_t)work_settings_of(queue).results_s * 1000;
    char name[WORK_NAME_SIZE];
    char times[WORK_NAME_SIZE] = "";
    struct local_cron cron;

    if (work_read_who(work, plan->result, plan->result_size, name) < sizeof times) {
        work_read(work, plan->result, plan->result_size, (uint8_t *)times);
    }
    return last->put_ms - failed->changed_ms < kept_ms / 2 ||
           (local_cron_parse(times, &cron) &&
            local_cron_next(&cron, failed->put_ms) > last->put_ms - MINUTE_MS);
}

/* NULL: the last run that has ended did not fail. */
static const struct work_job *find_failure(const struct work *work, const struct work_queue *queue,
                                           const struct work_job *plan, const char *name)
{
    const uint32_t slot = work_find(work, plan->lease);
    const struct work_job *last = slot != UINT32_MAX ? work_job_at(work, slot) : NULL;
    const struct work_job *failed = last;

    if (last == NULL || last->place == WORK_WORKED) {
        return NULL;
    }
    if (last->place != WORK_FAILED) {
        failed = find_run(work, &queue->lists[WORK_FAILED], name);
        if (failed == NULL || !is_previous_run(work, queue, plan, failed, last)) {
            return NULL;
        }
    }
    const struct work_job *worked = find_run(work, &queue->lists[WORK_WORKED], name);
    return worked == NULL || worked->number < failed->number ? failed : NULL;
}

static void describe_failure(const struct work *work, uint32_t slice, const struct work_job *job,
                             struct pool *pool, Fly__V1__AppScheduleReport *out)
{
    char who[WORK_NAME_SIZE];
    const uint32_t size = work_read_who(work, job->result, job->result_size, who);
    char *error = pool_take(pool, (size_t)size + 1, 1);

    if (size > 0 && !job->result_away) {
        work_read(work, job->result, job->result_size, (uint8_t *)error);
    }
    out->failed_job = pool_take(pool, VMID_TEXT_SIZE, 1);
    vmid_format(vmid_make(slice, job->number), out->failed_job);
    out->error = pool_take(pool, ERROR_SIZE, 1);
    fly_text_copy(error[0] != '\0' ? error : "it was cancelled, or its node stopped", out->error,
                  ERROR_SIZE, FLY_TEXT_LINE);
    out->interrupted = error[0] == '\0' || compat_run_was_interrupted(error);
}

void schedule_runs_report(const struct work *work, uint32_t slice, struct pool *pool,
                          Fly__V1__AppReport *report)
{
    char name[APP_QUEUE_SIZE];
    const uint32_t slot = schedules_queue(report->owner, report->name, name)
                              ? work_queue_find(work, name)
                              : UINT32_MAX;

    if (slot == UINT32_MAX || report->n_schedules > 0) {
        return;
    }
    const struct work_queue *queue = work_queue_at(work, slot);
    const struct work_list *plans = &queue->lists[WORK_PLANNED];
    report->schedules =
        (Fly__V1__AppScheduleReport **)pool_take(pool, plans->count, sizeof(void *));
    for (uint32_t at = plans->head; at != 0; at = work_job_at(work, at - 1)->next) {
        const struct work_job *plan = work_job_at(work, at - 1);
        Fly__V1__AppScheduleReport *one =
            pool_message(pool, &fly__v1__app_schedule_report__descriptor);
        one->name = pool_take(pool, WORK_NAME_SIZE, 1);
        (void)work_read_who(work, plan->result, plan->result_size, one->name);
        const struct work_job *failed = find_failure(work, queue, plan, one->name);
        if (failed != NULL) {
            describe_failure(work, slice, failed, pool, one);
        }
        report->schedules[report->n_schedules++] = one;
    }
}

void schedule_runs_check_zone(const Fly__V1__AppRelease *release, const char *node,
                              Fly__V1__AppReport *report)
{
    struct zone_offsets offsets;

    if (report->n_schedules == 0 || release->time_zone[0] == '\0' ||
        time_zone_offsets(release->time_zone, fly_clock_wall_ms(), &offsets)) {
        return;
    }
    for (size_t i = 0; i < report->n_schedules; i++) {
        report->schedules[i]->lacks_time_zone = (char *)(uintptr_t)node;
    }
}
