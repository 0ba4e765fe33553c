/* records - the routes that change an app's record without creating a release. */
#include "dash/platform/apps/changes.h"
#include "dash/platform/apps/deploys.h"
#include "dash/platform/platform_internal.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/reservation.h"
#include "proto/model/failover.h"
#include "proto/model/takeover.h"

static Fly__V1__ChangeAppRequest request_for(const char *app, Fly__V1__AppChange change)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;

    request.name = (char *)(uintptr_t)app;
    request.change = change;
    return request;
}

static void change_without_body(struct api *api, struct http_call *call, const char *app,
                                Fly__V1__AppChange change)
{
    const Fly__V1__ChangeAppRequest request = request_for(app, change);
    json_t *body = changes_input(call, app, NULL, 0);

    if (body != NULL) {
        changes_edit(api, call, &request);
    }
    json_decref(body);
}

void api_create_app(struct api *api, struct http_call *call, const char *rest)
{
    change_without_body(api, call, rest, FLY__V1__APP_CHANGE__APP_CHANGE_CREATE);
}

void api_stop_app(struct api *api, struct http_call *call, const char *rest)
{
    change_without_body(api, call, rest, FLY__V1__APP_CHANGE__APP_CHANGE_STOP);
}

void api_start_app(struct api *api, struct http_call *call, const char *rest)
{
    change_without_body(api, call, rest, FLY__V1__APP_CHANGE__APP_CHANGE_START);
}

void api_cancel_rollout(struct api *api, struct http_call *call, const char *rest)
{
    change_without_body(api, call, rest, FLY__V1__APP_CHANGE__APP_CHANGE_CANCEL);
}

void api_rotate_hook(struct api *api, struct http_call *call, const char *app)
{
    change_without_body(api, call, app, FLY__V1__APP_CHANGE__APP_CHANGE_ROTATE_HOOK);
}

void api_destroy_app(struct api *api, struct http_call *call, const char *rest)
{
    static const struct input_field fields[] = {{"purge", .type = INPUT_BOOLEAN},
                                                {"owner", .type = INPUT_TEXT},
                                                {"with_databases", .type = INPUT_BOOLEAN}};
    Fly__V1__ChangeAppRequest request = request_for(rest, FLY__V1__APP_CHANGE__APP_CHANGE_DESTROY);
    json_t *body = changes_input(call, rest, fields, FLY_ARRAY_COUNT(fields));

    if (body != NULL && input_has(body, "owner") && !fly_name_ok(input_text(body, "owner"))) {
        api_refuse_input(call, "", "owner must be the name of a user");
    } else if (body != NULL) {
        request.owner = input_text(body, "owner");
        request.purge = json_is_true(json_object_get(body, "purge"));
        changes_edit_unit(api, call, &request,
                          json_is_true(json_object_get(body, "with_databases")));
    }
    json_decref(body);
}

void api_protect_app(struct api *api, struct http_call *call, const char *rest)
{
    static const struct input_field fields[] = {
        {"enabled", .type = INPUT_BOOLEAN},
        {"sync", .type = INPUT_BOOLEAN},
        {"interval_ms", INPUT_NUMBER, 1000, 86400000},
        {"failover_s", INPUT_NUMBER, FAILOVER_MIN_S, FAILOVER_MAX_S},
        {"takeover_s", INPUT_NUMBER, TAKEOVER_MIN_S, TAKEOVER_MAX_S},
        {"max_loss_ms", INPUT_NUMBER, 2000, 604800000}};
    Fly__V1__ChangeAppRequest request = request_for(rest, FLY__V1__APP_CHANGE__APP_CHANGE_PROTECT);
    Fly__V1__AppProtection protection = FLY__V1__APP_PROTECTION__INIT;
    json_t *body = changes_input(call, rest, fields, FLY_ARRAY_COUNT(fields));

    if (body == NULL) {
        return;
    }
    protection.interval_ms = (uint32_t)input_number(body, "interval_ms");
    protection.failover_s = (uint32_t)input_number(body, "failover_s");
    protection.takeover_s = (uint32_t)input_number(body, "takeover_s");
    protection.max_loss_ms = (uint32_t)input_number(body, "max_loss_ms");
    protection.sync = json_is_true(json_object_get(body, "sync"));
    protection.no_sync = json_is_false(json_object_get(body, "sync"));
    request.protection = json_is_true(json_object_get(body, "enabled")) ? &protection : NULL;
    if (!input_has(body, "enabled") || (request.protection == NULL && json_object_size(body) > 1)) {
        api_refuse_input(call, "for example {\"enabled\":true}",
                         "the body must have enabled, and other fields only if it is true");
    } else if (protection.sync && protection.max_loss_ms != 0) {
        api_refuse_input(call, "", "sync contradicts max_loss_ms");
    } else {
        changes_edit(api, call, &request);
    }
    json_decref(body);
}

void api_share_app(struct api *api, struct http_call *call, const char *rest)
{
    static const struct input_field fields[] = {{"add", .type = INPUT_TEXTS},
                                                {"remove", .type = INPUT_TEXTS},
                                                {"with_databases", .type = INPUT_BOOLEAN}};
    Fly__V1__ChangeAppRequest request =
        request_for(rest, FLY__V1__APP_CHANGE__APP_CHANGE_COLLABORATORS);
    json_t *body = changes_input(call, rest, fields, FLY_ARRAY_COUNT(fields));
    char *added[INPUT_ITEMS_MAX];
    char *removed[INPUT_ITEMS_MAX];

    if (body == NULL) {
        return;
    }
    request.n_add = input_texts(body, "add", added);
    request.add = added;
    request.n_remove = input_texts(body, "remove", removed);
    request.remove = removed;
    if (request.n_add + request.n_remove == 0) {
        api_refuse_input(call, "for example {\"add\":[\"ci\"]}",
                         "the body must name at least one user in add or remove");
    } else {
        changes_edit_unit(api, call, &request,
                          json_is_true(json_object_get(body, "with_databases")));
    }
    json_decref(body);
}

/* `counts` maps process names to counts. The name "" is the main process. */
static void scale_counts(struct api *api, struct http_call *call, const char *app, json_t *counts)
{
    Fly__V1__ChangeAppRequest request = request_for(app, FLY__V1__APP_CHANGE__APP_CHANGE_SCALE);
    Fly__V1__AppCount items[INPUT_ITEMS_MAX];
    Fly__V1__AppCount *list[INPUT_ITEMS_MAX];
    const char *process = NULL;
    const json_t *count = NULL;

    request.counts = list;
    json_object_foreach(counts, process, count)
    {
        Fly__V1__AppCount *item = &items[request.n_counts];
        fly__v1__app_count__init(item);
        item->process = (char *)(uintptr_t)process;
        item->count = (uint32_t)json_integer_value(count);
        list[request.n_counts++] = item;
    }
    changes_edit(api, call, &request);
}

/* Another size is a new release. */
static void scale_size(struct api *api, struct http_call *call, const char *app, const json_t *body)
{
    Fly__V1__StartDeployRequest request = FLY__V1__START_DEPLOY_REQUEST__INIT;
    uint32_t count = (uint32_t)input_number(body, "copies");

    request.action = FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_SCALE;
    request.app = (char *)(uintptr_t)app;
    request.process = input_text(body, "process");
    request.n_count = input_has(body, "copies");
    request.count = &count;
    const uint32_t millicores = input_millicores(body, "cores");
    request.cores = millicores % MILLICORES == 0 ? millicores / MILLICORES : 0;
    request.millicores = request.cores == 0 ? millicores : 0;
    request.allow_downtime = json_is_true(json_object_get(body, "allow_downtime"));
    request.memory_bytes = input_number(body, "memory_mb") * INPUT_MB;
    deploys_start(api, call, &request);
}

void api_scale_app(struct api *api, struct http_call *call, const char *rest)
{
    static const struct input_field fields[] = {{"copies", INPUT_NUMBER, 0, INPUT_COPIES_MAX},
                                                {"processes", INPUT_COUNTS, 0, INPUT_COPIES_MAX},
                                                {"process", .type = INPUT_TEXT},
                                                {"memory_mb", INPUT_NUMBER, 1, INT32_MAX},
                                                {"cores", .type = INPUT_CORES},
                                                {"allow_downtime", .type = INPUT_BOOLEAN}};
    json_t *body = changes_input(call, rest, fields, FLY_ARRAY_COUNT(fields));

    if (body == NULL) {
        return;
    }
    json_t *processes = json_object_get(body, "processes");
    if (processes != NULL && json_object_size(body) > 1) {
        api_refuse_input(call, "send two requests",
                         "processes cannot be combined with copies, memory_mb or cores");
    } else if (input_has(body, "memory_mb") || input_has(body, "cores")) {
        scale_size(api, call, rest, body);
    } else if (input_has(body, "copies")) {
        json_t *counts =
            json_pack("{s:O}", input_text(body, "process"), json_object_get(body, "copies"));
        FLY_CHECK(counts != NULL);
        scale_counts(api, call, rest, counts);
        json_decref(counts);
    } else if (json_object_size(processes) > 0) {
        scale_counts(api, call, rest, processes);
    } else if (input_has(body, "process")) {
        api_refuse_input(call, "", "process needs copies, memory_mb or cores");
    } else {
        /* Without settings, the route restores the declared counts. */
        const Fly__V1__ChangeAppRequest request =
            request_for(rest, FLY__V1__APP_CHANGE__APP_CHANGE_START);
        changes_edit(api, call, &request);
    }
    json_decref(body);
}
