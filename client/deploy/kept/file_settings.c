#include "client/deploy/kept/file_settings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/cli/command.h"
#include "client/cli/say.h"
#include "client/cli/usage.h"
#include "client/lib/app_settings.h"
#include "client/workload/program_settings.h"
#include "proto/base/check.h"

/* "fly.toml:12: internal_port"; NULL: no file has the setting. */
static const char *place_of(const struct app *app, const char *option)
{
    return json_string_value(json_object_get(app->places, option));
}

static void note_override(struct app *app, const char *option)
{
    const char *place = place_of(app, option);

    if (place != NULL) {
        (void)json_array_append_new(
            app->notes,
            strcmp(option, "command") == 0
                ? json_sprintf("%s is ignored: the command after -- overrides it", place)
                : json_sprintf("%s is ignored: --%s overrides it", place, option));
    }
}

/* The file may repeat the value of a name, a region, a size or a port without a note. */
static bool is_overridden(const struct app *app, const json_t *options,
                          const struct launch_input *input, const char *name)
{
    const struct {
        const char *name;
        bool differs;
    } compared[] = {
        {"name", app->name[0] != '\0' && strcmp(input->name, app->name) != 0},
        {"region", input->region[0] != '\0' &&
                       strcasecmp(input->region, app_scalar_text(app, "region")) != 0},
        {"count", input->count != 0 && input->count != app->count},
        {"cores", input->cores != 0 && app->cores != 0},
        {"memory", input->memory_bytes != 0 && app->memory_bytes != 0 &&
                       input->memory_bytes != app->memory_bytes},
        {"command", app->command != NULL && app->process[0] == '\0'},
        {"port",
         json_object_get(options, "port") != NULL && input->program.workload.port != app->port},
    };

    for (size_t i = 0; i < FLY_ARRAY_COUNT(compared); i++) {
        if (strcmp(compared[i].name, name) == 0) {
            return compared[i].differs;
        }
    }
    return json_object_get(options, name) != NULL;
}

void file_settings_note_overrides(struct app *app, const json_t *options,
                                  const struct launch_input *input)
{
    for (size_t i = 0; i < app_setting_count; i++) {
        const struct app_setting *setting = &app_settings[i];
        const char *place = setting->toml_key != NULL ? place_of(app, setting->name) : NULL;
        /* A worker's check comes from health_cmd, which the file's times do not reach. */
        const bool is_of_server =
            setting->needs_port || strncmp(setting->name, "health-", strlen("health-")) == 0;
        if (place != NULL && is_of_server && app->worker) {
            (void)json_array_append_new(
                app->notes, json_sprintf("%s is ignored: the main process is a worker", place));
        } else if (place != NULL && is_overridden(app, options, input, setting->name)) {
            note_override(app, setting->name);
        }
    }
}

void file_settings_take_scalars(const struct app *app, const json_t *options,
                                struct launch_input *input)
{
    const bool is_worker = json_object_get(options, "worker") != NULL;

    for (size_t i = 0; i < app_setting_count; i++) {
        const struct app_setting *setting = &app_settings[i];
        const char *text = app_scalar_text(app, setting->name);
        const bool is_stated = text[0] != '\0' || app_turns_on(app, setting->name);
        const bool is_ignored = json_object_get(options, setting->name) != NULL ||
                                (is_worker && strcmp(setting->name, "sleep") == 0);
        if (setting->field != NULL && is_stated && !is_ignored) {
            usage_set_place(place_of(app, setting->name));
            workload_setting_take(setting, text, input);
            usage_set_place(NULL);
        }
    }
}

void file_settings_take_variables(const struct app *app, struct variables *variables,
                                  const struct command *command)
{
    const char *name = NULL;
    json_t *value = NULL;

    json_object_foreach(app->env, name, value)
    {
        struct fly_error error = {0};
        const Fly__V1__Variable *given = variables_get(variables, name);
        char setting[APP_TEXT_SIZE];
        char *text = NULL;
        (void)snprintf(setting, sizeof setting, "env %s", name);
        const char *place = place_of(app, setting);
        if (place != NULL && given != NULL && strcmp(given->value, json_string_value(value)) != 0) {
            command_note(command,
                         "%s is ignored: an option, a secret or 'flyrpc env set' overrides it",
                         place);
        }
        FLY_CHECK(asprintf(&text, "%s=%s", name, json_string_value(value)) > 0);
        if (!variables_take_image(variables, text, &error)) {
            command_say(command, "ignored: %s", error.text);
        }
        free(text);
    }
}

static const char *or_null(const char *text)
{
    return text[0] != '\0' ? text : NULL;
}

json_t *file_settings_describe(const struct app *app)
{
    const struct app_check *check = &app->check;
    json_t *settings =
        json_pack("{s:s?,s:s?,s:s?,s:b,s:O,s:O,s:O,s:{s:I,s:I,s:I,s:O?}}", "primary_region",
                  or_null(app_scalar_text(app, "region")), "kill_timeout",
                  or_null(app_scalar_text(app, "stop-timeout")), "kill_signal",
                  or_null(app_scalar_text(app, "stop-signal")), "http2", app_turns_on(app, "http2"),
                  "env", app->env, "cron", app->cron, "mounts", app->mounts, "check", "interval_ms",
                  (json_int_t)check->interval_ms, "timeout_ms", (json_int_t)check->timeout_ms,
                  "grace_period_ms", (json_int_t)check->grace_period_ms, "headers", check->headers);

    FLY_CHECK(settings != NULL);
    return settings;
}
