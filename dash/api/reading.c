#include "dash/api/reading.h"

#include <stdlib.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"

bool reading_call(struct task *task, struct session *session, const struct rpc_method *method,
                  const ProtobufCMessage *request)
{
    const int64_t left_ms = task->until_ms - fly_clock_boot_ms();
    struct rpc_reply reply = {0};

    failure_fini(&task->failure);
    task->status = (task->once ? session_call : session_call_again)(
        session, method, request, left_ms > 0 ? left_ms : 1, &reply, &task->failure);
    rpc_reply_fini(&task->reply);
    rpc_reply_move(&task->reply, &reply);
    return task->status == FLY_OK;
}

void reading_fail_missing(struct task *task, const char *message)
{
    task->status = failure_set(&task->failure, FLY_NOT_FOUND, message);
}

static void reading_free(struct reading *reading)
{
    json_decref(reading->body);
    json_decref(reading->result);
    free(reading);
}

static void on_read(struct task *task)
{
    struct http_call *call = http_find(task->api->server, task->call);
    struct reading *reading = task->user;

    if (call != NULL && task->status != FLY_OK) {
        api_refuse_failure(call, &task->failure, task->once, NULL, NULL);
    } else if (call != NULL) {
        api_reply(call, 200, NULL, json_incref(reading->result));
    }
    reading_free(reading);
    task_destroy(task);
}

void reading_start(struct api *api, struct http_call *call, const char *name,
                   const struct reading *wanted,
                   void (*run)(struct task *task, struct session *session))
{
    struct task *task = task_create_launch(api, http_token(call), on_read);
    struct reading *reading = calloc(1, sizeof *reading);
    FLY_CHECK(reading != NULL);
    if (wanted != NULL) {
        *reading = *wanted;
    }
    (void)fly_copy_string(reading->name, sizeof reading->name, name);
    (void)fly_copy_string(reading->subject, sizeof reading->subject, http_who(call)->subject);
    task->run = run;
    task->user = reading;
    if (!api_submit(call, task)) {
        reading_free(reading);
    }
}
