#include "client/deploy/prepare/from_file.h"

#include "client/cli/usage.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/record.h"
#include "client/deploy/prepare/take_settings.h"

void deploy_take_file_settings(struct deploy *d, json_t *settings, const json_t *places,
                               json_t *notes)
{
    const struct record_change change = {.given = d->plan.options,
                                         .file_health = d->plan.app.health};
    json_t *applied = persistent_hold(settings != NULL ? json_copy(settings) : json_object());
    const char *name = NULL;
    const json_t *value = NULL;

    record_remove_decided(&change, applied);
    d->plan.from_file = applied;
    json_object_foreach(settings, name, value)
    {
        const char *place = json_string_value(json_object_get(places, name));
        if (request_has(d->request, name)) {
            (void)json_object_del(applied, name);
        }
        if (json_object_get(applied, name) == NULL) {
            (void)json_array_append_new(
                notes, json_sprintf("%s is ignored: an option overrides it", place));
            continue;
        }
        usage_set_place(place);
        if (json_is_string(value)) {
            deploy_take_setting(d, app_setting_named(name), json_string_value(value));
        }
        for (size_t i = 0; i < json_array_size(value); i++) {
            deploy_take_setting(d, app_setting_named(name),
                                json_string_value(json_array_get(value, i)));
        }
        usage_set_place(NULL);
    }
}
