/* setting_table - the routes from which the dashboard builds its forms for the settings of apps. */
#include <string.h>

#include "client/lib/app_settings.h"
#include "dash/api/input.h"
#include "dash/api/task.h"
#include "dash/platform/platform_internal.h"
#include "fly/v1/apps.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/model/ports/audience.h"

static const char *const types[] = {
    [SETTING_TEXT] = "text",   [SETTING_CHOICE] = "choice", [SETTING_NUMBER] = "number",
    [SETTING_FLAG] = "flag",   [SETTING_LIST] = "list",     [SETTING_VARIABLES] = "variables",
    [SETTING_CORES] = "cores", [SETTING_MEMORY] = "memory", [SETTING_WORDS] = "words",
    [SETTING_STATE] = "state"};

static json_t *refusal_json(const struct app_setting *setting, enum setting_entry entry,
                            bool is_project)
{
    char text[SETTING_REASON_SIZE];
    const char *reason = app_setting_refusal(setting, entry, is_project, text);

    return reason != NULL ? json_string(reason) : json_null();
}

static json_t *kind_json(const struct app_setting *setting, bool is_project)
{
    return json_pack("{s:s?,s:o,s:o,s:o}", "default",
                     is_project ? setting->service_default : setting->program_default,
                     "not_in_deploy", refusal_json(setting, SETTING_IN_API, is_project),
                     "not_in_settings", refusal_json(setting, SETTING_IN_APPS_SET, is_project),
                     "not_in_unset", refusal_json(setting, SETTING_IN_UNSET, is_project));
}

static json_t *setting_json(const struct app_setting *setting)
{
    /* In a request, `follow` is a flag beside `branch`. */
    const enum setting_type type =
        strcmp(setting->name, "follow") == 0 ? SETTING_FLAG : setting->type;
    char field[SETTING_KEY_SIZE];

    return json_pack(
        "{s:s,s:s,s:s,s:s,s:s,s:s?,s:s,s:s?,s:o,s:b,s:b,s:o,s:o}", "name", setting->name, "label",
        setting->label, "group", app_setting_groups[setting->group].name, "field",
        app_setting_api_name(setting, field), "type", types[type], "value_name",
        setting->value_name, "help", setting->help, "example", setting->example, "max",
        setting->max != 0 ? json_integer(setting->max) : json_null(), "kept",
        setting->kept != SETTING_NOT_KEPT, "of_process", app_setting_is_of_process(setting),
        "program", kind_json(setting, false), "project", kind_json(setting, true));
}

void api_describe_settings(struct api *api, struct http_call *call, const char *rest)
{
    char text[SETTING_REASON_SIZE];

    (void)api;
    (void)rest;
    if (!api_params(call, NULL, 0)) {
        return;
    }
    json_t *settings = json_array();
    for (size_t i = 0; i < app_setting_count; i++) {
        if (app_setting_refusal(&app_settings[i], SETTING_IN_API, false, text) == NULL) {
            api_append(&settings, setting_json(&app_settings[i]));
        }
    }
    json_t *groups = json_array();
    for (size_t i = 0; i < SETTING_GROUP_COUNT; i++) {
        api_append(&groups, json_pack("{s:s,s:s}", "name", app_setting_groups[i].name, "title",
                                      app_setting_groups[i].title));
    }
    api_reply(call, 200, NULL, json_pack("{s:o,s:o}", "settings", settings, "groups", groups));
}

static json_t *audience_json(const ProtobufCMessage *message)
{
    const struct entrance port = {.kind = ENTRANCE_STABLE_PORT,
                                  .lan_only = ((const Fly__V1__ListAppsReply *)message)->lan_only};

    return json_pack("{s:s}", "automatic_ports", audience_name(audience_of(port)));
}

void api_get_audience(struct api *api, struct http_call *call, const char *rest)
{
    const Fly__V1__ListAppsRequest request = FLY__V1__LIST_APPS_REQUEST__INIT;

    (void)rest;
    if (api_params(call, NULL, 0)) {
        api_forward(api, call, &rpc_apps_list, &request.base, audience_json);
    }
}

static json_t *stored_json(const ProtobufCMessage *reply)
{
    (void)reply;
    return json_pack("{s:b}", "stored", true);
}

void api_set_audience(struct api *api, struct http_call *call, const char *rest)
{
    static const struct input_field fields[] = {{"automatic_ports", .type = INPUT_TEXT}};
    Fly__V1__SetRequest request = FLY__V1__SET_REQUEST__INIT;
    json_t *body =
        api_params(call, NULL, 0) ? input_body(call, fields, FLY_ARRAY_COUNT(fields)) : NULL;

    (void)rest;
    if (body != NULL && !input_has(body, "automatic_ports")) {
        api_refuse_input(call, "its value is lan or everyone",
                         "the body must have the field automatic_ports");
    } else if (body != NULL) {
        request.automatic_ports = input_text(body, "automatic_ports");
        api_forward(api, call, &rpc_edge_set, &request.base, stored_json);
    }
    json_decref(body);
}
