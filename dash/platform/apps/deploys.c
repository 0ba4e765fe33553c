#include "dash/platform/apps/deploys.h"

#include "dash/api/input.h"
#include "dash/platform/apps/changes.h"
#include "dash/platform/apps/named_settings.h"
#include "dash/platform/platform_internal.h"
#include "fly/v1/deploys.rpc.h"
#include "proto/base/check.h"
#include "proto/base/reservation.h"

struct variables {
    Fly__V1__DeployVariable items[INPUT_VARIABLES_MAX];
    Fly__V1__DeployVariable *list[INPUT_VARIABLES_MAX];
};

/* Returns their number. The strings stay the body's. */
static size_t take_variables(const json_t *body, const char *field, struct variables *out)
{
    json_t *object = json_object_get(body, field);
    const char *name = NULL;
    const json_t *value = NULL;
    size_t count = 0;

    json_object_foreach(object, name, value)
    {
        fly__v1__deploy_variable__init(&out->items[count]);
        out->items[count].name = (char *)(uintptr_t)name;
        out->items[count].value = (char *)(uintptr_t)json_string_value(value);
        out->list[count] = &out->items[count];
        count++;
    }
    return count;
}

struct edits {
    Fly__V1__DeployFile items[INPUT_ITEMS_MAX];
    Fly__V1__DeployFile *list[INPUT_ITEMS_MAX];
};

static size_t take_edits(const json_t *body, struct edits *out)
{
    json_t *object = json_object_get(body, "edits");
    const char *path = NULL;
    const json_t *text = NULL;
    size_t count = 0;

    json_object_foreach(object, path, text)
    {
        fly__v1__deploy_file__init(&out->items[count]);
        out->items[count].path = (char *)(uintptr_t)path;
        out->items[count].text = (char *)(uintptr_t)json_string_value(text);
        out->list[count] = &out->items[count];
        count++;
    }
    return count;
}

bool deploys_enabled(const struct api *api, struct http_call *call)
{
    if (api->vms != NULL) {
        api_refuse(call,
                   &(struct api_refusal){
                       .status = 403,
                       .code = "QUOTA",
                       .message = "this dashboard has a VM limit, so app deployment is disabled",
                       .hint = "use flyrpc deploy instead"});
    }
    return api->vms == NULL;
}

bool deploys_admit(struct api *api, struct http_call *call)
{
    return deploys_enabled(api, call) && api_take_turn(api, call);
}

struct task *deploys_create_start(struct api *api, const struct http_call *call,
                                  const Fly__V1__StartDeployRequest *request,
                                  void (*ended)(struct task *task))
{
    struct task *task =
        task_create(api, http_token(call), &rpc_deploys_start, &request->base, ended);

    task->once = true;
    return task;
}

static void on_started(struct task *task)
{
    struct http_call *call = http_find(task->api->server, task->call);

    if (call != NULL && task->status != FLY_OK) {
        api_refuse_failure(call, &task->failure, true, NULL, NULL);
    } else if (call != NULL) {
        changes_started(task->api, call, ((const Fly__V1__Deploy *)task->reply.message)->id);
    }
    task_destroy(task);
}

void deploys_start(struct api *api, struct http_call *call,
                   const Fly__V1__StartDeployRequest *request)
{
    api_submit(call, deploys_create_start(api, call, request, on_started));
}

static void start_deploy(struct api *api, struct http_call *call, const json_t *body,
                         Fly__V1__DeployAction action, struct named_settings *settings)
{
    Fly__V1__StartDeployRequest request = FLY__V1__START_DEPLOY_REQUEST__INIT;
    uint32_t count = (uint32_t)input_number(body, "copies");
    struct variables env;
    struct variables secrets;
    struct edits edits;
    char *volumes[INPUT_ITEMS_MAX];
    char *command[INPUT_ITEMS_MAX];
    char *files[INPUT_ITEMS_MAX];
    char *profiles[INPUT_ITEMS_MAX];

    request.action = action;
    request.app = input_text(body, "name");
    request.archive_size = input_number(body, "archive_size");
    request.image = input_text(body, "image");
    request.git_url = input_text(body, "source");
    request.source_version = input_text(body, "source_version");
    request.n_edits = take_edits(body, &edits);
    request.edits = edits.list;
    request.branch = input_text(body, "branch");
    request.follow = json_is_true(json_object_get(body, "follow"));
    request.n_env = take_variables(body, "env", &env);
    request.env = env.list;
    request.keep_env = json_is_true(json_object_get(body, "keep_env"));
    request.n_secrets = take_variables(body, "secrets", &secrets);
    request.secrets = secrets.list;
    request.n_volumes = input_texts(body, "volumes", volumes);
    request.volumes = volumes;
    request.n_count = input_has(body, "copies");
    request.count = &count;
    const uint32_t millicores = input_millicores(body, "cores");
    request.cores = millicores % MILLICORES == 0 ? millicores / MILLICORES : 0;
    request.millicores = request.cores == 0 ? millicores : 0;
    request.allow_downtime = json_is_true(json_object_get(body, "allow_downtime"));
    request.memory_bytes = input_number(body, "memory_mb") * INPUT_MB;
    request.port = (uint32_t)input_number(body, "port");
    request.health = input_text(body, "health");
    request.region = input_text(body, "region");
    request.failover = input_text(body, "failover");
    request.pull = input_text(body, "pull");
    request.n_command = input_texts(body, "command", command);
    request.command = command;
    request.n_compose_files = input_texts(body, "compose_files", files);
    request.compose_files = files;
    request.n_profiles = input_texts(body, "profiles", profiles);
    request.profiles = profiles;
    request.worker = json_is_true(json_object_get(body, "worker"));
    request.public_ports = deploys_public(body);
    if (named_settings_take(settings, call, body, &request)) {
        deploys_start(api, call, &request);
    }
    named_settings_fini(settings);
}

static void deploy(struct api *api, struct http_call *call, Fly__V1__DeployAction action)
{
    enum { SOURCE_FIELDS = 7 };
    /* The first field of a name counts: here `follow` is a flag beside `branch`. */
    struct input_field fields[SOURCE_FIELDS + APP_SETTINGS_MAX] = {
        {"source", .type = INPUT_TEXT},
        {"image", .type = INPUT_TEXT},
        {"archive_size", INPUT_NUMBER, 1, HTTP_UPLOAD_MAX},
        {"source_version", .type = INPUT_TEXT},
        {"edits", .type = INPUT_VARIABLES},
        {"follow", .type = INPUT_BOOLEAN},
        {"keep_env", .type = INPUT_BOOLEAN},
    };
    struct named_settings settings = {.changes_app = false};
    const size_t count = SOURCE_FIELDS + named_settings_fields(&settings, fields + SOURCE_FIELDS);
    json_t *body = changes_params(call) ? input_body(call, fields, count) : NULL;

    if (body == NULL) {
        return;
    }
    const bool archive = input_has(body, "archive_size");
    const int sources = input_has(body, "source") + input_has(body, "image") + archive;
    if (sources > 1 || (sources == 0 && !input_has(body, "source_version"))) {
        api_refuse_input(call, "source is a git URL",
                         "the body must have exactly one of source, image and archive_size");
    } else if (archive && http_param_name(call, 0) != NULL) {
        api_refuse_input(call, "add wait to PUT /v1/changes/{id}/archive instead",
                         "wait cannot be combined with archive_size");
    } else {
        start_deploy(api, call, body, action, &settings);
    }
    json_decref(body);
}

void api_deploy_app(struct api *api, struct http_call *call, const char *rest)
{
    (void)rest;
    if (deploys_admit(api, call)) {
        deploy(api, call, FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_DEPLOY);
    }
}

void api_plan_app(struct api *api, struct http_call *call, const char *rest)
{
    (void)rest;
    if (deploys_enabled(api, call)) {
        deploy(api, call, FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_PLAN);
    }
}

static void act(struct api *api, struct http_call *call, const char *app,
                Fly__V1__DeployAction action, const struct input_field *fields, size_t count)
{
    Fly__V1__StartDeployRequest request = FLY__V1__START_DEPLOY_REQUEST__INIT;
    json_t *body = changes_input(call, app, fields, count);

    if (body != NULL) {
        request.action = action;
        request.app = (char *)(uintptr_t)app;
        request.restore_env = json_is_true(json_object_get(body, "restore_env"));
        request.with_data = json_is_true(json_object_get(body, "with_data"));
        request.skip_snapshot = json_is_true(json_object_get(body, "skip_snapshot"));
        request.release = (uint32_t)input_number(body, "release");
        request.allow_downtime = json_is_true(json_object_get(body, "allow_downtime"));
        deploys_start(api, call, &request);
    }
    json_decref(body);
}

void api_rollback_app(struct api *api, struct http_call *call, const char *rest)
{
    static const struct input_field fields[] = {{"release", INPUT_NUMBER, 1, UINT32_MAX},
                                                {"restore_env", .type = INPUT_BOOLEAN},
                                                {"with_data", .type = INPUT_BOOLEAN},
                                                {"skip_snapshot", .type = INPUT_BOOLEAN},
                                                {"allow_downtime", .type = INPUT_BOOLEAN}};

    act(api, call, rest, FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_ROLLBACK, fields,
        FLY_ARRAY_COUNT(fields));
}

void api_restart_app(struct api *api, struct http_call *call, const char *rest)
{
    act(api, call, rest, FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_RESTART, NULL, 0);
}

void api_check_images(struct api *api, struct http_call *call, const char *rest)
{
    act(api, call, rest, FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_CHECK_IMAGES, NULL, 0);
}

static void set_variables(struct api *api, struct http_call *call, const char *app, bool secret)
{
    static const struct input_field fields[] = {
        {"set", INPUT_VARIABLES, .max = INPUT_VARIABLES_MAX},
        {"unset", INPUT_TEXTS, .max = INPUT_VARIABLES_MAX},
        {"process", .type = INPUT_TEXT},
        {"allow_downtime", .type = INPUT_BOOLEAN}};
    Fly__V1__StartDeployRequest request = FLY__V1__START_DEPLOY_REQUEST__INIT;
    json_t *body = changes_input(call, app, fields, FLY_ARRAY_COUNT(fields));
    struct variables set;
    char *names[INPUT_VARIABLES_MAX];

    if (body == NULL) {
        return;
    }
    const size_t count = take_variables(body, "set", &set);
    request.app = (char *)(uintptr_t)app;
    request.n_names = input_texts(body, "unset", names);
    request.names = names;
    request.process = input_text(body, "process");
    request.allow_downtime = json_is_true(json_object_get(body, "allow_downtime"));
    if (secret) {
        request.action = count > 0 ? FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_SET_SECRETS
                                   : FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_UNSET_SECRETS;
        request.n_secrets = count;
        request.secrets = set.list;
    } else {
        request.action = count > 0 ? FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_SET_ENV
                                   : FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_UNSET_ENV;
        request.n_env = count;
        request.env = set.list;
    }
    if ((count > 0) == (request.n_names > 0)) {
        api_refuse_input(call,
                         "for example {\"set\":{\"NAME\":\"value\"}} or {\"unset\":[\"NAME\"]}",
                         "the body must have either set or unset, with at least one name");
    } else {
        deploys_start(api, call, &request);
    }
    json_decref(body);
}

void api_set_env(struct api *api, struct http_call *call, const char *rest)
{
    set_variables(api, call, rest, false);
}

void api_set_secrets(struct api *api, struct http_call *call, const char *rest)
{
    set_variables(api, call, rest, true);
}

Fly__V1__AppPublic deploys_public(const json_t *body)
{
    const json_t *value = json_object_get(body, "public");

    return json_is_true(value)    ? FLY__V1__APP_PUBLIC__APP_PUBLIC_ON
           : json_is_false(value) ? FLY__V1__APP_PUBLIC__APP_PUBLIC_OFF
                                  : FLY__V1__APP_PUBLIC__APP_PUBLIC_KEEP;
}
