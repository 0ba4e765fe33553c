#include "client/lib/output/shape_work.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/output/shape.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/time.h"

enum { CELL_SIZE = 32 };

const char *shape_job_state(Fly__V1__WorkState state)
{
    static const char *const names[] = {"unknown", "accepted", "pending", "working",
                                        "worked",  "failed",   "planned"};

    return (size_t)state < FLY_ARRAY_COUNT(names) ? names[state] : names[0];
}

/* Text as it is; other bytes in hexadecimal digits, under another name. */
static void set_bytes(json_t *object, const char *name, ProtobufCBinaryData bytes)
{
    json_t *text = json_stringn((const char *)bytes.data, bytes.len);
    char other[CELL_SIZE];

    if (text != NULL) {
        FLY_CHECK(json_object_set_new(object, name, text) == 0);
        return;
    }
    char *hex = malloc(2 * bytes.len + 1);
    FLY_CHECK(hex != NULL);
    fly_hex_encode(bytes.data, bytes.len, hex);
    (void)snprintf(other, sizeof other, "%s_hex", name);
    FLY_CHECK(json_object_set_new(object, other, json_string(hex)) == 0);
    free(hex);
}

json_t *shape_job(const Fly__V1__WorkJob *job)
{
    json_t *object = json_pack(
        "{s:o, s:o, s:s, s:i, s:i, s:i, s:o, s:o, s:I, s:o, s:o, s:i, s:o}", "id",
        shape_text(job->id), "queue", shape_text(job->queue), "status", shape_job_state(job->state),
        "priority", (int)job->priority, "attempts", (int)job->attempts, "attempts_max",
        (int)job->attempts_max, "put_at", shape_time_or_null(job->put_at_ms), "changed_at",
        shape_time_or_null(job->changed_at_ms), "ends_in_ms", (json_int_t)job->ends_in_ms, "user",
        shape_text(job->user), "worker",
        job->worker[0] != '\0' ? shape_text(job->worker) : json_null(), "size", (int)job->size,
        "error", job->error[0] != '\0' ? shape_text(job->error) : json_null());

    FLY_CHECK(object != NULL);
    if (job->plan[0] != '\0') {
        FLY_CHECK(json_object_set_new(object, "plan", shape_text(job->plan)) == 0 &&
                  json_object_set_new(object, "times", shape_text(job->times)) == 0);
    }
    if (job->utc_offset[0] != '\0') {
        FLY_CHECK(json_object_set_new(object, "utc_offset", shape_text(job->utc_offset)) == 0);
    }
    if (job->data.len > 0) {
        set_bytes(object, "data", job->data);
    }
    if (job->result.len > 0) {
        set_bytes(object, "result", job->result);
    }
    return object;
}

json_t *shape_whole_job(const Fly__V1__WorkJob *job)
{
    json_t *object = shape_job(job);

    if (job->state == FLY__V1__WORK_STATE__WORK_STATE_WORKED && job->result.len == 0) {
        FLY_CHECK(json_object_set_new(object, "result", json_string("")) == 0);
    }
    return object;
}

json_t *shape_queue(const Fly__V1__WorkQueue *q)
{
    json_t *object =
        json_pack("{s:o, s:o, s:i, s:i, s:i, s:i, s:i, s:I, s:I, s:I, s:I, s:i}", "queue",
                  shape_text(q->name), "slice", shape_text(q->slice), "accepted", (int)q->accepted,
                  "pending", (int)q->pending, "working", (int)q->working, "worked", (int)q->worked,
                  "failed", (int)q->failed, "put_total", (json_int_t)q->put_total, "worked_total",
                  (json_int_t)q->worked_total, "failed_total", (json_int_t)q->failed_total,
                  "again_total", (json_int_t)q->again_total, "workers", (int)q->workers);
    FLY_CHECK(object != NULL);
    if (q->settings != NULL) {
        FLY_CHECK(json_object_set_new(
                      object, "settings",
                      json_pack("{s:i, s:i, s:i, s:i, s:i}", "attempts", (int)q->settings->attempts,
                                "lease_s", (int)q->settings->lease_s, "results_s",
                                (int)q->settings->results_s, "failed_s", (int)q->settings->failed_s,
                                "jobs_max", (int)q->settings->jobs_max)) == 0);
    }
    return object;
}

json_t *shape_worker(const Fly__V1__WorkWorker *w)
{
    json_t *object =
        json_pack("{s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:I}", "name", shape_text(w->name), "queue",
                  shape_text(w->queue), "user", shape_text(w->user), "since",
                  shape_time_or_null(w->since_ms), "asked_at", shape_time_or_null(w->asked_ms),
                  "job", w->job[0] != '\0' ? shape_text(w->job) : json_null(), "job_since",
                  shape_time_or_null(w->job_since_ms), "done", (json_int_t)w->done);
    FLY_CHECK(object != NULL);
    return object;
}

bool shape_job_state_find(const char *name, Fly__V1__WorkState *out)
{
    for (unsigned state = 1; state <= FLY__V1__WORK_STATE__WORK_STATE_PLANNED; state++) {
        if (strcmp(name, shape_job_state((Fly__V1__WorkState)state)) == 0) {
            *out = (Fly__V1__WorkState)state;
            return true;
        }
    }
    return false;
}
