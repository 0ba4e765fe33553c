#include "client/deploy/prepare/from_file.h"

#include <string.h>

#include "client/cli/usage.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/record.h"
#include "client/deploy/prepare/take_settings.h"

struct file_value {
    struct deploy *deploy;
    const char *name;
    const json_t *value; /* a text, or an array of texts */
};

static void take_value(const void *subject)
{
    const struct file_value *v = subject;
    const struct app_setting *setting = app_setting_named(v->name);

    if (json_is_string(v->value)) {
        deploy_take_setting(v->deploy, setting, json_string_value(v->value));
    }
    for (size_t i = 0; i < json_array_size(v->value); i++) {
        deploy_take_setting(v->deploy, setting, json_string_value(json_array_get(v->value, i)));
    }
}

/* Whether an option, or else the file, gives the setting this value. NULL: any value. */
static bool states(const struct deploy *d, const char *name, const char *value)
{
    const json_t *given = json_object_get(d->plan.options, name);
    const char *text =
        json_string_value(given != NULL ? given : json_object_get(d->plan.app.settings, name));

    return text != NULL && (value == NULL || strcmp(text, value) == 0);
}

/* Why a later stage would refuse the setting for this program; NULL: it fits. */
static const char *find_misfit(const struct deploy *d, const char *name)
{
    const struct app *app = &d->plan.app;
    const bool has_image = app->kind == APP_IMAGE || app->kind == APP_BUILD;
    const bool has_port = json_object_get(d->plan.options, "port") != NULL ||
                          json_object_get(d->plan.options, "health") != NULL;
    const bool is_worker = app->worker || (states(d, "worker", "") && !has_port);

    if ((strcmp(name, "entrypoint") == 0 && !has_image) ||
        (strcmp(name, "pid1") == 0 && !has_image && !states(d, "runtime", "image"))) {
        return "it requires an image";
    }
    if (strcmp(name, "arch") == 0 && (states(d, name, "x86_64") || states(d, name, "aarch64"))) {
        return "hosts call these architectures amd64 and arm64";
    }
    if (strcmp(name, "worker") == 0 && app->kind == APP_SITE && app->command == NULL) {
        return "a static site cannot be a worker";
    }
    if (strcmp(name, "worker") == 0 && d->plan.input.program.workload.sleep_ms != 0) {
        return "--sleep needs a port";
    }
    if (strncmp(name, "health-", strlen("health-")) == 0 && is_worker &&
        !states(d, "health-cmd", NULL)) {
        return "a worker needs health_cmd for it";
    }
    return NULL;
}

void deploy_drop_unfit_settings(struct deploy *d)
{
    static const struct deploy_request empty;
    struct app *app = &d->plan.app;
    struct deploy *trial =
        json_object_size(app->settings) > 0 ? deploy_create(d->command, &empty) : NULL;
    char refusal[RPC_TEXT_SIZE];
    const char *name = NULL;
    json_t *value = NULL;
    void *next = NULL;

    json_object_foreach_safe(app->settings, next, name, value)
    {
        const bool is_valid =
            usage_try(take_value, &(struct file_value){trial, name, value}, refusal);
        const char *reason = is_valid ? find_misfit(d, name) : refusal;
        if (reason != NULL) {
            const char *place = json_string_value(json_object_get(app->places, name));
            (void)json_array_append_new(app->notes,
                                        json_sprintf("%s is ignored: %s", place, reason));
            (void)json_object_del(app->settings, name);
        }
    }
}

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
        take_value(&(struct file_value){d, name, value});
        usage_set_place(NULL);
    }
}
