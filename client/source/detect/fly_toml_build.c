/* fly_toml_build - the keys of [build] that configure a build. */
#include <string.h>

#include "client/source/detect/app_parts.h"

/* Also stores the key's place, such as "fly.toml:12", for later messages. */
static void store(const struct app_file *file, unsigned line, const char *key, json_t *value)
{
    struct app *app = file->app;

    if (app->build_settings == NULL) {
        app->build_settings = json_object();
    }
    (void)json_object_set_new(
        app->build_settings, key,
        json_pack("{s:o,s:o}", "value", value, "place", json_sprintf("%s:%u", file->name, line)));
}

static void take_text(const struct app_file *file, json_t *build, const char *key)
{
    const unsigned line = toml_line(&file->toml, build, key);
    json_t *value = app_take(build, key);

    if (json_string_length(value) > 0) {
        store(file, line, key, json_incref(value));
    } else if (value != NULL) {
        app_note(file, line, "%s is ignored: the value must be a non-empty string", key);
    }
    json_decref(value);
}

static void take_flag(const struct app_file *file, json_t *build, const char *key)
{
    const unsigned line = toml_line(&file->toml, build, key);

    if (json_is_boolean(json_object_get(build, key))) {
        store(file, line, key, app_take(build, key));
    }
}

static void take_args(const struct app_file *file, json_t *build)
{
    const unsigned line = toml_line(&file->toml, build, "args");
    json_t *table = json_object_get(build, "args");
    json_t *args = json_object();
    const char *name = NULL;
    json_t *value = NULL;
    void *next = NULL;

    app_take_strings(file, table, args);
    json_object_foreach_safe(args, next, name, value)
    {
        if (name[0] == '\0' || strchr(name, '=') != NULL) {
            app_note(file, toml_line(&file->toml, table, name),
                     "the build argument %.64s is ignored: write it as NAME = \"value\"", name);
            (void)json_object_del(args, name);
        }
    }
    if (json_object_size(args) > 0) {
        store(file, line, "args", json_incref(args));
    }
    json_decref(args);
}

/* API_URL = { variable = "API_URL" } */
static void take_variable_args(const struct app_file *file, json_t *build)
{
    json_t *variables = json_object();
    char variable[APP_WORD_SIZE];
    const char *name = NULL;
    json_t *value = NULL;

    json_object_foreach(json_object_get(build, "args"), name, value)
    {
        if (name[0] != '\0' && strchr(name, '=') == NULL &&
            json_string_length(json_object_get(value, "variable")) > 0 &&
            app_take_text(value, "variable", variable, sizeof variable)) {
            (void)json_object_set_new(variables, name, json_string(variable));
        }
    }
    if (json_object_size(variables) > 0) {
        store(file, toml_line(&file->toml, build, "args"), "variables", json_incref(variables));
    }
    json_decref(variables);
}

void fly_toml_take_build_settings(const struct app_file *file, json_t *build)
{
    take_variable_args(file, build);
    take_args(file, build);
    take_text(file, build, "build-target");
    take_text(file, build, "ignorefile");
    take_flag(file, build, APP_SHORT_TAGS);
    take_flag(file, build, APP_DENY_HASHES);
}
