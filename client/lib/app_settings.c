#include "client/lib/app_settings.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/model/health_settings.h"

#define PROGRAM_SETTING(take, show, ...) {__VA_ARGS__},
#define DEPLOY_SETTING(take, show, ...) {__VA_ARGS__},
const struct app_setting app_settings[] = {
#include "client/lib/app_setting_rows.h"
};
const size_t app_setting_count = FLY_ARRAY_COUNT(app_settings);

const struct app_setting_group app_setting_groups[SETTING_GROUP_COUNT] = {
    [SETTING_GROUP_GENERAL] = {"general", "Name and placement"},
    [SETTING_GROUP_RESOURCES] = {"resources", "Resources"},
    [SETTING_GROUP_PROGRAM] = {"program", "Program"},
    [SETTING_GROUP_HEALTH] = {"health", "Health checks"},
    [SETTING_GROUP_NETWORK] = {"network", "Network"},
    [SETTING_GROUP_STORAGE] = {"storage", "Storage"},
    [SETTING_GROUP_BUILD] = {"build", "Source and build"},
    [SETTING_GROUP_REMOVAL] = {"removal", "Removals"},
    [SETTING_GROUP_ROLLOUT] = {"rollout", "Rollout"},
};

_Static_assert(FLY_ARRAY_COUNT(app_settings) <= APP_SETTINGS_MAX, "lists have room for each row");

const struct app_setting *app_setting_find(const char *name)
{
    for (size_t i = 0; i < app_setting_count; i++) {
        if (strcmp(app_settings[i].name, name) == 0) {
            return &app_settings[i];
        }
    }
    return NULL;
}

const struct app_setting *app_setting_named(const char *name)
{
    const struct app_setting *setting = app_setting_find(name);

    FLY_CHECK(setting != NULL);
    return setting;
}

const char *app_setting_key(const struct app_setting *setting, char out[static SETTING_KEY_SIZE])
{
    (void)snprintf(out, SETTING_KEY_SIZE, "%s", setting->name);
    for (char *at = strchr(out, '-'); at != NULL; at = strchr(at, '-')) {
        *at = '_';
    }
    return out;
}

const char *app_setting_api_name(const struct app_setting *setting,
                                 char out[static SETTING_KEY_SIZE])
{
    return setting->api_name != NULL ? setting->api_name : app_setting_key(setting, out);
}

bool app_setting_is_of_process(const struct app_setting *setting)
{
    return setting->scope != SETTING_OF_DEPLOY && setting->scope != SETTING_OF_APP;
}

bool app_setting_has_field(const struct app_setting *setting, bool changes_app)
{
    if (!changes_app) {
        return setting->has_field;
    }
    return setting->has_field &&
           (setting->type == SETTING_WORDS || setting->type == SETTING_LIST ||
            setting->scope == SETTING_OF_DEPLOY || strcmp(setting->name, "public") == 0);
}

/* NULL: the value is neither a text nor a whole number. */
static json_t *text_of(const json_t *value)
{
    if (json_is_integer(value)) {
        return json_sprintf("%" JSON_INTEGER_FORMAT, json_integer_value(value));
    }
    return json_is_string(value) ? json_copy((json_t *)(uintptr_t)value) : NULL;
}

const char *app_setting_read(const struct app_setting *setting, const json_t *value,
                             json_t *options)
{
    if (setting->type == SETTING_FLAG) {
        if (json_is_true(value)) {
            (void)json_object_set_new(options, setting->name, json_string(""));
        }
        return json_is_boolean(value) ? NULL : "must be true or false";
    }
    if (setting->type != SETTING_LIST) {
        return json_object_set_new(options, setting->name, text_of(value)) == 0
                   ? NULL
                   : "must be a text or a whole number";
    }
    json_t *list = json_array();
    bool valid = json_is_array(value);
    for (size_t i = 0; valid && i < json_array_size(value); i++) {
        valid = json_array_append_new(list, text_of(json_array_get(value, i))) == 0;
    }
    if (valid && json_array_size(list) > 0) {
        (void)json_object_set(options, setting->name, list);
    }
    json_decref(list);
    return valid ? NULL : "must be a list of texts";
}

static const char *advise(const char *key, char out[static SETTING_REASON_SIZE])
{
    (void)snprintf(out, SETTING_REASON_SIZE, "use %s", key);
    return out;
}

static const char *refuse_unset(const struct app_setting *setting, bool is_project)
{
    if (setting->removal != NULL) {
        return setting->removal;
    }
    if (setting->kept == SETTING_NOT_KEPT) {
        return "later deploys do not keep it";
    }
    /* --unset command lets a directory's Compose file replace a program with a command, and
     * --unset private lifts the limits of a project's failed first deploy. */
    return is_project && setting->type != SETTING_WORDS && strcmp(setting->name, "private") != 0
               ? setting->not_for_compose
               : NULL;
}

static const char *refuse_in_file(const struct app_setting *setting, bool is_project,
                                  char out[static SETTING_REASON_SIZE])
{
    const char *own_key = is_project ? setting->compose_key : setting->toml_key;
    char key[SETTING_KEY_SIZE];

    if (is_project && setting->not_for_compose != NULL) {
        return setting->not_for_compose;
    }
    if (own_key != NULL) {
        return is_project || strcmp(own_key, app_setting_key(setting, key)) != 0
                   ? advise(own_key, out)
                   : NULL;
    }
    if (setting->scope == SETTING_OF_DEPLOY) {
        return "it is an option of one deploy";
    }
    return setting->kept == SETTING_KEPT_BY_PROJECT ? "it chooses the files to read"
                                                    : setting->not_in_files;
}

static const char *refuse_in_apps_set(const struct app_setting *setting, bool is_project)
{
    if (setting->not_in_apps_set != NULL) {
        return setting->not_in_apps_set;
    }
    if (setting->kept == SETTING_KEPT_BY_PROJECT) {
        return "it chooses the files to read, so only a deploy changes it";
    }
    /* The command changes a service's size, volumes and ports, until its file states them. */
    const bool changes_services =
        setting->kept != SETTING_KEPT_AS_OPTION || strcmp(setting->name, "publish") == 0;
    return is_project && !changes_services ? setting->not_for_compose : NULL;
}

const char *app_setting_refusal(const struct app_setting *setting, enum setting_entry entry,
                                bool is_project, char out[static SETTING_REASON_SIZE])
{
    char key[SETTING_KEY_SIZE];

    if (entry == SETTING_IN_UNSET) {
        return refuse_unset(setting, is_project);
    }
    if (entry == SETTING_IN_APPS_SET) {
        return refuse_in_apps_set(setting, is_project);
    }
    if (setting->type == SETTING_STATE) {
        return "it can only be unset";
    }
    if (setting->alias_of != NULL && (entry == SETTING_IN_FILE || entry == SETTING_IN_API)) {
        (void)snprintf(out, SETTING_REASON_SIZE, "set %s to %s",
                       app_setting_key(app_setting_named(setting->alias_of), key),
                       setting->alias_value);
        return out;
    }
    if (entry == SETTING_IN_FILE) {
        return refuse_in_file(setting, is_project, out);
    }
    if (entry == SETTING_IN_API && setting->not_in_api != NULL) {
        return setting->not_in_api;
    }
    return is_project ? setting->not_for_compose : NULL;
}
