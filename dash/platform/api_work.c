/*
 * api_work - queues over HTTP (docs/guides/JOBS.md): a job's data and its result are bodies as they
 * are, and what else there is to say stands in the query and in headers. So a shell script with
 * curl can put jobs and do them.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/output/shape_reply.h"
#include "client/lib/output/shape_work.h"
#include "dash/platform/ask_work.h"
#include "dash/platform/platform_internal.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

enum { NUMBER_SIZE = 24, HEADERS_SIZE = 512 };

#define TYPE_BYTES "application/octet-stream"

static bool take_lease(struct http_call *call, const char *text, uint64_t *lease)
{
    char *end = NULL;

    *lease = strtoull(text, &end, 16);
    if (text[0] == '\0' || *end != '\0' || *lease == 0) {
        api_refuse_input(call, "use the value of the job's Flylight-Lease header",
                         "invalid lease '%.40s'", text);
        return false;
    }
    return true;
}

/* The answer about one job. */
static void tell_job(struct ask *ask, struct http_call *call)
{
    const Fly__V1__WorkJob *job = ask_job(ask);
    const Fly__V1__WorkReply *told = (const Fly__V1__WorkReply *)ask->reply.message;
    const bool fresh = ask->q.kind == FLY__V1__WORK_KIND__WORK_KIND_PUT && !told->replayed;
    char headers[HEADERS_SIZE] = "";

    if (fresh && job != NULL) {
        (void)snprintf(headers, sizeof headers, "Location: /v1/work/%.16s\r\n", job->id);
    }
    const bool is_whole = ask->q.kind == FLY__V1__WORK_KIND__WORK_KIND_GET;
    api_reply(call, fresh ? 201 : 200, headers,
              job != NULL ? (is_whole ? shape_whole_job : shape_job)(job) : NULL);
}

/* --- those who put jobs --- */

void api_put_job(struct api *api, struct http_call *call, const char *rest)
{
    char delay[NUMBER_SIZE] = "";
    char attempts[NUMBER_SIZE] = "";
    char priority[NUMBER_SIZE] = "";
    char plan[ASK_TEXT_SIZE] = "";
    char times[ASK_TEXT_SIZE] = "";
    const struct api_param params[] = {{"delay", delay, sizeof delay},
                                       {"attempts", attempts, sizeof attempts},
                                       {"priority", priority, sizeof priority},
                                       {"plan", plan, sizeof plan},
                                       {"times", times, sizeof times}};
    uint64_t count = 0;
    uint64_t delay_ms = 0;

    if (!api_params(call, params, FLY_ARRAY_COUNT(params)) ||
        !api_param_time(call, "delay", delay, &delay_ms) ||
        !api_param_number(call, "attempts", attempts, 1, 255, &count)) {
        return;
    }
    const bool high = strcmp(priority, "high") == 0;
    const bool low = strcmp(priority, "low") == 0;
    if (!high && !low && priority[0] != '\0' && strcmp(priority, "normal") != 0) {
        api_refuse_input(call, "high, normal or low", "invalid priority '%.24s'", priority);
        return;
    }
    const bool plans = plan[0] != '\0' || times[0] != '\0';
    struct ask *ask = ask_work(
        api, call, plans ? FLY__V1__WORK_KIND__WORK_KIND_PLAN : FLY__V1__WORK_KIND__WORK_KIND_PUT,
        tell_job);
    (void)fly_copy_string(ask->queue, sizeof ask->queue, rest);
    memcpy(ask->plan, plan, sizeof plan);
    memcpy(ask->times, times, sizeof times);
    (void)fly_copy_string(ask->key, sizeof ask->key, http_header(call, "idempotency-key"));
    ask_take_body(ask, call);
    ask->q.delay_ms = delay_ms;
    ask->q.attempts = (uint32_t)count;
    ask->q.priority = high - low;
    ask_send(ask, call);
}

/* A call about the job of the path, without parameters. */
static void about(struct api *api, struct http_call *call, const char *id, Fly__V1__WorkKind kind,
                  void (*ended)(struct ask *ask, struct http_call *call))
{
    char wait[NUMBER_SIZE] = "";
    const struct api_param params[] = {{"wait", wait, sizeof wait}};
    const bool waits = kind == FLY__V1__WORK_KIND__WORK_KIND_GET;
    uint64_t wait_ms = 0;

    if (!api_params(call, params, waits ? 1 : 0) || !api_param_time(call, "wait", wait, &wait_ms)) {
        return;
    }
    struct ask *ask = ask_work(api, call, kind, ended);
    (void)fly_copy_string(ask->id, sizeof ask->id, id);
    ask->q.wait_ms = wait_ms < API_WORK_WAIT_MS ? wait_ms : API_WORK_WAIT_MS;
    ask_send(ask, call);
}

void api_get_job(struct api *api, struct http_call *call, const char *rest)
{
    about(api, call, rest, FLY__V1__WORK_KIND__WORK_KIND_GET, tell_job);
}

static void tell_result(struct ask *ask, struct http_call *call)
{
    const Fly__V1__WorkJob *job = ask_job(ask);
    const bool failed = job->state == FLY__V1__WORK_STATE__WORK_STATE_FAILED;
    char words[HEADERS_SIZE];

    if (job->state == FLY__V1__WORK_STATE__WORK_STATE_WORKED) {
        http_reply(call, 200, TYPE_BYTES, "Cache-Control: no-store\r\n",
                   (struct fly_bytes){job->result.data, job->result.len});
        return;
    }
    (void)snprintf(words, sizeof words, "job %.16s %s%.300s", job->id,
                   failed ? "failed: " : "is still ",
                   failed ? job->error : shape_job_state(job->state));
    api_refuse(
        call, &(struct api_refusal){.status = 409,
                                    .code = failed ? "ABORTED" : "FAILED_PRECONDITION",
                                    .message = words,
                                    .hint = failed ? "requeue the job with POST /v1/work/{id}/retry"
                                                   : "add ?wait=30s to wait for the job to finish",
                                    .retryable = !failed});
}

void api_get_result(struct api *api, struct http_call *call, const char *rest)
{
    about(api, call, rest, FLY__V1__WORK_KIND__WORK_KIND_GET, tell_result);
}

void api_retry_job(struct api *api, struct http_call *call, const char *rest)
{
    about(api, call, rest, FLY__V1__WORK_KIND__WORK_KIND_RETRY, tell_job);
}

void api_cancel_job(struct api *api, struct http_call *call, const char *rest)
{
    about(api, call, rest, FLY__V1__WORK_KIND__WORK_KIND_CANCEL, tell_job);
}

/* --- workers --- */

static void tell_lease(struct ask *ask, struct http_call *call)
{
    const Fly__V1__WorkJob *job = ask_job(ask);
    char headers[HEADERS_SIZE];

    if (job == NULL) {
        http_reply(call, 204, NULL, "Cache-Control: no-store\r\n", (struct fly_bytes){0});
        return;
    }
    (void)snprintf(headers, sizeof headers,
                   "Cache-Control: no-store\r\nFlylight-Job: %.16s\r\nFlylight-Lease: %016" PRIx64
                   "\r\nFlylight-Attempt: %u\r\nLocation: /v1/work/%.16s/result?lease=%016" PRIx64
                   "\r\n",
                   job->id, job->lease, job->attempts, job->id, job->lease);
    http_reply(call, 200, TYPE_BYTES, headers, (struct fly_bytes){job->data.data, job->data.len});
}

void api_lease_job(struct api *api, struct http_call *call, const char *rest)
{
    char wait[NUMBER_SIZE] = "";
    char lease[NUMBER_SIZE] = "";
    char worker[ASK_TEXT_SIZE] = "";
    const struct api_param params[] = {{"wait", wait, sizeof wait},
                                       {"for", lease, sizeof lease},
                                       {"worker", worker, sizeof worker}};
    uint64_t wait_ms = 0;
    uint64_t lease_ms = 0;

    if (!api_params(call, params, FLY_ARRAY_COUNT(params)) ||
        !api_param_time(call, "wait", wait, &wait_ms) ||
        !api_param_time(call, "for", lease, &lease_ms)) {
        return;
    }
    struct ask *ask = ask_work(api, call, FLY__V1__WORK_KIND__WORK_KIND_LEASE, tell_lease);
    (void)fly_copy_string(ask->queue, sizeof ask->queue, rest);
    (void)fly_copy_string(ask->worker, sizeof ask->worker,
                          worker[0] != '\0' ? worker : http_remote(call));
    ask->q.wait_ms = wait_ms < API_WORK_WAIT_MS ? wait_ms : API_WORK_WAIT_MS;
    ask->q.lease_ms = lease_ms;
    ask_send(ask, call);
}

void api_extend_lease(struct api *api, struct http_call *call, const char *rest)
{
    char lease[NUMBER_SIZE] = "";
    char time[NUMBER_SIZE] = "";
    const struct api_param params[] = {{"lease", lease, sizeof lease}, {"for", time, sizeof time}};
    uint64_t id = 0;
    uint64_t lease_ms = 0;

    if (!api_params(call, params, FLY_ARRAY_COUNT(params)) ||
        !api_param_time(call, "for", time, &lease_ms) || !take_lease(call, lease, &id)) {
        return;
    }
    struct ask *ask = ask_work(api, call, FLY__V1__WORK_KIND__WORK_KIND_EXTEND, tell_job);
    (void)fly_copy_string(ask->id, sizeof ask->id, rest);
    ask->q.lease = id;
    ask->q.lease_ms = lease_ms;
    ask_send(ask, call);
}

void api_put_result(struct api *api, struct http_call *call, const char *rest)
{
    char lease[NUMBER_SIZE] = "";
    char status[NUMBER_SIZE] = "worked";
    const struct api_param params[] = {{"lease", lease, sizeof lease},
                                       {"status", status, sizeof status}};
    uint64_t id = 0;

    if (!api_params(call, params, FLY_ARRAY_COUNT(params)) || !take_lease(call, lease, &id)) {
        return;
    }
    const bool later = strcmp(status, "later") == 0;
    const bool never = strcmp(status, "never") == 0;
    if (!later && !never && strcmp(status, "worked") != 0) {
        api_refuse_input(call, "worked, later or never", "invalid result status '%.24s'", status);
        return;
    }
    struct ask *ask = ask_work(api, call,
                               later   ? FLY__V1__WORK_KIND__WORK_KIND_LATER
                               : never ? FLY__V1__WORK_KIND__WORK_KIND_NEVER
                                       : FLY__V1__WORK_KIND__WORK_KIND_DONE,
                               tell_job);
    (void)fly_copy_string(ask->id, sizeof ask->id, rest);
    ask_take_body(ask, call);
    ask->q.lease = id;
    ask_send(ask, call);
}

/* --- what there is --- */

static void tell_all(struct ask *ask, struct http_call *call)
{
    const Fly__V1__WorkReply *told = (const Fly__V1__WorkReply *)ask->reply.message;
    json_t *all = json_array();
    json_t *missing = json_array();
    const char *name = "queues";

    for (size_t i = 0; i < told->n_queues; i++) {
        api_append(&all, shape_queue(told->queues[i]));
    }
    for (size_t i = 0; i < told->n_jobs; i++) {
        api_append(&all, shape_job(told->jobs[i]));
        name = "jobs";
    }
    for (size_t i = 0; i < told->n_workers; i++) {
        api_append(&all, shape_worker(told->workers[i]));
    }
    for (size_t i = 0; i < told->n_unreachable; i++) {
        api_append(&missing, json_string(told->unreachable[i]));
    }
    name = ask->q.kind == FLY__V1__WORK_KIND__WORK_KIND_LIST      ? "jobs"
           : ask->q.kind == FLY__V1__WORK_KIND__WORK_KIND_WORKERS ? "workers"
                                                                  : name;
    api_reply(call, 200, NULL,
              json_pack("{s:o,s:o,s:o}", name, all, "unreachable", missing, "absent",
                        shape_absent_peers(told->absent, told->n_absent)));
}

void api_list_queues(struct api *api, struct http_call *call, const char *rest)
{
    (void)rest;
    if (api_params(call, NULL, 0)) {
        ask_send(ask_work(api, call, FLY__V1__WORK_KIND__WORK_KIND_QUEUES, tell_all), call);
    }
}

void api_list_workers(struct api *api, struct http_call *call, const char *rest)
{
    (void)rest;
    if (api_params(call, NULL, 0)) {
        ask_send(ask_work(api, call, FLY__V1__WORK_KIND__WORK_KIND_WORKERS, tell_all), call);
    }
}

void api_list_jobs(struct api *api, struct http_call *call, const char *rest)
{
    char queue[ASK_TEXT_SIZE] = "";
    char status[NUMBER_SIZE] = "";
    char limit[NUMBER_SIZE] = "";
    const struct api_param params[] = {{"queue", queue, sizeof queue},
                                       {"status", status, sizeof status},
                                       {"limit", limit, sizeof limit}};
    Fly__V1__WorkState state = FLY__V1__WORK_STATE__WORK_STATE_NONE;
    uint64_t count = API_PAGE_DEFAULT;

    (void)rest;
    if (!api_params(call, params, FLY_ARRAY_COUNT(params)) ||
        !api_param_number(call, "limit", limit, 1, API_PAGE_MAX, &count)) {
        return;
    }
    if (status[0] != '\0' && !shape_job_state_find(status, &state)) {
        api_refuse_input(call, "accepted, pending, working, worked, failed, planned",
                         "invalid job status '%.24s'", status);
        return;
    }
    struct ask *ask = ask_work(api, call, FLY__V1__WORK_KIND__WORK_KIND_LIST, tell_all);
    (void)fly_copy_string(ask->queue, sizeof ask->queue, queue);
    ask->q.state = state;
    ask->q.limit = (uint32_t)count;
    ask_send(ask, call);
}
