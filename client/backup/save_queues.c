/* save_queues - copies the queues with their settings, schedules and unfinished or failed jobs. */
#include <stdlib.h>
#include <string.h>

#include "client/backup/save.h"
#include "fly/v1/admin.rpc.h"
#include "fly/v1/work.rpc.h"
#include "proto/model/app_cron.h"

enum { PAGE_JOBS = 1000 };

/* The cluster derives these from the apps. */
static bool belongs_to_app(const char *queue)
{
    return strncmp(queue, APP_CRON_QUEUE, strlen(APP_CRON_QUEUE)) == 0 ||
           strncmp(queue, APP_RUN_QUEUE, strlen(APP_RUN_QUEUE)) == 0;
}

static Fly__V1__SavedQueue *find(const Fly__V1__BackupManifest *m, const char *name)
{
    for (size_t i = 0; i < m->n_queues; i++) {
        if (strcmp(m->queues[i]->queue->name, name) == 0) {
            return m->queues[i];
        }
    }
    return NULL;
}

static bool add_job(struct saving *s, Fly__V1__WorkJob *listed)
{
    Fly__V1__SavedQueue *queue = find(s->manifest, listed->queue);
    Fly__V1__WorkRequest request = FLY__V1__WORK_REQUEST__INIT;

    if (queue != NULL && listed->data.len != listed->size) {
        request.kind = FLY__V1__WORK_KIND__WORK_KIND_GET;
        request.id = listed->id;
        request.with_data = true;
        const Fly__V1__WorkReply *whole = backup_call(s->job, &rpc_work_read, &request.base);
        if (whole == NULL) {
            return s->job->error.status == FLY_NOT_FOUND; /* it has just ended */
        }
        listed = whole->n_jobs == 1 ? whole->jobs[0] : NULL;
    }
    if (queue == NULL || listed == NULL ||
        listed->state == FLY__V1__WORK_STATE__WORK_STATE_WORKED) {
        return true;
    }
    if (listed->data.len != listed->size) {
        return backup_fail(s->job, FLY_DATA_LOSS, "job %s came without its data", listed->id);
    }
    BACKUP_APPEND(s->job, queue, jobs, listed);
    return true;
}

static bool read_slice(struct saving *s, const char *slice)
{
    Fly__V1__WorkRequest request = FLY__V1__WORK_REQUEST__INIT;

    request.kind = FLY__V1__WORK_KIND__WORK_KIND_LIST;
    request.limit = PAGE_JOBS;
    request.page_slice = (uint32_t)strtoul(slice, NULL, 16);
    do {
        const Fly__V1__WorkReply *page = backup_call(s->job, &rpc_work_read, &request.base);
        if (page == NULL) {
            return false;
        }
        for (size_t i = 0; i < page->n_unreachable; i++) {
            if (strcmp(page->unreachable[i], slice) == 0) {
                return backup_fail(s->job, FLY_UNAVAILABLE, "it does not answer");
            }
        }
        for (size_t i = 0; i < page->n_jobs; i++) {
            if (!add_job(s, page->jobs[i])) {
                return false;
            }
        }
        request.page_from = page->page_next;
    } while (request.page_from != 0);
    return true;
}

/* Returns whether every slice was read. A queue may have jobs in several slices. */
static bool read_jobs(struct saving *s)
{
    const Fly__V1__SlicesRequest request = FLY__V1__SLICES_REQUEST__INIT;
    const Fly__V1__SlicesReply *all = backup_call(s->job, &rpc_admin_slices, &request.base);
    bool complete = all != NULL;

    if (all == NULL) {
        saving_problem(s, backup_text(s->job, "the jobs were not copied: %s", s->job->error.text));
    }
    for (size_t i = 0; all != NULL && i < all->n_slices; i++) {
        if (strcmp(all->slices[i]->state, "forgotten") != 0 &&
            !read_slice(s, all->slices[i]->slice)) {
            saving_problem(s, backup_text(s->job, "the jobs of slice %s were not copied: %s",
                                          all->slices[i]->slice, s->job->error.text));
            complete = false;
        }
    }
    return complete;
}

bool save_queues(struct saving *s)
{
    struct backup_job *job = s->job;
    Fly__V1__WorkRequest request = FLY__V1__WORK_REQUEST__INIT;

    request.kind = FLY__V1__WORK_KIND__WORK_KIND_QUEUES;
    const Fly__V1__WorkReply *found = backup_call(job, &rpc_work_read, &request.base);
    if (found == NULL) {
        return false;
    }
    for (size_t i = 0; i < found->n_queues; i++) {
        if (!belongs_to_app(found->queues[i]->name)) {
            Fly__V1__SavedQueue *queue = backup_message(job, &fly__v1__saved_queue__descriptor);
            queue->queue = found->queues[i];
            queue->time_ms = session_wall_ms(&job->command->session);
            BACKUP_APPEND(job, s->manifest, queues, queue);
        }
    }
    const bool read = s->manifest->n_queues == 0 || read_jobs(s);
    if (read && found->n_unreachable > 0) {
        saving_problem(s, backup_text(job,
                                      "the queues of slice %s were not copied: it does not "
                                      "answer",
                                      found->unreachable[0]));
    }
    for (size_t i = 0; (!read || found->n_unreachable > 0) && i < s->previous->n_queues; i++) {
        Fly__V1__SavedQueue *old = s->previous->queues[i];
        if (find(s->manifest, old->queue->name) == NULL) {
            BACKUP_APPEND(job, s->manifest, queues, old);
        }
    }
    return !session_interrupted();
}
