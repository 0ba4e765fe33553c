/* api_apps - apps, as `flyrpc deploy` has them: listed, deployed and changed for who asks. */
#include <stdio.h>
#include <string.h>

#include "dash/api/works.h"
#include "proto/base/check.h"
#include "proto/base/id.h"

enum { SOURCE_MAX = 1000, COPIES_MAX = 1000, NUMBER_SIZE = 24 };

/* One field of a body: a text, or a whole number from 1 on. */
struct field {
    const char *name;
    const char *option; /* "--memory=%MB": the value stands for "%" */
    int64_t max;        /* 0: a text */
    bool needed;
    char out[WORKS_ARGUMENT_SIZE]; /* "": it did not come */
};

static bool take_field(struct http_call *call, struct field *field, const json_t *value)
{
    const json_int_t number = json_integer_value(value);
    const char *text = json_string_value(value);
    char digits[NUMBER_SIZE];

    if (field->max != 0 && (number < 1 || number > field->max)) {
        api_refuse_input(call, "", "%s must be a whole number from 1 to %lld", field->name,
                         (long long)field->max);
        return false;
    }
    if (field->max == 0 &&
        (text == NULL || text[0] == '\0' || text[0] == '-' ||
         strlen(text) != json_string_length(value) || strlen(text) > SOURCE_MAX)) {
        api_refuse_input(call, "", "%s must be a string that does not begin with -", field->name);
        return false;
    }
    (void)snprintf(digits, sizeof digits, "%lld", (long long)number);
    const size_t before = strcspn(field->option, "%");
    (void)snprintf(field->out, sizeof field->out, "%.*s%s%s", (int)before, field->option,
                   field->max != 0 ? digits : text, field->option + before + 1);
    return true;
}

/* An object with nothing but these; none at all is an empty one. False: answered. */
static bool take_body(struct http_call *call, struct field *fields, size_t count)
{
    const struct fly_bytes body = http_body(call);
    json_t *all = body.size > 0
                      ? json_loadb((const char *)body.data, body.size, JSON_REJECT_DUPLICATES, NULL)
                      : json_object();
    const char *name = NULL;
    const json_t *value = NULL;
    bool good = json_is_object(all);

    if (!good) {
        api_refuse_input(call, "", "the body must be a JSON object");
    }
    json_object_foreach(all, name, value)
    {
        size_t i = 0;
        while (i < count && strcmp(fields[i].name, name) != 0) {
            i++;
        }
        if (good && i == count) {
            api_refuse_input(call, "see docs/openapi.json for the API reference",
                             "unknown field '%.40s'", name);
        }
        good = good && i < count && take_field(call, &fields[i], value);
    }
    for (size_t i = 0; good && i < count; i++) {
        if (fields[i].needed && fields[i].out[0] == '\0') {
            api_refuse_input(call, "", "%s is missing", fields[i].name);
            good = false;
        }
    }
    json_decref(all);
    return good;
}

/* `flyrpc COMMAND APP WORDS OPTIONS` */
static void change(struct api *api, struct http_call *call, const char *command, const char *app,
                   struct field *fields, size_t count)
{
    const char *arguments[WORKS_ARGUMENTS_MAX + 1] = {NULL};
    size_t at = 0;

    if (app != NULL && !fly_name_ok(app)) {
        api_refuse_input(call, "list apps with GET /v1/apps", "invalid app name '%.64s'", app);
        return;
    }
    if (!api_params(call, NULL, 0) || !take_body(call, fields, count)) {
        return;
    }
    const bool plans = strcmp(command, "plan") == 0;
    const bool deploys = plans || strcmp(command, "deploy") == 0;
    if (strcmp(command, "destroy") == 0) {
        arguments[at++] = "apps";
    }
    arguments[at++] = deploys ? "deploy" : command;
    if (app != NULL) {
        arguments[at++] = app;
    }
    for (size_t i = 0; i < count; i++) {
        if (fields[i].out[0] != '\0') {
            arguments[at++] = fields[i].out;
        }
    }
    if (deploys) { /* what strangers wrote is looked at in a VM */
        arguments[at++] = "--isolated";
    }
    if (plans) {
        arguments[at++] = "--plan";
    }
    works_begin(api->works, call, arguments, true);
}

void api_list_apps(struct api *api, struct http_call *call, const char *rest)
{
    (void)rest;
    if (api_params(call, NULL, 0)) {
        works_begin(api->works, call, (const char *const[]){"apps", NULL}, false);
    }
}

void api_list_releases(struct api *api, struct http_call *call, const char *rest)
{
    if (!fly_name_ok(rest)) {
        api_refuse_input(call, "list apps with GET /v1/apps", "invalid app name '%.64s'", rest);
    } else if (api_params(call, NULL, 0)) {
        works_begin(api->works, call, (const char *const[]){"releases", rest, NULL}, false);
    }
}

static void deploy(struct api *api, struct http_call *call, bool plan)
{
    struct field fields[] = {{"source", "%", 0, true, ""},
                             {"branch", "--branch=%", 0, false, ""},
                             {"name", "--name=%", 0, false, ""},
                             {"copies", "--count=%", COPIES_MAX, false, ""}};

    if (api->vms != NULL) {
        api_refuse(call,
                   &(struct api_refusal){
                       .status = 403,
                       .code = "QUOTA",
                       .message = "this dashboard has a VM limit, so app deployment is disabled",
                       .hint = "use flyrpc deploy instead"});
        return;
    }
    if (plan || api_take_turn(api, call)) {
        change(api, call, plan ? "plan" : "deploy", NULL, fields, FLY_ARRAY_COUNT(fields));
    }
}

void api_deploy_app(struct api *api, struct http_call *call, const char *rest)
{
    (void)rest;
    deploy(api, call, false);
}

void api_plan_app(struct api *api, struct http_call *call, const char *rest)
{
    (void)rest;
    deploy(api, call, true);
}

void api_rollback_app(struct api *api, struct http_call *call, const char *rest)
{
    struct field fields[] = {{"release", "%", UINT32_MAX, false, ""}};

    change(api, call, "rollback", rest, fields, FLY_ARRAY_COUNT(fields));
}

void api_scale_app(struct api *api, struct http_call *call, const char *rest)
{
    struct field fields[] = {{"copies", "%", COPIES_MAX, false, ""},
                             {"memory_mb", "--memory=%MB", INT32_MAX, false, ""},
                             {"cores", "--cores=%", 1024, false, ""}};

    change(api, call, "scale", rest, fields, FLY_ARRAY_COUNT(fields));
}

void api_restart_app(struct api *api, struct http_call *call, const char *rest)
{
    change(api, call, "restart", rest, NULL, 0);
}

void api_destroy_app(struct api *api, struct http_call *call, const char *rest)
{
    change(api, call, "destroy", rest, NULL, 0);
}

void api_get_change(struct api *api, struct http_call *call, const char *rest)
{
    if (api_params(call, NULL, 0)) {
        works_answer(api->works, call, rest);
    }
}
