/* read - the routes that read apps. Each is one task, which may call the edge several times. */
#include <stdio.h>
#include <string.h>

#include "client/lib/absent_host.h"
#include "client/lib/app_output/shape_app.h"
#include "client/lib/output/shape.h"
#include "dash/api/input.h"
#include "dash/platform/apps/reading_app.h"
#include "dash/platform/platform_internal.h"
#include "fly/v1/apps.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/id.h"
#include "proto/base/time.h"
#include "proto/model/app/app_life.h"

enum { EVENTS_MAX = 40 }; /* as many as a record keeps */

/* --- on a thread of the pool --- */

static void fail_incomplete(struct task *task, const char *kind, const char *name)
{
    char message[RPC_TEXT_SIZE];

    (void)snprintf(message, sizeof message, "the list would be incomplete: %s %s does not answer",
                   kind, name);
    task->status = failure_set(&task->failure, FLY_UNAVAILABLE, message);
}

static json_t *list_entry(const Fly__V1__AppStatus *status, uint32_t events)
{
    json_t *entry = events > 0 ? shape_app_status(status) : shape_app_summary(status);
    json_t *history = json_object_get(entry, "history");

    (void)json_object_del(entry, "superseded");
    while (json_array_size(history) > events) {
        (void)json_array_remove(history, events);
    }
    return entry;
}

static void read_apps(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    Fly__V1__ListAppsRequest request = FLY__V1__LIST_APPS_REQUEST__INIT;

    request.with_pending = true;
    reading->result = json_array();
    while (reading_call(task, session, &rpc_apps_list, &request.base)) {
        const Fly__V1__ListAppsReply *page = (const Fly__V1__ListAppsReply *)task->reply.message;
        for (size_t i = 0; i < page->n_apps; i++) {
            if (reading->all || app_is_listed(page->apps[i]->app)) {
                api_append(&reading->result, list_entry(page->apps[i], reading->events));
            }
        }
        if (page->next[0] == '\0') {
            break;
        }
        request.after = page->next;
    }
}

static void read_app(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    const Fly__V1__App *app = reading_record(task, session);

    if (app != NULL && (reading->all || app_is_listed(app))) {
        reading->result = shape_app(task->reply.message);
    } else if (task->status == FLY_OK) {
        reading_fail_missing(task, app != NULL ? "the app has no release yet: ?all=true shows it"
                                               : "there is no app with this name");
    }
}

static json_t *release_json(const Fly__V1__ReleasesReply *stored, const Fly__V1__Release *release)
{
    char time[FLY_TIME_TEXT_SIZE];
    uint64_t replicas = 0;

    for (size_t i = 0; i < stored->n_releases; i++) {
        const Fly__V1__HostRelease *host = stored->releases[i];
        replicas +=
            host->release != NULL && host->release->number == release->number ? host->vms : 0;
    }
    fly_time_format(release->time_ms, time);
    return json_pack(
        "{s:o,s:s,s:o,s:o,s:o,s:o}", "release", api_number(release->number), "deployed_at", time,
        "from", shape_text(release->source), "copies", api_number(replicas), "repository",
        release->address[0] != '\0' ? shape_text(release->address) : json_null(), "branch",
        release->branch[0] != '\0' ? shape_text(release->branch) : json_null());
}

static void read_releases(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    Fly__V1__ReleasesRequest request = FLY__V1__RELEASES_REQUEST__INIT;
    const Fly__V1__App *app = reading_record(task, session);
    struct rpc_reply record = {0};

    if (task->status != FLY_OK) {
        return;
    }
    if (app != NULL && !((const Fly__V1__GetAppReply *)task->reply.message)->may_change) {
        task->status = failure_set(&task->failure, FLY_PERMISSION_DENIED,
                                   "only the app's owner and collaborators can list its releases");
        return;
    }
    rpc_reply_move(&record, &task->reply);
    request.app = reading->name;
    if (app != NULL && strcmp(app->owner, reading->subject) != 0) {
        request.subject = app->owner;
    }
    if (reading_call(task, session, &rpc_edge_releases, &request.base)) {
        const Fly__V1__ReleasesReply *stored = (const Fly__V1__ReleasesReply *)task->reply.message;
        reading->result = json_array();
        for (const Fly__V1__Release *release = reading_release_below(stored, app, UINT64_MAX);
             release != NULL; release = reading_release_below(stored, app, release->number)) {
            api_append(&reading->result, release_json(stored, release));
        }
        const char *absent = ABSENT_HOST(stored);
        const bool is_empty = json_array_size(reading->result) == 0;
        if (absent != NULL && (is_empty ? app != NULL || stored->n_unreachable > 0
                                        : stored->n_unreachable > 0 && !reading->partial)) {
            fail_incomplete(task, "host", absent);
        } else if (is_empty) {
            reading_fail_missing(task, "no host stores a release of this app");
        }
    }
    rpc_reply_fini(&record);
}

/* --- on the dashboard's thread --- */

/* False: refused here. */
static bool take_flag(struct http_call *call, const char *name, const char *text, bool *out)
{
    *out = strcmp(text, "true") == 0;
    if (text[0] != '\0' && !*out && strcmp(text, "false") != 0) {
        api_refuse_input(call, "", "%s must be true or false", name);
        return false;
    }
    return true;
}

void api_list_apps(struct api *api, struct http_call *call, const char *rest)
{
    char text[8] = "";
    char all[8] = "";
    const struct api_param params[] = {{"events", text, sizeof text}, {"all", all, sizeof all}};
    struct reading wanted = {.pending = true};
    uint64_t events = 0;

    if (api_params(call, params, 2) && take_flag(call, "all", all, &wanted.all) &&
        api_param_number(call, "events", text, 1, EVENTS_MAX, &events)) {
        wanted.events = (uint32_t)events;
        reading_start(api, call, rest, &wanted, read_apps);
    }
}

void api_get_app(struct api *api, struct http_call *call, const char *rest)
{
    char all[8] = "";
    const struct api_param params[] = {{"all", all, sizeof all}};
    struct reading wanted = {.pending = true};

    if (input_app_name(call, rest) && api_params(call, params, 1) &&
        take_flag(call, "all", all, &wanted.all)) {
        reading_start(api, call, rest, &wanted, read_app);
    }
}

void api_list_releases(struct api *api, struct http_call *call, const char *rest)
{
    char partial[8] = "";
    const struct api_param params[] = {{"partial", partial, sizeof partial}};
    struct reading wanted = {.partial = false};

    if (input_app_name(call, rest) && api_params(call, params, 1) &&
        take_flag(call, "partial", partial, &wanted.partial)) {
        reading_start(api, call, rest, &wanted, read_releases);
    }
}
