/* fly_toml_groups - the key `processes`, which limits a table of fly.toml to some processes. */
#include <string.h>
#include <strings.h>

#include "client/source/detect/app_parts.h"

json_t *fly_toml_others(const struct app *app)
{
    return app->others != NULL ? (json_t *)(uintptr_t)app->others : app->processes;
}

static bool is_other(const struct app *app, const char *declared)
{
    char name[APP_PROCESS_NAME_SIZE];

    return declared != NULL && app_process_name(declared, name) &&
           json_object_get(fly_toml_others(app), name) != NULL;
}

bool fly_toml_applies(const struct app *app, const json_t *table, const char *process)
{
    const json_t *names = json_object_get(table, "processes");

    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        if (name != NULL &&
            (process[0] != '\0' ? strcasecmp(name, process) == 0 : !is_other(app, name))) {
            return true;
        }
    }
    return json_array_size(names) == 0;
}

bool fly_toml_names_other(const struct app *app, const json_t *table)
{
    const json_t *names = json_object_get(table, "processes");

    for (size_t i = 0; i < json_array_size(names); i++) {
        if (is_other(app, json_string_value(json_array_get(names, i)))) {
            return true;
        }
    }
    return false;
}

void fly_toml_take_group(const struct app_file *file, json_t *table, const char *process,
                         const char *main_only)
{
    const unsigned line = toml_line(&file->toml, table, "processes");
    const json_t *names = json_object_get(table, "processes");

    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        if (name == NULL) {
            return;
        }
        if (is_other(file->app, name)) {
            if (main_only != NULL) {
                app_note(file, line, "%.64s is not the main process: %s", name, main_only);
            }
        } else if (process[0] != '\0' && strcasecmp(name, process) != 0) {
            app_note(file, line, "no process named %.64s is deployed", name);
        } else if (process[0] == '\0' && strcmp(name, "app") != 0 && strcmp(name, "web") != 0) {
            app_note(file, line, "[processes] lacks %.64s, so it is taken as the main process",
                     name);
        }
    }
    if (json_is_array(names)) {
        (void)json_object_del(table, "processes");
    }
}
