#include "client/deploy/kept/record.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/deploy/kept/persistent.h"
#include "client/lib/output/text.h"
#include "client/workload/program_settings.h"
#include "proto/base/check.h"
#include "proto/base/shell_word.h"

void record_set(json_t *options, const char *option, const char *value)
{
    if (json_object_set_new(options, option, json_string(value != NULL ? value : "")) != 0) {
        command_usage("--%s: the value is not UTF-8 text", option);
    }
}

void record_set_command(json_t *options, char *const *words, size_t count)
{
    json_t *list = json_array();

    FLY_CHECK(json_object_set_new(options, "command", list) == 0);
    if (count > WORKLOAD_WORDS_MAX) {
        command_usage(
            "the command has %zu arguments; the limit is %d: put the command into a script", count,
            WORKLOAD_WORDS_MAX);
    }
    for (size_t i = 0; i < count; i++) {
        if (json_array_append_new(list, json_string(words[i])) != 0) {
            command_usage("the command after -- is not UTF-8 text");
        }
    }
}

void record_append(json_t *options, const char *option, const char *value)
{
    if (json_object_get(options, option) == NULL) {
        FLY_CHECK(json_object_set_new(options, option, json_array()) == 0);
    }
    if (json_array_append_new(json_object_get(options, option), json_string(value)) != 0) {
        command_usage("--%s: the value is not UTF-8 text", option);
    }
}

void record_take(const struct app_setting *setting, const json_t *value, struct launch_input *input)
{
    if (json_is_string(value)) {
        workload_setting_take(setting, json_string_value(value), input);
    }
    for (size_t i = 0; json_is_string(json_array_get(value, i)); i++) {
        workload_setting_take(setting, json_string_value(json_array_get(value, i)), input);
    }
}

void record_apply(json_t *options, struct launch_input *input, struct command *command)
{
    static char *words[WORKLOAD_WORDS_MAX + 1];
    const json_t *list = json_object_get(options, "command");

    for (size_t i = 0; i < app_setting_count; i++) {
        if (app_settings[i].kept == SETTING_KEPT_AS_OPTION) {
            record_take(&app_settings[i], json_object_get(options, app_settings[i].name), input);
        }
    }
    for (size_t i = 0; i < WORKLOAD_WORDS_MAX && json_is_string(json_array_get(list, i)); i++) {
        words[i] = (char *)(uintptr_t)json_string_value(json_array_get(list, i));
        command->program = words;
        command->program_count = i + 1;
    }
}

static bool has(const json_t *options, const char *option)
{
    return json_object_get(options, option) != NULL;
}

/* Whether the new options remove the check that this earlier --health-* option was for. */
static bool loses_its_check(const struct record_change *change, bool becomes_worker,
                            const char *option)
{
    const char *how = json_string_value(json_object_get(change->given, "health"));

    if (strcmp(option, "health-header") == 0 && (how != NULL || has(change->unset, "health"))) {
        return (how != NULL ? how : change->file_health)[0] != '/';
    }
    return strncmp(option, "health-", strlen("health-")) == 0 &&
           (becomes_worker || (how != NULL && strcmp(how, "none") == 0));
}

void record_remove_decided(const struct record_change *change, json_t *earlier)
{
    const json_t *given = change->given;
    const bool becomes_worker = has(given, "worker") && !has(earlier, "worker");
    const char *name = NULL;
    json_t *value = NULL;
    void *next = NULL;

    json_object_foreach_safe(earlier, next, name, value)
    {
        if (has(given, name) || has(change->unset, name) ||
            loses_its_check(change, becomes_worker, name)) {
            (void)json_object_del(earlier, name);
        }
    }
    const char *how = json_string_value(json_object_get(earlier, "health"));
    if (has(given, "health-cmd") && how != NULL && strcmp(how, "none") == 0) {
        (void)json_object_del(earlier, "health");
    }
    if (has(given, "worker")) {
        (void)json_object_del(earlier, "port");
        (void)json_object_del(earlier, "sleep");
        (void)json_object_del(earlier, "health");
    }
    if (has(given, "port") || has(given, "health") || has(change->unset, "command")) {
        (void)json_object_del(earlier, "worker");
    }
}

char *record_shell_text(const json_t *words)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    FLY_CHECK(out != NULL);
    for (size_t i = 0; json_is_string(json_array_get(words, i)); i++) {
        (void)fputs(i > 0 ? " " : "", out);
        text_put_shell_word(out, json_string_value(json_array_get(words, i)));
    }
    FLY_CHECK(fclose(out) == 0);
    return text;
}

void record_describe(json_t *options, json_t *lines)
{
    const char *name = NULL;
    json_t *value = NULL;

    json_object_foreach(options, name, value)
    {
        char *words = record_shell_text(value);
        (void)json_array_append_new(
            lines, strcmp(name, "command") == 0 ? json_sprintf("the command %s", words)
                   : json_string_length(value) == 0
                       ? json_sprintf("--%s", name)
                       : json_sprintf("--%s %s", name, json_string_value(value)));
        free(words);
    }
}

json_t *record_read(const struct variables *variables)
{
    const Fly__V1__Variable *variable = variables_get(variables, RECORD_VARIABLE);

    return variable != NULL ? json_loads(variable->value, 0, NULL) : NULL;
}

void record_write(struct variables *variables, json_t *options, const char *origin,
                  const char *repository, json_t *processes, json_t *runtime)
{
    static char *text; /* `variables` borrows it */
    Fly__V1__Variable variable = FLY__V1__VARIABLE__INIT;
    json_t *record = json_pack("{s:O,s:s,s:s*,s:O,s:o*}", "options", options, "origin", origin,
                               "repository", repository[0] != '\0' ? repository : NULL, "processes",
                               processes, "runtime", runtime);

    (void)variables_drop(variables, RECORD_VARIABLE);
    free(text);
    variable.name = (char *)(uintptr_t)RECORD_VARIABLE;
    variable.value = text = json_dumps(record, JSON_COMPACT | JSON_SORT_KEYS);
    FLY_CHECK(variable.value != NULL);
    if (variables->count < WORKLOAD_VARIABLES_MAX) { /* else the next deploy infers the options */
        variables_take_over(variables, &variable);
    }
    json_decref(record);
}

void record_replace(struct variables *variables, const json_t *record)
{
    Fly__V1__Variable variable = FLY__V1__VARIABLE__INIT;
    char *text = json_dumps(record, JSON_COMPACT | JSON_SORT_KEYS);

    FLY_CHECK(text != NULL);
    variable.name = (char *)(uintptr_t)RECORD_VARIABLE;
    variable.value = (char *)(uintptr_t)json_string_value(persistent_hold(json_string(text)));
    variables_replace(variables, &variable);
    free(text);
}

/* --- values from a file --- */

enum { FILE_MEMBER_SIZE = sizeof "file_" + SETTING_KEY_SIZE };

static const char *file_member(const struct app_setting *setting, char out[static FILE_MEMBER_SIZE])
{
    char key[SETTING_KEY_SIZE];

    (void)snprintf(out, FILE_MEMBER_SIZE, "file_%s", app_setting_key(setting, key));
    return out;
}

bool record_add_file_values(json_t *record, const json_t *from_file)
{
    char member[FILE_MEMBER_SIZE];
    bool added = false;

    for (size_t i = 0; i < app_setting_count; i++) {
        const struct app_setting *setting = &app_settings[i];
        json_t *value = json_object_get(from_file, setting->name);
        if (setting->records_file_value &&
            json_object_set(record, file_member(setting, member), value) == 0) {
            added = true;
        }
    }
    return added;
}

const json_t *record_file_value(const json_t *record, const struct app_setting *setting)
{
    char member[FILE_MEMBER_SIZE];

    return json_object_get(record, file_member(setting, member));
}

const json_t *record_value(const json_t *record, const struct app_setting *setting)
{
    const json_t *option = json_object_get(json_object_get(record, "options"), setting->name);

    return option != NULL ? option : record_file_value(record, setting);
}

/* --- releases without a record --- */

/* The inverse of record_shell_text. NULL: `text` did not come from a command line. */
static json_t *split_shell_text(const char *text)
{
    json_t *words = json_array();
    char word[APP_TEXT_SIZE];
    size_t size = 0;
    bool quoted = false;

    for (const char *at = text; size < sizeof word; at++) {
        if (*at == '\0' || (*at == ' ' && !quoted)) {
            (void)json_array_append_new(words, json_stringn(size > 0 ? word : "", size));
            size = 0;
        } else if (*at == '\'') {
            quoted = !quoted;
        } else {
            at += !quoted && at[0] == '\\' && at[1] == '\'';
            word[size++] = *at;
        }
        if (*at == '\0') {
            break;
        }
    }
    char *again = record_shell_text(words);
    if (strcmp(again, text) != 0) {
        json_decref(words);
        words = NULL;
    }
    free(again);
    return words;
}

json_t *record_infer(const Fly__V1__Workload *workload, const struct app *detected)
{
    json_t *options = json_object();
    const char *health = workload->health;
    const bool image = workload->image != NULL;
    const char *start =
        !image && workload->n_command == 3 ? app_script_command(workload->command[2]) : NULL;
    /* a program without a known port got the health check "any" */
    const bool any_port = strcmp(health, "any") == 0 && (image || workload->port == APP_PORT);
    const bool default_port = !image && detected->port == 0 && workload->port == APP_PORT &&
                              (health[0] != '\0' || workload_is_site(workload));
    char number[32];

    if (workload->port != 0 && workload->port != detected->port && !any_port && !default_port) {
        (void)snprintf(number, sizeof number, "%u", workload->port);
        record_set(options, "port", number);
    }
    if (health[0] != '\0' && !any_port && strcmp(health, detected->health) != 0) {
        record_set(options, "health", health);
    }
    if (start != NULL && strcmp(start, detected->start) != 0 &&
        (strcmp(start, APP_OLD_DJANGO_START) != 0 || detected->basis != APP_BY_DJANGO)) {
        (void)json_object_set_new(options, "command", split_shell_text(start));
    }
    if (workload->disk_bytes != 0) {
        (void)snprintf(number, sizeof number, "%lluMB",
                       (unsigned long long)(workload->disk_bytes + 999999) / 1000000);
        record_set(options, "disk", number);
    }
    if (workload->open) {
        record_set(options, "open", NULL);
    }
    return options;
}
