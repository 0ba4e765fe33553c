#include "dash/platform/apps/reading_app.h"

#include "client/lib/app_output/shape_app.h"
#include "fly/v1/apps.rpc.h"
#include "proto/model/app/app_life.h"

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
