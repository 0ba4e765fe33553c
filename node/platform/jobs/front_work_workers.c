/*
 * front_work_workers - who asked for work here, since when, and what they do. Asking is
 * registering: nobody signs on or off.
 */
#include <stdlib.h>
#include <string.h>

#include "node/platform/jobs/front_work_parts.h"
#include "proto/base/check.h"

enum { GONE_MS = 10000 }; /* one that neither waits nor works for so long has gone */

/* A worker that dies tells nobody, so only the job says whether its lease still holds. */
static bool is_working(const struct front_work *w, const struct work_worker *worker)
{
    struct owner *owner =
        worker->job != 0 ? router_owner(w->front->config.router, vmid_tag(worker->job)) : NULL;
    const struct work *work = owner != NULL ? slice_work(owner_state(owner)) : NULL;
    const uint32_t slot = work != NULL ? work_find(work, vmid_number(worker->job)) : UINT32_MAX;

    return slot != UINT32_MAX && work_job_at(work, slot)->place == WORK_WORKING &&
           work_job_at(work, slot)->lease == worker->lease;
}

/* One that has lost its job is gone until it asks again. */
static bool is_gone(const struct front_work *w, const struct work_worker *worker, int64_t wall_ms)
{
    const bool lost_job = worker->job != 0 && worker->asked_ms <= worker->job_since_ms;

    return worker->name[0] == '\0' ||
           (!is_working(w, worker) && (lost_job || llabs(wall_ms - worker->seen_ms) > GONE_MS));
}

static struct work_worker *find(struct front_work *w, const char *name, const char *queue)
{
    for (uint32_t i = 0; i < w->workers_used; i++) {
        struct work_worker *at = &w->workers[i];
        if (strcmp(at->name, name) == 0 && strcmp(at->queue, queue) == 0) {
            return at;
        }
    }
    return NULL;
}

/* The one that was heard of longest ago makes room. */
static struct work_worker *place(struct front_work *w)
{
    struct work_worker *oldest = &w->workers[0];

    if (w->workers_used < WORK_WORKERS_MAX) {
        return &w->workers[w->workers_used++];
    }
    for (uint32_t i = 1; i < w->workers_used; i++) {
        oldest = w->workers[i].asked_ms < oldest->asked_ms ? &w->workers[i] : oldest;
    }
    return oldest;
}

struct work_worker *work_worker_asks(struct front_work *w, const char *name, const char *queue,
                                     const char *user, int64_t wall_ms)
{
    struct work_worker *at = find(w, name, queue);

    if (at == NULL) {
        at = place(w);
        *at = (struct work_worker){.since_ms = wall_ms};
        (void)fly_copy_string(at->name, sizeof at->name, name);
        (void)fly_copy_string(at->queue, sizeof at->queue, queue);
        (void)fly_copy_string(at->user, sizeof at->user, user);
    }
    at->asked_ms = at->seen_ms = wall_ms;
    return at;
}

void work_workers_refresh(struct front_work *w, int64_t wall_ms)
{
    for (uint32_t i = 0; i < w->fresh; i++) {
        const struct work_slot *slot = &w->slots[i];
        if (slot->call != NULL && slot->worker != NULL && !rpc_call_cancelled(slot->call)) {
            slot->worker->seen_ms = wall_ms;
        }
    }
}

void work_worker_begins(struct front_work *w, const char *name, const char *queue, uint64_t job,
                        uint64_t lease, int64_t wall_ms)
{
    struct work_worker *at = find(w, name, queue);

    if (at != NULL) {
        at->job = job;
        at->lease = lease;
        at->job_since_ms = wall_ms;
    }
}

void work_worker_ends(struct front_work *w, uint64_t lease, int64_t wall_ms)
{
    for (uint32_t i = 0; i < w->workers_used; i++) {
        if (w->workers[i].job != 0 && w->workers[i].lease == lease) {
            w->workers[i].job = 0;
            w->workers[i].seen_ms = wall_ms;
            w->workers[i].done++;
            return;
        }
    }
}

uint32_t work_workers_of(const struct front_work *w, const char *queue, int64_t wall_ms)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < w->workers_used; i++) {
        count += strcmp(w->workers[i].queue, queue) == 0 && !is_gone(w, &w->workers[i], wall_ms);
    }
    return count;
}

void work_tell_workers(const struct front_work *w, struct owner_now now, work_tell *tell,
                       void *user)
{
    Fly__V1__WorkReply reply = FLY__V1__WORK_REPLY__INIT;
    Fly__V1__WorkWorker *workers = calloc((size_t)w->workers_used + 1, sizeof *workers);
    Fly__V1__WorkWorker **pointers = calloc((size_t)w->workers_used + 1, sizeof(void *));
    char(*jobs)[VMID_TEXT_SIZE] = calloc((size_t)w->workers_used + 1, sizeof *jobs);

    FLY_CHECK(workers != NULL && pointers != NULL && jobs != NULL);
    for (uint32_t i = 0; i < w->workers_used; i++) {
        struct work_worker *at = &w->workers[i];
        if (is_gone(w, at, now.wall_ms)) {
            continue;
        }
        Fly__V1__WorkWorker *to = &workers[reply.n_workers];
        fly__v1__work_worker__init(to);
        to->name = at->name;
        to->queue = at->queue;
        to->user = at->user;
        to->since_ms = at->since_ms;
        to->asked_ms = at->asked_ms;
        to->done = at->done;
        if (is_working(w, at)) {
            vmid_format(at->job, jobs[i]);
            to->job = jobs[i];
            to->job_since_ms = at->job_since_ms;
        }
        pointers[reply.n_workers++] = to;
    }
    reply.workers = pointers;
    tell(user, &reply.base);
    free(jobs);
    free(pointers);
    free(workers);
}

static int by_name(const void *a, const void *b)
{
    const Fly__V1__WorkWorker *x = *(Fly__V1__WorkWorker *const *)a;
    const Fly__V1__WorkWorker *y = *(Fly__V1__WorkWorker *const *)b;
    const int queue = strcmp(x->queue, y->queue);

    return queue != 0 ? queue : strcmp(x->name, y->name);
}

void work_join_workers(Fly__V1__WorkReply *all)
{
    size_t kept = 0;

    if (all->n_workers > 0) {
        qsort(all->workers, all->n_workers, sizeof(void *), by_name);
    }
    for (size_t i = 0; i < all->n_workers; i++) {
        Fly__V1__WorkWorker *next = all->workers[i];
        if (kept == 0 || by_name(&all->workers[kept - 1], &next) != 0) {
            all->workers[kept++] = next;
            continue;
        }
        Fly__V1__WorkWorker *last = all->workers[kept - 1];
        const bool works = next->job[0] != '\0';
        Fly__V1__WorkWorker *to = works ? next : last;
        Fly__V1__WorkWorker *from = works ? last : next;
        to->done += from->done;
        to->since_ms = from->since_ms < to->since_ms ? from->since_ms : to->since_ms;
        to->asked_ms = from->asked_ms > to->asked_ms ? from->asked_ms : to->asked_ms;
        all->workers[kept - 1] = to;
        fly__v1__work_worker__free_unpacked(from, NULL);
    }
    all->n_workers = kept;
}
