#include "dash/platform/apps/named_settings.h"

#include <stdio.h>
#include <string.h>

#include "dash/api/api_internal.h"
#include "proto/base/reservation.h"

/* NULL: the route takes the setting. */
static const char *refusal(const struct named_settings *settings, const struct app_setting *setting,
                           char out[static SETTING_REASON_SIZE])
{
    const char *reason = app_setting_refusal(setting, SETTING_IN_API, false, out);

    return reason == NULL && settings->changes_app
               ? app_setting_refusal(setting, SETTING_IN_APPS_SET, false, out)
               : reason;
}

static struct input_field field_of(const struct app_setting *setting, const char *name,
                                   bool changes_app)
{
    switch (setting->type) {
    case SETTING_NUMBER:
        return (struct input_field){name, INPUT_NUMBER, 1, setting->max};
    case SETTING_MEMORY:
        return (struct input_field){name, changes_app ? INPUT_NUMBER_OR_SHARED : INPUT_NUMBER, 1,
                                    INT32_MAX};
    case SETTING_CORES:
        return (struct input_field){name,
                                    .type = changes_app ? INPUT_CORES_OR_SHARED : INPUT_CORES};
    case SETTING_FLAG:
        return (struct input_field){name, .type = INPUT_BOOLEAN};
    case SETTING_LIST:
    case SETTING_WORDS:
        return (struct input_field){name, .type = INPUT_TEXTS};
    case SETTING_VARIABLES:
        return (struct input_field){name, INPUT_VARIABLES, .max = INPUT_VARIABLES_MAX};
    case SETTING_TEXT:
    case SETTING_CHOICE:
    case SETTING_STATE:
        break;
    }
    /* A field of the request cannot be empty, but an option such as `entrypoint` can. */
    return (struct input_field){name, .type = setting->has_field ? INPUT_TEXT : INPUT_ANY_TEXT};
}

size_t named_settings_fields(struct named_settings *settings,
                             struct input_field out[static APP_SETTINGS_MAX])
{
    char text[SETTING_REASON_SIZE];

    for (size_t i = 0; i < app_setting_count; i++) {
        out[i] =
            field_of(&app_settings[i], app_setting_api_name(&app_settings[i], settings->keys[i]),
                     settings->changes_app);
        if (refusal(settings, &app_settings[i], text) != NULL) {
            out[i].type = INPUT_ANY;
        }
    }
    return app_setting_count;
}

/* Takes over `text`. */
static void add(json_t *pairs, const char *name, json_t *text)
{
    (void)json_array_append_new(pairs, json_pack("[s,o]", name, text));
}

/* A flag that is false removes a kept option. */
static void add_values(json_t *pairs, const struct app_setting *setting, const json_t *body,
                       const char *key)
{
    json_t *value = json_object_get(body, key);
    char cores[CORES_TEXT_SIZE];
    const char *name = NULL;
    json_t *item = NULL;

    if (json_is_true(value)) {
        add(pairs, setting->name, json_string(""));
    } else if (json_is_false(value) && setting->kept == SETTING_KEPT_AS_OPTION) {
        add(pairs, "unset", json_string(setting->name));
    } else if (json_is_number(value) && setting->type == SETTING_CORES) {
        add(pairs, setting->name,
            json_string(millicores_format(input_millicores(body, key), cores)));
    } else if (json_is_integer(value)) {
        add(pairs, setting->name,
            json_sprintf("%" JSON_INTEGER_FORMAT "%s", json_integer_value(value),
                         setting->type == SETTING_MEMORY ? "MB" : ""));
    } else if (json_is_string(value)) {
        add(pairs, setting->name, json_incref(value));
    }
    for (size_t i = 0; i < json_array_size(value); i++) {
        add(pairs, setting->name, json_incref(json_array_get(value, i)));
    }
    json_object_foreach(value, name, item)
    {
        add(pairs, setting->name, json_sprintf("%s=%s", name, json_string_value(item)));
    }
}

/* A caller who sends one means "none", but a list only adds to what the app keeps. A deploy still
 * takes an empty list in a field of its own, as released versions do. */
static bool is_misleading_list(const struct named_settings *settings,
                               const struct app_setting *setting, const json_t *value)
{
    return json_is_array(value) && json_array_size(value) == 0 &&
           setting->kept != SETTING_NOT_KEPT && (settings->changes_app || !setting->has_field);
}

static void refuse_empty_list(struct http_call *call, const struct app_setting *setting,
                              const char *key)
{
    char hint[SETTING_REASON_SIZE];

    if (strcmp(setting->name, "link") == 0) {
        (void)snprintf(hint, sizeof hint, "to remove links, name them in unlink");
    } else if (strcmp(setting->name, "volume") == 0) {
        (void)snprintf(hint, sizeof hint, "to remove volumes, name them in unmount");
    } else {
        (void)snprintf(hint, sizeof hint, "to remove the setting, send \"unset\":[\"%s\"]",
                       setting->name);
    }
    api_refuse_input(call, hint, "an empty list would remove nothing: omit %s", key);
}

bool named_settings_take(struct named_settings *settings, struct http_call *call,
                         const json_t *body, Fly__V1__StartDeployRequest *request)
{
    char text[SETTING_REASON_SIZE];

    settings->texts = json_array();
    for (size_t i = 0; i < app_setting_count; i++) {
        const struct app_setting *setting = &app_settings[i];
        const char *key = app_setting_api_name(setting, settings->keys[i]);
        const char *reason = refusal(settings, setting, text);
        if (reason != NULL && input_has(body, key)) {
            api_refuse_input(call, "", "%s does not apply here: %s", key, reason);
            return false;
        }
        if (is_misleading_list(settings, setting, json_object_get(body, key))) {
            refuse_empty_list(call, setting, key);
            return false;
        }
        if (!app_setting_has_field(setting, settings->changes_app)) {
            add_values(settings->texts, setting, body, key);
        }
    }
    if (json_array_size(settings->texts) > NAMED_SETTINGS_MAX) {
        api_refuse_input(call, "", "the settings are limited to %d values", NAMED_SETTINGS_MAX);
        return false;
    }
    request->options = settings->list;
    request->n_options = json_array_size(settings->texts);
    for (size_t i = 0; i < request->n_options; i++) {
        const json_t *pair = json_array_get(settings->texts, i);
        Fly__V1__DeployOption *option = &settings->options[i];
        fly__v1__deploy_option__init(option);
        option->name = (char *)(uintptr_t)json_string_value(json_array_get(pair, 0));
        option->value = (char *)(uintptr_t)json_string_value(json_array_get(pair, 1));
        settings->list[i] = option;
    }
    return true;
}

void named_settings_fini(struct named_settings *settings)
{
    json_decref(settings->texts);
}
