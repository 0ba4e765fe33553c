/* variables - a manifest's table of environment variables. */
#include <stdio.h>
#include <string.h>

#include "client/source/detect/app_parts.h"
#include "proto/base/check.h"
#include "proto/model/env.h"

/* NULL: the value is an array or a table. */
static json_t *as_string(const struct app_file *file, json_t *table, const char *name)
{
    json_t *value = json_object_get(table, name);
    const char *decimal = toml_decimal(&file->toml, table, name);
    char text[32];

    return json_is_string(value)                      ? json_incref(value)
           : decimal != NULL                          ? json_string(decimal)
           : app_value_text(value, text, sizeof text) ? json_string(text)
                                                      : NULL;
}

void app_take_strings(const struct app_file *file, json_t *table, json_t *out)
{
    const char *name = NULL;
    json_t *value = NULL;
    void *next = NULL;

    json_object_foreach_safe(table, next, name, value)
    {
        json_t *text = as_string(file, table, name);
        if (text != NULL) {
            FLY_CHECK(json_object_set_new(out, name, text) == 0);
            (void)json_object_del(table, name);
        }
    }
}

/* The host sets PORT to the app's port, so the variable can only supply that port. */
static void take_port(const struct app_file *file, json_t *table)
{
    struct app *app = file->app;
    const uint32_t port = app_get_number(table, "PORT", UINT16_MAX);
    char reason[APP_WORD_SIZE];

    if (port != 0 && app->port == 0 && !app->worker) {
        app->port = port;
        app_set_place(file, table, "PORT", "port");
    }
    if (port != 0 && port == app->port) {
        (void)json_object_del(table, "PORT");
        return;
    }
    (void)snprintf(reason, sizeof reason, "PORT is always the app's port, which is %u", app->port);
    app_ignore(file, table, "PORT",
               app->port != 0 ? reason
               : port == 0    ? "must be a port from 1 to 65535"
                              : "the app has no service: add [http_service]");
}

void app_take_variables(const struct app_file *file, json_t *table)
{
    const char *name = NULL;
    json_t *value = NULL;
    void *next = NULL;

    take_port(file, table);
    json_object_foreach_safe(table, next, name, value)
    {
        struct fly_error error = {0};
        char setting[TOML_KEY_SIZE + 8];
        json_t *text = NULL;
        if (strcmp(name, "PORT") == 0) {
            continue;
        }
        if (env_check_name(name, &error) != FLY_OK) {
            app_ignore(file, table, name, error.text);
        } else if ((text = as_string(file, table, name)) != NULL) {
            FLY_CHECK(json_object_set_new(file->app->env, name, text) == 0);
            (void)snprintf(setting, sizeof setting, "env %s", name);
            app_set_place(file, table, name, setting);
            (void)json_object_del(table, name);
        }
    }
}
