/* read - the routes that read apps. Each is one task, which may call the edge several times. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/app_groups.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_app.h"
#include "dash/api/apps/input.h"
#include "dash/api/apps/upgrade.h"
#include "dash/api/task.h"
#include "fly/v1/apps.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"
#include "proto/base/time.h"

struct reading {
    char name[FLY_NAME_SIZE];
    char subject[TOKEN_SUBJECT_SIZE];
    json_t *result;
};

/* --- on a thread of the pool --- */

/* Replaces the task's reply, to which `request` may point. */
static bool call_edge(struct task *task, struct session *session, const struct rpc_method *method,
                      const ProtobufCMessage *request)
{
    const int64_t left_ms = task->until_ms - fly_clock_boot_ms();
    struct rpc_reply reply = {0};

    failure_fini(&task->failure);
    task->status = session_call_again(session, method, request, left_ms > 0 ? left_ms : 1, &reply,
                                      &task->failure);
    rpc_reply_fini(&task->reply);
    rpc_reply_move(&task->reply, &reply);
    return task->status == FLY_OK;
}

static void fail_missing(struct task *task, const char *message)
{
    task->status = failure_set(&task->failure, FLY_NOT_FOUND, message);
}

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
    while (call_edge(task, session, &rpc_edge_list, &request.base)) {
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

static void read_apps(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    Fly__V1__ListAppsRequest request = FLY__V1__LIST_APPS_REQUEST__INIT;
    struct app_groups groups = {0};

    reading->result = json_array();
    while (call_edge(task, session, &rpc_apps_list, &request.base)) {
        const Fly__V1__ListAppsReply *page = (const Fly__V1__ListAppsReply *)task->reply.message;
        for (size_t i = 0; i < page->n_apps; i++) {
            api_append(&reading->result, shape_app_summary(page->apps[i]));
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

/* The record is then in the task's reply. NULL: the call failed, or the app has no record. */
static const Fly__V1__App *get_record(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    Fly__V1__GetAppRequest request = FLY__V1__GET_APP_REQUEST__INIT;

    request.name = reading->name;
    if (!call_edge(task, session, &rpc_apps_get, &request.base)) {
        return NULL;
    }
    const Fly__V1__AppStatus *status = ((const Fly__V1__GetAppReply *)task->reply.message)->status;
    const Fly__V1__App *app = status != NULL ? status->app : NULL;
    return app != NULL && shape_app_release(app) != NULL ? app : NULL;
}

static void read_app(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    Fly__V1__GetAppReply found = FLY__V1__GET_APP_REPLY__INIT;
    struct app_groups groups = {0};

    if (get_record(task, session) != NULL) {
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
        fail_missing(task, "there is no app with this name");
    }
    app_groups_fini(&groups);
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

/* The main process of the newest release below a number. Each host reports each process. */
static const Fly__V1__Release *release_below(const Fly__V1__ReleasesReply *stored,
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

static void read_releases(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    Fly__V1__ReleasesRequest request = FLY__V1__RELEASES_REQUEST__INIT;
    const Fly__V1__App *app = get_record(task, session);
    struct rpc_reply record = {0};

    if (task->status != FLY_OK && !upgrade_required(&task->failure)) {
        return;
    }
    rpc_reply_move(&record, &task->reply);
    request.app = reading->name;
    if (app != NULL && strcmp(app->owner, reading->subject) != 0) {
        request.subject = app->owner;
    }
    if (call_edge(task, session, &rpc_edge_releases, &request.base)) {
        const Fly__V1__ReleasesReply *stored = (const Fly__V1__ReleasesReply *)task->reply.message;
        reading->result = json_array();
        for (const Fly__V1__Release *release = release_below(stored, app, UINT64_MAX);
             release != NULL; release = release_below(stored, app, release->number)) {
            api_append(&reading->result, release_json(stored, release));
        }
        if (stored->n_unreachable > 0) {
            fail_incomplete(task, "host", stored->unreachable[0]);
        } else if (json_array_size(reading->result) == 0) {
            fail_missing(task, "no host stores a release of this app");
        }
    }
    rpc_reply_fini(&record);
}

/* --- on the dashboard's thread --- */

static void reading_free(struct reading *reading)
{
    json_decref(reading->result);
    free(reading);
}

static void on_read(struct task *task)
{
    struct http_call *call = http_find(task->api->server, task->call);
    struct reading *reading = task->user;

    if (call != NULL && task->status != FLY_OK) {
        api_refuse_failure(call, &task->failure, false, NULL, NULL);
    } else if (call != NULL) {
        api_reply(call, 200, NULL, json_incref(reading->result));
    }
    reading_free(reading);
    task_destroy(task);
}

static void start(struct api *api, struct http_call *call, const char *name,
                  void (*run)(struct task *task, struct session *session))
{
    if (!api_params(call, NULL, 0)) {
        return;
    }
    struct task *task = task_create_launch(api, http_token(call), on_read);
    struct reading *reading = calloc(1, sizeof *reading);
    FLY_CHECK(reading != NULL);
    (void)fly_copy_string(reading->name, sizeof reading->name, name);
    (void)fly_copy_string(reading->subject, sizeof reading->subject, http_who(call)->subject);
    task->run = run;
    task->user = reading;
    if (!api_submit(call, task)) {
        reading_free(reading);
    }
}

void api_list_apps(struct api *api, struct http_call *call, const char *rest)
{
    start(api, call, rest, read_apps);
}

void api_get_app(struct api *api, struct http_call *call, const char *rest)
{
    if (input_app_name(call, rest)) {
        start(api, call, rest, read_app);
    }
}

void api_list_releases(struct api *api, struct http_call *call, const char *rest)
{
    if (input_app_name(call, rest)) {
        start(api, call, rest, read_releases);
    }
}
