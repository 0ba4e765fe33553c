/* fly_toml_scalars - reads the top-level keys with one value that the table of settings names. */
#include <string.h>

#include "client/lib/app_settings.h"
#include "client/source/detect/app_parts.h"

enum { VALUE_SIZE = 32, REGION_SIZE = 8 };

static enum fly_status take_flag(const struct app_file *file, json_t *table, const char *key,
                                 const struct app_setting *setting)
{
    json_t *value = json_object_get(table, key);

    if (!json_is_boolean(value)) {
        return app_file_refuse(file, toml_line(&file->toml, table, key), "%s must be true or false",
                               key);
    }
    if (!app_turns_on(file->app, setting->name)) { /* several keys can turn one flag on */
        (void)json_object_set(file->app->scalars, setting->name, value);
    }
    (void)json_object_del(table, key);
    return FLY_OK;
}

static enum fly_status take_text(const struct app_file *file, json_t *table, const char *key,
                                 const struct app_setting *setting)
{
    /* A region is only a preference, so an invalid one is reported as an unused key. */
    const bool is_region = strcmp(setting->name, "region") == 0;
    const unsigned line = toml_line(&file->toml, table, key);
    char text[VALUE_SIZE];

    app_set_place(file, table, key, setting->name);
    if (app_take_text(table, key, text, is_region ? REGION_SIZE : sizeof text) && text[0] != '\0') {
        (void)json_object_set_new(file->app->scalars, setting->name, json_string(text));
    } else if (!is_region) {
        return app_file_refuse(file, line, "%s is invalid: write a value such as %s = \"%s\"", key,
                               key, setting->example);
    }
    return FLY_OK;
}

enum fly_status fly_toml_take_scalar(const struct app_file *file, json_t *table, const char *key,
                                     const char *name)
{
    const struct app_setting *setting = app_setting_named(name);

    if (json_object_get(table, key) == NULL) {
        return FLY_OK;
    }
    return setting->type == SETTING_FLAG ? take_flag(file, table, key, setting)
                                         : take_text(file, table, key, setting);
}

/* The app's name and its subdirectory are needed before its settings, and are not among these. */
static bool has_scalar_key(const struct app_setting *setting)
{
    return setting->toml_key != NULL && strchr(setting->toml_key, '.') == NULL &&
           (setting->type == SETTING_FLAG || setting->type == SETTING_TEXT) &&
           setting->kept != SETTING_NOT_KEPT && !setting->needs_source;
}

enum fly_status fly_toml_take_scalars(const struct app_file *file)
{
    enum fly_status status = FLY_OK;

    for (size_t i = 0; i < app_setting_count && status == FLY_OK; i++) {
        const struct app_setting *setting = &app_settings[i];
        if (has_scalar_key(setting) && json_object_get(file->app->scalars, setting->name) == NULL) {
            status = fly_toml_take_scalar(file, file->toml.root, setting->toml_key, setting->name);
        }
    }
    return status;
}

static const json_t *value_of(const struct app *app, const char *name)
{
    return json_object_get(app->scalars, app_setting_named(name)->name);
}

const char *app_scalar_text(const struct app *app, const char *name)
{
    const char *text = json_string_value(value_of(app, name));

    return text != NULL ? text : "";
}

bool app_turns_on(const struct app *app, const char *name)
{
    return json_is_true(value_of(app, name));
}
