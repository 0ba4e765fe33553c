#include "node/platform/apps/deploys/jobs.h"

#include <errno.h>
#include <jansson.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/apps/deploys/feature_state.h"
#include "node/platform/apps/records/app_access.h"
#include "node/server/handler.h"
#include "node/server/pool.h"
#include "proto/base/check.h"
#include "proto/base/file.h"
#include "proto/base/id.h"
#include "proto/base/log.h"

enum {
    JOBS_MAX = 64,
    ACTIVE_MAX = 8,
    ACTIVE_PER_USER_MAX = 4,
    UPLOAD_IDLE_MS = 60000,
    KEPT_MS = 600000,
    UNWATCHED_MS = 30000, /* nobody watches a deploy whose failure stays unread for so long */
    EXIT_TRY_AGAIN = 75,
    EXIT_NOT_PERMITTED = 77,
    EXIT_DEADLINE = 124,
    EXIT_INTERRUPTED = 130,
};

static struct deploy_job *job_at(const struct fly_list *link)
{
    return FLY_CONTAINER(link, struct deploy_job, link);
}

static bool has_ended(const struct deploy_job *job)
{
    return job->state >= FLY__V1__DEPLOY_STATE__DEPLOY_STATE_SUCCEEDED;
}

/* Only a report needs the token of a job that has ended. */
static void drop_report(struct deploy_job *job)
{
    job->report_ms = 0;
    sodium_memzero(job->token, sizeof job->token);
}

/* --- replies --- */

static void reply_with(struct deploy_job *job, struct rpc_call *call, uint64_t from_line,
                       ProtobufCBinaryData download)
{
    const struct deploy_output *o = &job->output;
    const uint64_t skipped = from_line > o->dropped ? from_line - o->dropped : 0;
    Fly__V1__Deploy reply = FLY__V1__DEPLOY__INIT;

    reply.id = (char *)(uintptr_t)job->id;
    reply.state = job->state;
    reply.received = job->received;
    reply.next_line = o->dropped + o->line_count;
    if (skipped < o->line_count) {
        reply.lines = o->lines + skipped;
        reply.n_lines = o->line_count - skipped;
        reply.notices = o->notices + skipped;
        reply.n_notices = reply.n_lines;
    }
    if (has_ended(job)) {
        reply.exit_code = job->exit_code;
        reply.result = o->result != NULL ? o->result : reply.result;
        reply.error = (char *)(uintptr_t)job->error;
        reply.download_size = job->download.size;
        reply.download = download;
        drop_report(job);
    }
    rpc_call_reply(call, &reply.base);
}

void deploy_job_reply(struct deploy_job *job, struct rpc_call *call, uint64_t from_line)
{
    reply_with(job, call, from_line, (ProtobufCBinaryData){0});
}

void deploy_job_reply_download(struct deploy_job *job, struct rpc_call *call, uint64_t from_line,
                               uint64_t offset, int64_t now_ms)
{
    const ProtobufCBinaryData part = download_read(&job->download, offset, now_ms);

    reply_with(job, call, from_line, part);
    free(part.data);
}

static bool has_news(const struct deploy_job *job, uint64_t from_line)
{
    return has_ended(job) || job->output.dropped + job->output.line_count > from_line;
}

void deploy_job_wait(struct front *f, struct deploy_job *job, struct rpc_call *call,
                     uint64_t from_line, int64_t until_ms)
{
    for (size_t i = 0; i < DEPLOY_WAITERS_MAX && !has_news(job, from_line); i++) {
        if (job->waiters[i].ticket == 0) {
            job->waiters[i] =
                (struct deploy_waiter){front_slot_take(&f->served, call), from_line, until_ms};
            if (job->waiters[i].ticket != 0) {
                return;
            }
        }
    }
    deploy_job_reply(job, call, from_line);
}

static void answer_waiters(struct front *f, struct deploy_job *job, int64_t now_ms)
{
    for (size_t i = 0; i < DEPLOY_WAITERS_MAX; i++) {
        struct deploy_waiter *w = &job->waiters[i];
        if (w->ticket != 0 &&
            (has_news(job, w->from_line) || now_ms >= w->until_ms || f->stopping)) {
            struct rpc_call *call = front_slot_give(&f->served, w->ticket);
            w->ticket = 0;
            if (call != NULL) {
                deploy_job_reply(job, call, w->from_line);
            }
        }
    }
}

/* --- one job --- */

static void wipe_values(Fly__V1__DeployVariable *const *list, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        sodium_memzero(list[i]->value, strlen(list[i]->value));
    }
}

static void drop_input(struct deploy_job *job)
{
    if (job->request != NULL) {
        wipe_values(job->request->env, job->request->n_env);
        wipe_values(job->request->secrets, job->request->n_secrets);
        for (size_t i = 0; i < job->request->n_options; i++) { /* such as a build argument */
            sodium_memzero(job->request->options[i]->value,
                           strlen(job->request->options[i]->value));
        }
        for (size_t i = 0; i < job->request->n_edits; i++) {
            sodium_memzero(job->request->edits[i]->text, strlen(job->request->edits[i]->text));
        }
    }
    if (job->archive >= 0) {
        (void)close(job->archive);
        job->archive = -1;
    }
}

static void job_free(struct deploy_job *job)
{
    if (job->worker.pid != 0) {
        deploy_worker_abandon(&job->worker);
    }
    fly_list_drop(&job->link);
    download_drop(&job->download);
    drop_input(job);
    message_free(job->request);
    deploy_output_fini(&job->output);
    deploy_output_fini(&job->report_output);
    sodium_memzero(job->token, sizeof job->token);
    free(job);
}

static void end(struct front *f, struct deploy_job *job, int exit_code, const char *error,
                int64_t now_ms)
{
    const bool cancelled = exit_code != 0 && job->cancelled;
    const bool has_failed_change =
        exit_code != 0 && !cancelled && job->app[0] != '\0' &&
        job->state == FLY__V1__DEPLOY_STATE__DEPLOY_STATE_RUNNING &&
        job->request->action != FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_CHECK_IMAGES;

    job->state = exit_code == 0 ? FLY__V1__DEPLOY_STATE__DEPLOY_STATE_SUCCEEDED
                 : cancelled    ? FLY__V1__DEPLOY_STATE__DEPLOY_STATE_CANCELLED
                                : FLY__V1__DEPLOY_STATE__DEPLOY_STATE_FAILED;
    job->exit_code = (uint32_t)exit_code;
    job->deadline_ms = now_ms + KEPT_MS;
    (void)snprintf(job->error, sizeof job->error, "%s", exit_code != 0 ? error : "");
    if (exit_code == 0 && !job->cancelled) {
        download_offer(&job->download, now_ms);
    } else {
        download_drop(&job->download);
    }
    if (has_failed_change) {
        job->report_ms = now_ms + UNWATCHED_MS;
    } else {
        drop_report(job);
    }
    drop_input(job);
    message_free(job->request);
    job->request = NULL;
    fly_log_info("deploy.ended", F_STR("id", job->id), F_STR("subject", job->user.subject),
                 F_U64("exit_code", job->exit_code));
    answer_waiters(f, job, now_ms);
}

static enum fly_status run(struct front *f, struct deploy_job *job, const Fly__Worker__Order *order,
                           int64_t now_ms, struct fly_error *error)
{
    const int file = job->download.file >= 0 ? job->download.file : job->archive;
    const enum fly_status status = worker_start(&job->worker, f, order, job->token, file, error);

    drop_input(job);
    job->state = FLY__V1__DEPLOY_STATE__DEPLOY_STATE_RUNNING;
    job->deadline_ms = now_ms + DEPLOY_WORKER_LIFE_MS;
    return status;
}

static enum fly_status run_request(struct front *f, struct deploy_job *job, int64_t now_ms,
                                   struct fly_error *error)
{
    return run(f, job, &WORKER_ORDER(DEPLOY, deploy, job->request), now_ms, error);
}

/* Only the result of the deploy has the name that the app's files chose. */
static void begin_following(struct front *f, struct deploy_job *job, int64_t now_ms)
{
    json_t *result = json_loads(job->output.result != NULL ? job->output.result : "", 0, NULL);
    const char *name = json_string_value(json_object_get(result, "name"));
    struct fly_error error = {.text = "the deploy reported no app name, so no branch is followed"};
    const bool named = name != NULL && fly_name_ok(name);
    Fly__Worker__Follow step = FLY__WORKER__FOLLOW__INIT;

    job->following = true;
    step.step = FLY__WORKER__FOLLOW__STEP__RECORD;
    step.app = (char *)(uintptr_t)name;
    step.git_url = job->request->git_url;
    step.branch = job->request->branch;
    if (!named || run(f, job, &WORKER_ORDER(FOLLOW, follow, &step), now_ms, &error) != FLY_OK) {
        end(f, job, EXIT_TRY_AGAIN, error.text, now_ms);
    }
    json_decref(result);
}

static void on_worker_ended(struct front *f, struct deploy_job *job, int64_t now_ms)
{
    const int code = job->worker.exit_code;
    const bool follows_next = code == 0 && job->request->follow && !job->following;
    char why[DEPLOY_LINE_SIZE];
    char text[2 * DEPLOY_LINE_SIZE];

    deploy_output_finish(&job->output, why);
    if (follows_next && !job->cancelled) {
        begin_following(f, job, now_ms);
    } else if (job->following || follows_next) {
        (void)snprintf(text, sizeof text, "the app was deployed, but follows no branch: %.900s",
                       job->cancelled ? "the request was cancelled" : why);
        end(f, job, job->following ? code : EXIT_INTERRUPTED, text, now_ms);
    } else if (code == 0 && job->plans && job->output.result_lost) {
        end(f, job, EXIT_FAILURE, why, now_ms);
    } else if (code != 0 && job->timed_out) {
        end(f, job, EXIT_DEADLINE, "the command did not finish within one hour", now_ms);
    } else {
        end(f, job, code, why, now_ms);
    }
}

static void advance(struct front *f, struct deploy_job *job, int64_t now_ms)
{
    const bool late = now_ms >= job->deadline_ms;
    struct fly_error error;

    if (job->state == FLY__V1__DEPLOY_STATE__DEPLOY_STATE_UPLOADING) {
        if (app_access_change(f, &job->user, job->app, NULL, 0, &error) != FLY_OK) {
            end(f, job, EXIT_NOT_PERMITTED, error.text, now_ms); /* after an unshare */
        } else if (late) {
            end(f, job, EXIT_DEADLINE, "no part of the archive arrived for 60 s", now_ms);
        }
    } else if (deploy_worker_poll(&job->worker, &job->output)) {
        on_worker_ended(f, job, now_ms);
    } else if (late) {
        job->timed_out = true;
        deploy_worker_interrupt(&job->worker);
    }
    answer_waiters(f, job, now_ms);
}

/* For a job that has ended. A worker writes an unread failure into the app's history. */
static void advance_report(struct front *f, struct deploy_job *job, int64_t now_ms)
{
    Fly__Worker__FailureReport report = FLY__WORKER__FAILURE_REPORT__INIT;
    struct fly_error error;
    char why[DEPLOY_LINE_SIZE];

    if (job->worker.pid != 0 && deploy_worker_poll(&job->worker, &job->report_output) &&
        job->worker.exit_code != 0) {
        deploy_output_finish(&job->report_output, why);
        fly_log_warn("deploy.unreported", F_STR("id", job->id), F_STR("error", why));
    }
    if (job->report_ms == 0 || now_ms < job->report_ms) {
        return;
    }
    report.app = job->app;
    report.failure = job->error;
    if (worker_start(&job->worker, f, &WORKER_ORDER(FAILURE_REPORT, failure_report, &report),
                     job->token, -1, &error) != FLY_OK) {
        fly_log_warn("deploy.unreported", F_STR("id", job->id), F_STR("error", error.text));
    }
    drop_report(job);
}

static int64_t due_ms_of(const struct deploy_job *job, int64_t now_ms)
{
    if (!has_ended(job) || job->worker.pid != 0) {
        return now_ms + DEPLOY_WORKER_POLL_MS;
    }
    if (job->download.file >= 0) {
        return job->download.expires_ms;
    }
    return job->report_ms != 0 ? job->report_ms : job->deadline_ms;
}

void deploy_job_receive(struct front *f, struct deploy_job *job, ProtobufCBinaryData part,
                        bool last, int64_t now_ms)
{
    struct fly_error error;

    if (!fly_write_all_at(job->archive, part.data, part.len, (off_t)job->received)) {
        (void)fly_error_set(&error, FLY_UNAVAILABLE, "node %s cannot store the archive: %s",
                            f->config.node_name, strerror(errno));
        end(f, job, EXIT_TRY_AGAIN, error.text, now_ms);
        return;
    }
    job->received += part.len;
    job->deadline_ms = now_ms + UPLOAD_IDLE_MS;
    const bool complete = job->pushed ? last : job->received == job->archive_size;
    if (complete && run_request(f, job, now_ms, &error) != FLY_OK) {
        end(f, job, EXIT_TRY_AGAIN, error.text, now_ms);
    }
}

void deploy_job_cancel(struct front *f, struct deploy_job *job, int64_t now_ms)
{
    job->cancelled = true;
    if (job->state == FLY__V1__DEPLOY_STATE__DEPLOY_STATE_UPLOADING) {
        end(f, job, EXIT_INTERRUPTED, "the deploy was cancelled; nothing was changed", now_ms);
    } else if (!has_ended(job)) {
        deploy_worker_interrupt(&job->worker);
    } else {
        download_drop(&job->download);
    }
}

/* --- all jobs --- */

/* Forgets the oldest ended job if the list is full. */
static enum fly_status make_room(struct deploy_jobs *jobs, const char *subject,
                                 struct fly_error *error)
{
    struct deploy_job *oldest = NULL;
    uint32_t count = 0;
    uint32_t active = 0;
    uint32_t own = 0;

    for (const struct fly_list *at = jobs->list.next; at != &jobs->list; at = at->next) {
        struct deploy_job *job = job_at(at);
        const bool is_active = !has_ended(job) || job->download.file >= 0;
        count++;
        active += is_active;
        own += is_active && strcmp(job->user.subject, subject) == 0;
        oldest = oldest == NULL && !is_active ? job : oldest;
    }
    if (active >= ACTIVE_MAX || own >= ACTIVE_PER_USER_MAX) {
        return fly_error_set(error, FLY_UNAVAILABLE,
                             "too many app changes are in progress: an edge runs at most %d, and "
                             "%d for each user",
                             ACTIVE_MAX, ACTIVE_PER_USER_MAX);
    }
    if (count >= JOBS_MAX && oldest != NULL) {
        job_free(oldest);
    }
    return FLY_OK;
}

static struct deploy_job *job_create(struct front *f, const struct front_request *in)
{
    const Fly__V1__StartDeployRequest *q = in->message;
    struct deploy_job *job = calloc(1, sizeof *job);
    uint8_t id[DEPLOY_ID_BYTES];

    FLY_CHECK(job != NULL);
    randombytes_buf(id, sizeof id);
    memcpy(id, f->config.identity->credential.id.bytes, DEPLOY_ID_NODE_BYTES);
    fly_hex_encode(id, sizeof id, job->id);
    job->user = *in->user;
    (void)fly_copy_string(job->token, sizeof job->token, in->token);
    job->request = message_copy(&q->base);
    job->plans = q->action == FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_PLAN;
    (void)fly_copy_string(job->app, sizeof job->app, job->plans ? "" : q->app);
    job->pushed = q->git_push;
    job->archive = -1;
    job->download.file = -1;
    job->archive_size = q->archive_size;
    job->deadline_ms = in->now.boot_ms + UPLOAD_IDLE_MS;
    fly_list_append(&deploys_state(f)->deploys->list, &job->link);
    return job;
}

struct deploy_job *deploy_job_start(struct front *f, const struct front_request *in,
                                    struct fly_error *error)
{
    enum fly_status status = make_room(deploys_state(f)->deploys, in->user->subject, error);

    if (status != FLY_OK) {
        return NULL;
    }
    struct deploy_job *job = job_create(f, in);
    int *file = job->request->fetch != NULL ? &job->download.file : &job->archive;
    if (job->archive_size != 0 || job->request->fetch != NULL) {
        *file = deploy_archive_file();
        status = *file >= 0
                     ? FLY_OK
                     : fly_error_set(error, FLY_UNAVAILABLE, "node %s cannot store the archive: %s",
                                     f->config.node_name, strerror(errno));
    }
    if (status == FLY_OK && job->archive_size == 0) {
        status = run_request(f, job, in->now.boot_ms, error);
    }
    if (status != FLY_OK) {
        job_free(job);
        return NULL;
    }
    deploys_state(f)->deploys->due_ms = in->now.boot_ms;
    return job;
}

struct deploy_job *deploy_job_find(const struct front *f, const char *id, const char *subject)
{
    const struct fly_list *list = &deploys_state(f)->deploys->list;

    for (const struct fly_list *at = list->next; at != list; at = at->next) {
        if (strcmp(job_at(at)->id, id) == 0 && strcmp(job_at(at)->user.subject, subject) == 0) {
            return job_at(at);
        }
    }
    return NULL;
}

void deploy_jobs_turn(struct front *f, int64_t now_ms)
{
    struct deploy_jobs *jobs = deploys_state(f)->deploys;

    if (now_ms < jobs->due_ms) {
        return;
    }
    jobs->due_ms = INT64_MAX;
    for (struct fly_list *at = jobs->list.next; at != &jobs->list;) {
        struct deploy_job *job = job_at(at);
        at = at->next;
        if (!has_ended(job)) {
            advance(f, job, now_ms);
        } else if (job->download.file >= 0) {
            if (now_ms >= job->download.expires_ms) {
                download_drop(&job->download);
            }
        } else if (now_ms >= job->deadline_ms) {
            job_free(job);
            continue;
        } else {
            advance_report(f, job, now_ms);
        }
        const int64_t due_ms = due_ms_of(job, now_ms);
        jobs->due_ms = due_ms < jobs->due_ms ? due_ms : jobs->due_ms;
    }
}

struct deploy_jobs *deploy_jobs_create(void)
{
    struct deploy_jobs *jobs = calloc(1, sizeof *jobs);

    FLY_CHECK(jobs != NULL);
    fly_list_init(&jobs->list);
    jobs->due_ms = INT64_MAX;
    return jobs;
}

void deploy_jobs_destroy(struct deploy_jobs *jobs)
{
    for (struct fly_list *at = jobs->list.next; at != &jobs->list;) {
        struct deploy_job *job = job_at(at);
        at = at->next;
        job_free(job);
    }
    free(jobs);
}
