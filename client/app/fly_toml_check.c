/* fly_toml_check - one health check of a fly.toml. */
#include <string.h>
#include <strings.h>

#include "client/app/app_parts.h"
#include "proto/base/bytes.h"
#include "proto/base/time.h"
#include "proto/model/health_settings.h"

/* "10s", or a number of milliseconds. */
static int64_t read_time(const struct app_file *file, const json_t *check, const char *key)
{
    const json_t *value = json_object_get(check, key);
    const char *text = json_string_value(value);
    int64_t ms = json_is_integer(value) ? json_integer_value(value) : -1;

    if (value == NULL || ms == 0 || (text != NULL && strcmp(text, "0s") == 0)) {
        return 0;
    }
    if ((text != NULL && !fly_duration_parse(text, &ms)) || ms < HEALTH_SETTINGS_INTERVAL_MIN_MS ||
        ms > HEALTH_SETTINGS_TIME_MAX_MS) {
        app_note(file, toml_line(&file->toml, check, key),
                 "invalid %s is ignored: must be \"100ms\" to \"24h\"", key);
        return 0;
    }
    return ms;
}

static json_t *read_headers(const struct app_file *file, const json_t *check)
{
    json_t *table = json_object_get(check, "headers");
    json_t *headers = json_array();
    const char *name = NULL;
    json_t *value = NULL;

    if (table != NULL && !json_is_object(table)) {
        app_note(file, toml_line(&file->toml, check, "headers"),
                 "headers is ignored: must be a table of names and values");
    }
    json_object_foreach(table, name, value)
    {
        json_t *header = json_is_string(value) && strchr(name, ':') == NULL
                             ? json_sprintf("%s: %s", name, json_string_value(value))
                             : NULL;
        if (header != NULL && health_settings_header_ok(json_string_value(header))) {
            (void)json_array_append(headers, header);
        } else {
            app_note(file, toml_line(&file->toml, table, name),
                     "invalid header is ignored: must be Name = \"value\" in printable ASCII");
        }
        json_decref(header);
    }
    return headers;
}

static void note_unless(const struct app_file *file, const json_t *check, const char *key,
                        const char *supported)
{
    const char *value = json_string_value(json_object_get(check, key));

    if (value != NULL && strcasecmp(value, supported) != 0) {
        app_note(file, toml_line(&file->toml, check, key), "%s: health checks always use %s", key,
                 supported);
    }
}

void fly_toml_take_check(const struct app_file *file, json_t *check)
{
    struct app *app = file->app;
    const unsigned line = toml_line(&file->toml, check, "path");
    const json_int_t port = json_integer_value(json_object_get(check, "port"));
    char path[sizeof app->health] = "";

    (void)app_take_text(check, "path", path, sizeof path);
    if (port != 0 && (app->worker || port != (app->port != 0 ? app->port : APP_PORT))) {
        app_note(file, toml_line(&file->toml, check, "port"),
                 "this check is ignored: only the port of the app's service is checked");
    } else if (app->health[0] == '\0') {
        (void)fly_copy_string(app->health, sizeof app->health, path);
        json_decref(app->check.headers);
        app->check.headers = read_headers(file, check);
        app->check.interval_ms = read_time(file, check, "interval");
        app->check.timeout_ms = read_time(file, check, "timeout");
        app->check.grace_period_ms = read_time(file, check, "grace_period");
        note_unless(file, check, "method", "GET");
        note_unless(file, check, "protocol", "http");
    } else if (path[0] != '\0' && strcmp(path, app->health) != 0) {
        app_note(file, line, "only the health check of %.64s is used", app->health);
    }
    json_decref(app_take(check, "headers"));
}
