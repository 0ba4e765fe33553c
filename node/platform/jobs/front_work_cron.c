/*
 * front_work_cron - the node that leads an app's queue is its worker: it leases a job when a copy
 * of the app runs, has that copy's host run the entry, and answers with how it ended
 * (decision 0027).
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/work.rpc.h"
#include "node/platform/jobs/cron_runs.h"
#include "node/platform/jobs/front_work_parts.h"
#include "proto/base/check.h"
#include "proto/model/app_cron.h"

enum {
    LEASE_MS = 60000,
    CRONS_MAX = 256,    /* with so many runs, an app gets only CRON_RUNS_RESERVED */
    APP_RUNS_MAX = 32,  /* further jobs of the app wait */
    ENTRY_RUNS_MAX = 8, /* further jobs of the entry wait, or are skipped ... */
    STUCK_MS = 10000,   /* ... if even the newest run is this old */
    WORDS_SIZE = 256,
};

struct cron_job {
    struct fly_list link;
    struct front_work *work;
    uint32_t slice;
    uint64_t number;
    uint64_t lease;
    uint64_t vm; /* 0 until a replica is chosen */
    int64_t extend_ms;
    int64_t began_ms;
    char queue[WORK_NAME_SIZE];
    char entry[APP_CRON_NAME_SIZE];
};

static void tell(const struct cron_job *j, enum work_command_type type, const char *words)
{
    struct owner *owner = work_writable(j->work, j->slice); /* NULL: the lease will expire */
    const struct desk_call c = {.command = {.type = type,
                                            .number = j->number,
                                            .lease = j->lease,
                                            .ms = LEASE_MS,
                                            .data = {(const uint8_t *)words, strlen(words)}}};

    if (owner != NULL) {
        desk_call(owner_desk(owner), &c, host_now().boot_ms);
    }
}

static void finish(struct cron_job *j, enum work_command_type type, const char *words)
{
    tell(j, type, words);
    fly_list_drop(&j->link);
    j->work->cron_count--;
    free(j);
}

/* The command has not begun, so the job may wait for another turn. */
static void defer(struct cron_job *j)
{
    struct front_work *w = j->work;

    finish(j, WORK_GIVE_BACK, "");
    w->cron_ms = host_now().boot_ms + LINK_PAUSE_MAX_MS;
}

static void on_ended(void *user, uint64_t context, uint32_t code, const char *fault)
{
    struct cron_job *j = user;
    char words[WORDS_SIZE];
    char vm[VMID_TEXT_SIZE];

    (void)context;
    if (fault != NULL && code == CRON_NOT_BEGUN) {
        defer(j);
        return;
    }
    vmid_format(j->vm, vm);
    if (fault != NULL) {
        (void)snprintf(words, sizeof words, "in replica %s: %.200s", vm, fault);
    } else {
        (void)snprintf(words, sizeof words, "exit code %u: `flyrpc logs %s` shows the output", code,
                       vm);
    }
    finish(j, fault == NULL && code == 0 ? WORK_DONE : WORK_NEVER, words);
}

static void on_reply(void *user, uint64_t context, struct rpc_reply *reply)
{
    if (reply->status == FLY_OK) {
        on_ended(user, context, ((const Fly__V1__WorkCronReply *)reply->message)->exit_code, NULL);
    } else if (reply->sent) {
        on_ended(user, context, 0, reply->text);
    } else {
        defer(user);
    }
    rpc_reply_fini(reply);
}

/* --- where --- */

/* False: nothing was begun. */
static bool begin(struct cron_job *j)
{
    const struct front_config *config = &j->work->front->config;
    Fly__V1__WorkCronRequest q = FLY__V1__WORK_CRON_REQUEST__INIT;

    if (vmid_tag(j->vm) == config->tag) {
        return cron_runs_begin(j->work->front, j->vm, j->entry, on_ended, j, 0);
    }
    q.vm = j->vm;
    q.entry = j->entry;
    const struct remote_call remote = {.to = directory_host(config->directory, vmid_tag(j->vm)),
                                       .method = &rpc_work_cron,
                                       .request = &q.base};
    return front_send(j->work->front, &remote, on_reply, j, 0);
}

/* --- the queue's side --- */

static bool app_has_capacity(const struct front_work *w, const char *queue)
{
    uint32_t runs = 0;

    for (struct fly_list *at = w->crons.next; at != &w->crons; at = at->next) {
        runs += strcmp(FLY_CONTAINER(at, struct cron_job, link)->queue, queue) == 0;
    }
    return runs < CRON_RUNS_RESERVED || (runs < APP_RUNS_MAX && w->cron_count < CRONS_MAX);
}

/* A job that waited for a stuck entry would block the app's other entries behind it in the queue.
 */
static void run_or_defer(void *user, uint64_t vm)
{
    struct cron_job *j = user;
    struct front_work *w = j->work;
    char text[WORDS_SIZE];
    uint32_t runs = 0;
    uint32_t stuck = 0;

    j->began_ms = host_now().boot_ms;
    for (struct fly_list *at = w->crons.next; at != &w->crons; at = at->next) {
        const struct cron_job *other = FLY_CONTAINER(at, struct cron_job, link);
        if (vm != 0 && other->vm == vm && strcmp(other->entry, j->entry) == 0) {
            runs++;
            stuck += j->began_ms - other->began_ms >= STUCK_MS;
        }
    }
    j->vm = vm;
    if (stuck >= ENTRY_RUNS_MAX) {
        (void)snprintf(text, sizeof text,
                       "skipped: %u earlier runs of '%s' are still running; restart the app to "
                       "end them",
                       stuck, j->entry);
        finish(j, WORK_NEVER, text);
    } else if (runs >= ENTRY_RUNS_MAX || vm == 0 || w->front->stopping || !begin(j)) {
        defer(j);
    }
}

static bool may_run(const struct front *f, const char *queue, const char *user)
{
    const Fly__V1__App *app = work_app_of(f, queue);
    char owner[WORK_NAME_SIZE];

    for (size_t i = 0; app != NULL && i < app->n_collaborators; i++) {
        if (strcmp(app->collaborators[i], user) == 0) {
            return true;
        }
    }
    return work_app_owner(queue, owner) && strcmp(owner, user) == 0;
}

void work_cron_leased(struct front_work *w, uint32_t slice, struct owner *owner,
                      const struct desk_answer *a)
{
    const struct work *work = slice_work(owner_state(owner));
    const struct work_job *job = work_job_at(work, a->slot);
    struct cron_job *j = malloc(sizeof *j);
    char who[WORK_NAME_SIZE];

    FLY_CHECK(j != NULL);
    *j = (struct cron_job){.work = w,
                           .slice = slice,
                           .number = a->number,
                           .lease = a->lease,
                           .extend_ms = host_now().boot_ms + LEASE_MS / 3};
    memcpy(j->queue, work_queue_at(work, job->queue)->name, sizeof j->queue);
    fly_list_append(&w->crons, &j->link);
    w->cron_count++;
    w->cron_ms = 0; /* another job may wait behind it */
    if (work_read_who(work, job->data, job->data_size, who) < sizeof j->entry && !job->data_away) {
        work_read(work, job->data, job->data_size, (uint8_t *)j->entry);
    }
    if (!may_run(w->front, j->queue, who)) {
        finish(j, WORK_NEVER, "only the app's owner and collaborators can run its [cron] entries");
    } else if (!app_cron_name_ok(j->entry)) {
        finish(j, WORK_NEVER, "the job's data is not the name of a [cron] entry");
    } else {
        work_replica_find(w->front, j->queue, run_or_defer, j);
    }
}

bool work_cron_look(struct front_work *w, uint32_t slice, struct owner *owner, struct owner_now now)
{
    const struct work *work = slice_work(owner_state(owner));
    struct desk_call lease = {.cookie = WORK_CRON_TICKET,
                              .command = {.type = WORK_LEASE, .ms = LEASE_MS}};
    bool asked = false;

    for (struct fly_list *at = w->crons.next; at != &w->crons; at = at->next) {
        struct cron_job *j = FLY_CONTAINER(at, struct cron_job, link);
        if (j->slice == slice && now.boot_ms >= j->extend_ms) {
            j->extend_ms = now.boot_ms + LEASE_MS / 3;
            tell(j, WORK_EXTEND, "");
        }
    }
    (void)fly_copy_string(lease.command.who, sizeof lease.command.who, w->front->config.node_name);
    for (uint32_t i = 0; i < work_queue_slots(work); i++) {
        const struct work_queue *queue = work_queue_at(work, i);
        if (work_ready(queue) > 0 && work_replica_expected(w->front, queue->name) &&
            app_has_capacity(w, queue->name) && work_writable(w, slice) != NULL &&
            work_schedules_permit(w->schedules, slice, queue->name, now.boot_ms)) {
            memcpy(lease.command.queue, queue->name, sizeof queue->name);
            desk_call(owner_desk(owner), &lease, now.boot_ms);
            asked = true;
        }
    }
    return asked;
}

int64_t front_work_run_age_ms(const struct front_work *w, const char *queue, const char *entry,
                              int64_t now_ms)
{
    int64_t first_ms = now_ms;

    for (struct fly_list *at = w->crons.next; at != &w->crons; at = at->next) {
        const struct cron_job *j = FLY_CONTAINER(at, struct cron_job, link);
        if (j->vm != 0 && strcmp(j->queue, queue) == 0 && strcmp(j->entry, entry) == 0) {
            first_ms = j->began_ms < first_ms ? j->began_ms : first_ms;
        }
    }
    return now_ms - first_ms;
}

/* --- the host's side --- */

static void on_served(void *user, uint64_t ticket, uint32_t code, const char *fault)
{
    struct rpc_call *call = front_slot_give(&((struct front *)user)->served, ticket);
    Fly__V1__WorkCronReply reply = FLY__V1__WORK_CRON_REPLY__INIT;

    reply.exit_code = code;
    if (call != NULL && fault != NULL && code == CRON_NOT_BEGUN) {
        rpc_call_turn_away(call, FLY_UNAVAILABLE, fault, (struct fly_bytes){.size = 0});
    } else if (call != NULL && fault != NULL) {
        rpc_call_fail(call, FLY_ABORTED, fault, (struct fly_bytes){.size = 0});
    } else if (call != NULL) {
        rpc_call_reply(call, &reply.base);
    }
}

void work_cron_serve(struct front_work *w, struct rpc_call *call)
{
    const Fly__V1__WorkCronRequest *q = (const Fly__V1__WorkCronRequest *)rpc_call_request(call);
    struct front *f = w->front;

    if (!app_cron_name_ok(q->entry) || vmid_tag(q->vm) != f->config.tag) {
        rpc_call_turn_away(call, FLY_INVALID_ARGUMENT, "no such cron entry or VM on this host",
                           (struct fly_bytes){.size = 0});
        return;
    }
    const uint64_t ticket = front_slot_take(&f->served, call);
    if (ticket != 0 && cron_runs_begin(f, q->vm, q->entry, on_served, f, ticket)) {
        return;
    }
    if (ticket != 0) {
        (void)front_slot_give(&f->served, ticket);
    }
    rpc_call_turn_away(call, FLY_UNAVAILABLE, "this host cannot run the cron entry at the moment",
                       (struct fly_bytes){.size = 0});
}
