/* fly_toml_check - the health checks of a fly.toml, of which an app uses one. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/lib/app_settings.h"
#include "client/source/detect/app_parts.h"
#include "proto/base/time.h"
#include "proto/model/health_settings.h"

/* The key of a setting within the table of a check. */
static const char *key_of(const char *option)
{
    return app_setting_named(option)->toml_key + strlen("http_service.checks.");
}

/* "10s", or a number of milliseconds. */
static int64_t take_time(const struct app_file *file, json_t *check, const char *option)
{
    const char *key = key_of(option);
    const json_t *value = json_object_get(check, key);
    const char *text = json_string_value(value);
    int64_t ms = json_is_integer(value) ? json_integer_value(value) : -1;

    if ((text != NULL && !fly_duration_parse_stored(text, &ms)) ||
        ms < HEALTH_SETTINGS_INTERVAL_MIN_MS || ms > HEALTH_SETTINGS_TIME_MAX_MS) {
        return 0;
    }
    app_set_place(file, check, key, option);
    (void)json_object_del(check, key);
    return ms;
}

static json_t *take_headers(const struct app_file *file, json_t *check)
{
    json_t *table = json_object_get(check, "headers");
    json_t *headers = json_array();
    const char *name = NULL;
    json_t *value = NULL;
    void *next = NULL;

    json_object_foreach_safe(table, next, name, value)
    {
        json_t *header = json_is_string(value) && strchr(name, ':') == NULL
                             ? json_sprintf("%s: %s", name, json_string_value(value))
                             : NULL;
        if (header != NULL && health_settings_header_ok(json_string_value(header))) {
            (void)json_array_append(headers, header);
            app_set_place(file, check, "headers", "health-header");
            (void)json_object_del(table, name);
        }
        json_decref(header);
    }
    return headers;
}

static bool has_path(const struct app *app, const json_t *check)
{
    const char *type = json_string_value(json_object_get(check, "type"));
    const size_t size = json_string_length(json_object_get(check, key_of("health")));

    return size > 0 && size < sizeof app->health - 1 &&
           (type == NULL || strcasecmp(type, "tcp") != 0);
}

static void take_check(const struct app_file *file, json_t *check)
{
    struct app *app = file->app;

    if (has_path(app, check)) {
        const char *path = json_string_value(json_object_get(check, key_of("health")));
        (void)snprintf(app->health, sizeof app->health, "%s%s", path[0] == '/' ? "" : "/", path);
        app_set_place(file, check, key_of("health"), "health");
        (void)json_object_del(check, key_of("health"));
    }
    app->check.declared = true;
    app->check.headers = take_headers(file, check);
    app->check.interval_ms = take_time(file, check, "health-interval");
    app->check.timeout_ms = take_time(file, check, "health-timeout");
    app->check.grace_period_ms = take_time(file, check, "health-start-period");
    (void)app_take_number(check, "port", UINT16_MAX);
}

void fly_toml_list_checks(json_t *checks, json_t *tables)
{
    json_t *check = NULL;

    for (size_t i = 0; (check = app_table_at(tables, i)) != NULL; i++) {
        if (json_object_size(check) > 0) {
            (void)json_array_append(checks, check);
        }
    }
}

/* [checks.NAME], or a single check that is written directly into [checks]. */
static void list_named_checks(const struct app_file *file, json_t *checks)
{
    json_t *tables = json_object_get(file->toml.root, "checks");
    bool unnamed = json_is_array(tables);
    const char *name = NULL;
    json_t *check = NULL;

    json_object_foreach(tables, name, check)
    {
        if (json_is_object(check) && strcmp(name, "headers") != 0) {
            fly_toml_list_checks(checks, check);
        } else {
            unnamed = true;
        }
    }
    if (unnamed) {
        fly_toml_list_checks(checks, tables);
    }
}

/* NULL: the app can use this check. */
static const char *obstacle(const struct app *app, const json_t *check, const char *process)
{
    const json_t *port = json_object_get(check, "port");
    char expected[16];
    char given[16];

    (void)snprintf(expected, sizeof expected, "%u", app->port != 0 ? app->port : APP_PORT);
    if (!fly_toml_applies(app, check, process)) {
        return "only the main process has a health check";
    }
    if (port != NULL && (app->worker || !app_value_text(port, given, sizeof given) ||
                         strcmp(given, expected) != 0)) {
        return "only the port of the app's service is checked";
    }
    return NULL;
}

void fly_toml_take_checks(const struct app_file *file, json_t *checks, const char *process)
{
    const struct app *app = file->app;
    json_t *chosen = NULL;
    json_t *check = NULL;
    size_t i = 0;

    list_named_checks(file, checks);
    json_array_foreach(checks, i, check)
    {
        if (obstacle(app, check, process) == NULL &&
            (chosen == NULL || (!has_path(app, chosen) && has_path(app, check)))) {
            chosen = check;
        }
    }
    json_array_foreach(checks, i, check)
    {
        const char *reason = obstacle(app, check, process);
        if (check != chosen) {
            app_ignore(file, check, NULL,
                       reason != NULL ? reason
                       : has_path(app, chosen)
                           ? "an app has one health check, which is its first HTTP check"
                           : "an app has one health check, and an earlier check is used");
        }
    }
    if (chosen != NULL) {
        take_check(file, chosen);
        fly_toml_take_group(file, chosen, process, "it has no health check");
    }
}
