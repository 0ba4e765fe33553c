/* read - the routes that read apps. Each is one task, which may call the edge several times. */
#include <stdio.h>
#include <string.h>

#include "client/lib/app_groups.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_app.h"
#include "dash/api/apps/input.h"
#include "dash/api/apps/reading.h"
#include "dash/api/apps/upgrade.h"
#include "fly/v1/apps.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/id.h"
#include "proto/base/time.h"

enum { EVENTS_MAX = 40 }; /* as many as a record keeps */

/* --- on a thread of the pool --- */

static void fail_incomplete(struct task *task, const char *kind, const char *name)
{
    char message[RPC_TEXT_SIZE];

    (void)snprintf(message, sizeof message, "the list would be incomplete: %s %s does not answer",
                   kind, name);
    task->status = failure_set(&task->failure, FLY_UNAVAILABLE, message);
}

/* Apps have no records while a node is too old, so they are derived from their VMs. */
static bool group_vms(struct task *task, struct session *session, struct app_groups *groups)
{
    struct reading *reading = task->user;
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;

    request.name_prefix = reading->name;
    request.limit = API_PAGE_MAX;
    while (reading_call(task, session, &rpc_edge_list, &request.base)) {
        const Fly__V1__ListReply *page = (const Fly__V1__ListReply *)task->reply.message;
        for (size_t i = 0; i < page->n_vms; i++) {
            app_groups_add(groups, page->vms[i]);
        }
        if (page->n_unreachable > 0) {
            fail_incomplete(task, "slice", page->unreachable[0]);
        }
        if (page->n_unreachable > 0 || page->next == 0) {
            break;
        }
        request.after = page->next;
    }
    app_groups_finish(groups);
    return task->status == FLY_OK;
}

static const char *text_in(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));

    return text != NULL ? text : "";
}

/* Keeps the order of the names, and skips an app that the list already has. */
static void insert_app(json_t *apps, const Fly__V1__AppStatus *status)
{
    size_t at = 0;

    for (; at < json_array_size(apps); at++) {
        const json_t *other = json_array_get(apps, at);
        const int order = strcmp(text_in(other, "name"), status->app->name);
        if (order == 0 && strcmp(text_in(other, "owner"), status->app->owner) == 0) {
            return;
        }
        if (order > 0) {
            break;
        }
    }
    (void)json_array_insert_new(apps, at, shape_app_summary(status));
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
    struct app_groups groups = {0};

    reading->result = json_array();
    while (reading_call(task, session, &rpc_apps_list, &request.base)) {
        const Fly__V1__ListAppsReply *page = (const Fly__V1__ListAppsReply *)task->reply.message;
        for (size_t i = 0; i < page->n_apps; i++) {
            api_append(&reading->result, list_entry(page->apps[i], reading->events));
        }
        if (page->next[0] == '\0') {
            break;
        }
        request.after = page->next;
    }
    const bool mixed =
        task->status == FLY_OK ? upgrade_pending(task->api) : upgrade_required(&task->failure);
    if (mixed && group_vms(task, session, &groups)) {
        for (size_t i = 0; i < groups.count; i++) {
            insert_app(reading->result, app_groups_at(&groups, i));
        }
    }
    app_groups_fini(&groups);
}

static void read_app(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    Fly__V1__GetAppReply found = FLY__V1__GET_APP_REPLY__INIT;
    struct app_groups groups = {0};

    if (reading_record(task, session) != NULL) {
        reading->result = shape_app(task->reply.message);
        return;
    }
    const bool mixed =
        task->status == FLY_OK ? upgrade_pending(task->api) : upgrade_required(&task->failure);
    if (mixed && group_vms(task, session, &groups)) {
        for (size_t i = 0; i < groups.count; i++) {
            const Fly__V1__AppStatus *group = app_groups_at(&groups, i);
            if (strcmp(group->app->name, reading->name) == 0 &&
                (found.status == NULL || strcmp(group->app->owner, reading->subject) == 0)) {
                found.status = (Fly__V1__AppStatus *)(uintptr_t)group;
            }
        }
    }
    if (found.status != NULL) {
        reading->result = shape_app(&found.base);
    } else if (task->status == FLY_OK) {
        reading_fail_missing(task, "there is no app with this name");
    }
    app_groups_fini(&groups);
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

    if (task->status != FLY_OK && !upgrade_required(&task->failure)) {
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
        if (stored->n_unreachable > 0 &&
            (!reading->partial || json_array_size(reading->result) == 0)) {
            fail_incomplete(task, "host", stored->unreachable[0]);
        } else if (json_array_size(reading->result) == 0) {
            reading_fail_missing(task, "no host stores a release of this app");
        }
    }
    rpc_reply_fini(&record);
}

/* --- on the dashboard's thread --- */

void api_list_apps(struct api *api, struct http_call *call, const char *rest)
{
    char text[8] = "";
    const struct api_param params[] = {{"events", text, sizeof text}};
    uint64_t events = 0;

    if (api_params(call, params, 1) &&
        api_param_number(call, "events", text, 1, EVENTS_MAX, &events)) {
        reading_start(api, call, rest, &(struct reading){.events = (uint32_t)events}, read_apps);
    }
}

void api_get_app(struct api *api, struct http_call *call, const char *rest)
{
    if (input_app_name(call, rest) && api_params(call, NULL, 0)) {
        reading_start(api, call, rest, NULL, read_app);
    }
}

void api_list_releases(struct api *api, struct http_call *call, const char *rest)
{
    char partial[8] = "";
    const struct api_param params[] = {{"partial", partial, sizeof partial}};

    if (!input_app_name(call, rest) || !api_params(call, params, 1)) {
        return;
    }
    const struct reading wanted = {.partial = strcmp(partial, "true") == 0};
    if (partial[0] != '\0' && !wanted.partial && strcmp(partial, "false") != 0) {
        api_refuse_input(call, "", "partial must be true or false");
    } else {
        reading_start(api, call, rest, &wanted, read_releases);
    }
}
