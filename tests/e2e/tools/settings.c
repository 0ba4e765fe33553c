/*
 * settings - prints the table of app settings as JSON, with what each entry point refuses. For
 * deploy/settings_reference.py and deploy/settings.sh.
 */
#include <stdio.h>

#include "client/lib/app_settings.h"

static const char *const types[] = {
    [SETTING_TEXT] = "text",   [SETTING_CHOICE] = "choice", [SETTING_NUMBER] = "number",
    [SETTING_FLAG] = "flag",   [SETTING_LIST] = "list",     [SETTING_VARIABLES] = "variables",
    [SETTING_CORES] = "cores", [SETTING_MEMORY] = "memory", [SETTING_WORDS] = "words",
    [SETTING_STATE] = "state"};
static const char *const scopes[] = {[SETTING_OF_DEPLOY] = "deploy",
                                     [SETTING_OF_APP] = "app",
                                     [SETTING_OF_MAIN_PROCESS] = "main process",
                                     [SETTING_OF_MAIN_CODE] = "main code",
                                     [SETTING_OF_EACH_PROCESS] = "each process"};
static const char *const keepings[] = {[SETTING_NOT_KEPT] = NULL,
                                       [SETTING_KEPT_AS_OPTION] = "option",
                                       [SETTING_KEPT_BY_PROJECT] = "project",
                                       [SETTING_KEPT_BY_APP] = "app"};

static json_t *describe_kind(const struct app_setting *setting, bool is_project)
{
    static const char *const entries[] = {[SETTING_IN_DEPLOY] = "deploy",
                                          [SETTING_IN_APPS_SET] = "set",
                                          [SETTING_IN_UNSET] = "unset",
                                          [SETTING_IN_FILE] = "file",
                                          [SETTING_IN_API] = "api"};
    json_t *refusals = json_object();
    char text[SETTING_REASON_SIZE];

    for (size_t i = 0; i < sizeof entries / sizeof entries[0]; i++) {
        const char *reason = app_setting_refusal(setting, (enum setting_entry)i, is_project, text);
        (void)json_object_set_new(refusals, entries[i], json_string(reason));
    }
    return json_pack("{s:o,s:s?,s:s?}", "refusals", refusals, "own_key",
                     is_project ? setting->compose_key : setting->toml_key, "default",
                     is_project ? setting->service_default : setting->program_default);
}

static json_t *describe(const struct app_setting *setting)
{
    char key[SETTING_KEY_SIZE];
    char api_name[SETTING_KEY_SIZE];

    return json_pack("{s:s,s:s,s:s,s:s?,s:s,s:s?,s:s,s:s,s:s?,s:i,s:b,s:b,s:b,s:b,s:o,s:o,s:s,"
                     "s:i,s:s,s:s?,s:s?}",
                     "name", setting->name, "key", app_setting_key(setting, key), "api_name",
                     app_setting_api_name(setting, api_name), "value_name", setting->value_name,
                     "help", setting->help, "example", setting->example, "type",
                     types[setting->type], "scope", scopes[setting->scope], "kept",
                     keepings[setting->kept], "max", (int)setting->max, "needs_source",
                     setting->needs_source, "needs_port", setting->needs_port, "detected",
                     setting->detected, "has_field", setting->has_field, "program",
                     describe_kind(setting, false), "project", describe_kind(setting, true),
                     "label", setting->label, "group", (int)setting->group, "group_title",
                     app_setting_groups[setting->group].title, "alias_of", setting->alias_of,
                     "removal", setting->removal);
}

int main(void)
{
    json_t *rows = json_array();

    for (size_t i = 0; i < app_setting_count; i++) {
        (void)json_array_append_new(rows, describe(&app_settings[i]));
    }
    const int failed = json_dumpf(rows, stdout, JSON_INDENT(1));
    json_decref(rows);
    return failed != 0;
}
