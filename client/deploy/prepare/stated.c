#include "client/deploy/prepare/stated.h"

#include <string.h>

#include "client/deploy/kept/record.h"
#include "client/lib/release/effective.h"

_Static_assert((int)EFFECTIVE_PORT == (int)APP_PORT, "the settings show the default port");

static json_t *number_or_nothing(uint64_t number)
{
    return number != 0 ? json_integer((json_int_t)number) : NULL;
}

json_t *stated_program_sizes(const struct deploy *d)
{
    const struct app *app = &d->plan.app;
    json_t *sizes = json_object();
    const char *name = NULL;
    json_t *other = NULL;

    json_object_foreach(app->processes, name, other)
    {
        (void)json_object_set_new(sizes, name,
                                  json_pack("{s:O*,s:O*,s:O*}", "count",
                                            json_object_get(other, "count"), "millicores",
                                            json_object_get(other, "millicores"), "memory_bytes",
                                            json_object_get(other, "memory_bytes")));
    }
    (void)json_object_set_new(sizes, d->target.processes[0].name,
                              json_pack("{s:o*,s:o*,s:o*}", "count", number_or_nothing(app->count),
                                        "millicores", number_or_nothing(app->millicores),
                                        "memory_bytes", number_or_nothing(app->memory_bytes)));
    json_object_foreach(sizes, name, other)
    {
        (void)json_object_set_new(other, "default_bytes",
                                  number_or_nothing(deploy_size_default_limit(app)));
    }
    return sizes;
}

static void add_text(json_t *values, const char *name, const char *text)
{
    if (text != NULL && text[0] != '\0') {
        (void)json_object_set_new(values, name, json_string(text));
    }
}

/* Settings of a process are left out, because its workload has them. */
static json_t *values_of_app(const struct deploy *d)
{
    const struct app *app = &d->plan.app;
    const json_t *stage = json_object_get(app->build_settings, "build-target");
    json_t *values = json_object();

    for (size_t i = 0; i < app_setting_count; i++) {
        const char *name = app_settings[i].name;
        if (app_settings[i].scope == SETTING_OF_APP && !app_settings[i].records_file_value) {
            (void)json_object_set(values, name, json_object_get(d->plan.from_file, name));
        }
    }
    add_text(values, "region", app_scalar_text(app, "region"));
    add_text(values, "build-target", json_string_value(json_object_get(stage, "value")));
    add_text(values, "subdirectory", d->file_subdirectory);
    if (app->given_root == NULL) {
        add_text(values, "document-root", app->document_root);
    }
    if (app->port != 0 && !app->worker) { /* it may equal the default */
        (void)json_object_set_new(values, "port", json_sprintf("%u", app->port));
    }
    return values;
}

static json_t *mount_paths(const struct app *app)
{
    json_t *paths = json_object();

    for (size_t i = 0; i < json_array_size(app->mounts); i++) {
        const char *colon = strchr(json_string_value(json_array_get(app->mounts, i)), ':');
        if (colon != NULL) {
            (void)json_object_setn_new(paths, colon + 1, strcspn(colon + 1, ":"), json_true());
        }
    }
    return paths;
}

void stated_write(const struct deploy *d, json_t *sizes)
{
    struct variables *variables = &d->target.processes[0].program->variables;
    json_t *record = record_read(variables);

    if (json_object_set_new(
            record, EFFECTIVE_STATED,
            json_pack("{s:o,s:o,s:o,s:o}", "app", values_of_app(d), "sizes", sizes, "mounts",
                      mount_paths(&d->plan.app), "wishes",
                      d->wishes != NULL ? json_deep_copy(d->wishes) : json_object())) == 0) {
        record_replace(variables, record);
    }
    json_decref(record);
}
