/*
 * fly_toml_sleep - the keys that let an idle app sleep: `sleep`, and fly.io's `auto_stop_machines`.
 */
#include <string.h>

#include "client/source/detect/app_parts.h"
#include "proto/base/sleep_time.h"

#define AUTO_STOP_TIME "5m"

/* A sleep that would break one of the other two keys is named, and does not happen. */
static enum fly_status take_auto_stop(const struct app_file *file, json_t *service)
{
    const unsigned line = toml_line(&file->toml, service, "auto_stop_machines");
    json_t *value = app_take(service, "auto_stop_machines");
    const char *word = json_is_string(value) ? json_string_value(value) : "";
    const bool stops =
        json_is_true(value) || strcmp(word, "stop") == 0 || strcmp(word, "suspend") == 0;
    const bool valid = stops || value == NULL || json_is_false(value) || strcmp(word, "off") == 0;
    const bool suspends = strcmp(word, "suspend") == 0;

    json_decref(value);
    if (!valid) {
        return app_file_refuse(file, line,
                               "auto_stop_machines must be \"stop\", \"suspend\" or \"off\"");
    }
    if (!stops) {
        return FLY_OK;
    }
    if (json_is_false(json_object_get(service, "auto_start_machines"))) {
        app_note(file, line,
                 "auto_stop_machines: idle replicas keep running, because auto_start_machines is "
                 "false and nothing would wake them");
    } else if (json_integer_value(json_object_get(service, "min_machines_running")) > 0) {
        app_note(file, line,
                 "auto_stop_machines: idle replicas keep running, because min_machines_running is "
                 "not 0");
    } else {
        (void)json_object_set_new(file->app->scalars, "sleep", json_string(AUTO_STOP_TIME));
        app_set_place_at(file, line, "auto_stop_machines", "sleep");
        if (suspends) {
            app_note(file, line,
                     "auto_stop_machines: idle replicas are stopped, not suspended, so they lose "
                     "the contents of their memory");
        }
    }
    return FLY_OK;
}

enum fly_status fly_toml_take_sleep(const struct app_file *file)
{
    json_t *root = file->toml.root;
    json_t *service = json_object_get(root, "http_service");
    uint32_t sleep_ms = 0;

    service = service != NULL ? service : json_object_get(root, "services");
    service = json_is_array(service) ? json_array_get(service, 0) : service;
    json_t *table = json_object_get(service, "sleep") != NULL ? service : root;
    const unsigned line = toml_line(&file->toml, table, "sleep");
    if (line == 0) {
        return json_is_object(service) ? take_auto_stop(file, service) : FLY_OK;
    }
    const unsigned auto_stop_line = toml_line(&file->toml, service, "auto_stop_machines");
    if (json_object_del(service, "auto_stop_machines") == 0) {
        app_note(file, auto_stop_line, "auto_stop_machines is ignored: sleep overrides it");
    }
    if (fly_toml_take_scalar(file, table, "sleep", "sleep") != FLY_OK ||
        !sleep_time_parse(app_scalar_text(file->app, "sleep"), &sleep_ms)) {
        return app_file_refuse(file, line, "sleep must be a time in quotes: " SLEEP_TIME_RULE);
    }
    if (sleep_ms != 0 && file->app->worker) {
        return app_file_refuse(file, line, "sleep needs a service: nothing would wake a worker");
    }
    return FLY_OK;
}
