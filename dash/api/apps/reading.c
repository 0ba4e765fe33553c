#include "dash/api/apps/reading.h"

#include <stdlib.h>

#include "client/lib/output/shape_app.h"
#include "fly/v1/apps.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/app_life.h"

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

void reading_fail_without_record(struct task *task)
{
    const Fly__V1__AppStatus *status = ((const Fly__V1__GetAppReply *)task->reply.message)->status;

    reading_fail_missing(task, status != NULL && app_is_pending(status->app)
                                   ? "the app has no release yet"
                                   : "there is no app with this name");
}

const Fly__V1__App *reading_record(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    Fly__V1__GetAppRequest request = FLY__V1__GET_APP_REQUEST__INIT;

    request.with_pending = true;
    request.name = reading->name;
    if (!reading_call(task, session, &rpc_apps_get, &request.base)) {
        return NULL;
    }
    const Fly__V1__AppStatus *status = ((const Fly__V1__GetAppReply *)task->reply.message)->status;
    const Fly__V1__App *app = status != NULL ? status->app : NULL;
    return app != NULL &&
                   (shape_app_release(app) != NULL || (reading->pending && app_is_pending(app)))
               ? app
               : NULL;
}

/* A host may still store a release that failed, or that was staged and never deployed. */
static bool was_deployed(const Fly__V1__App *app, const Fly__V1__Release *release)
{
    if (app == NULL || app->unmanaged) {
        return true;
    }
    for (size_t i = 0; i < app->n_discarded; i++) {
        if (app->discarded[i] == release->number) {
            return false;
        }
    }
    return release->number <= app->last_number && release->time_ms > app->destroyed_ms;
}

const Fly__V1__Release *reading_release_below(const Fly__V1__ReleasesReply *stored,
                                              const Fly__V1__App *app, uint64_t below)
{
    const Fly__V1__Release *best = NULL;

    for (size_t i = 0; i < stored->n_releases; i++) {
        const Fly__V1__Release *release = stored->releases[i]->release;
        if (release != NULL && release->process[0] == '\0' && release->number < below &&
            was_deployed(app, release) &&
            (best == NULL || release->number > best->number ||
             (release->number == best->number && release->time_ms > best->time_ms))) {
            best = release;
        }
    }
    return best;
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
