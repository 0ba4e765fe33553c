/* settings - the routes that change an app's settings and schedules in a new release. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dash/platform/apps/changes.h"
#include "dash/platform/apps/deploys.h"
#include "dash/platform/apps/named_settings.h"
#include "dash/platform/platform_internal.h"
#include "proto/base/check.h"
#include "proto/model/app_cron.h"

static const Fly__V1__StartDeployRequest empty_request = FLY__V1__START_DEPLOY_REQUEST__INIT;

static void configure(struct api *api, struct http_call *call, const char *app, const json_t *body,
                      Fly__V1__DeploySettings *settings, Fly__V1__StartDeployRequest request)
{
    if (fly__v1__deploy_settings__get_packed_size(settings) == 0 && !input_has(body, "public") &&
        request.n_options == 0 && request.n_command == 0) {
        api_refuse_input(call, "see docs/openapi.json for the API reference",
                         "the body must name at least one change, and an empty list is none");
        return;
    }
    request.action = FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_CONFIGURE;
    request.app = (char *)(uintptr_t)app;
    request.process = input_text(body, "process");
    request.allow_downtime = json_is_true(json_object_get(body, "allow_downtime"));
    request.settings = settings;
    request.public_ports = deploys_public(body);
    deploys_start(api, call, &request);
}

void api_set_settings(struct api *api, struct http_call *call, const char *rest)
{
    struct input_field fields[1 + APP_SETTINGS_MAX] = {{"process", .type = INPUT_TEXT}};
    struct named_settings named = {.changes_app = true};
    json_t *body = changes_input(call, rest, fields, 1 + named_settings_fields(&named, fields + 1));
    Fly__V1__DeploySettings settings = FLY__V1__DEPLOY_SETTINGS__INIT;
    Fly__V1__StartDeployRequest request = empty_request;
    char *volumes[INPUT_ITEMS_MAX];
    char *command[INPUT_ITEMS_MAX];

    if (body != NULL && named_settings_take(&named, call, body, &request)) {
        settings.n_volume = input_texts(body, "volumes", volumes);
        settings.volume = volumes;
        request.n_command = input_texts(body, "command", command);
        request.command = command;
        configure(api, call, rest, body, &settings, request);
    }
    named_settings_fini(&named);
    json_decref(body);
}

void api_set_ports(struct api *api, struct http_call *call, const char *rest)
{
    static const struct input_field fields[] = {{"publish", .type = INPUT_TEXTS},
                                                {"unpublish", .type = INPUT_TEXTS},
                                                {"public", .type = INPUT_BOOLEAN},
                                                {"process", .type = INPUT_TEXT},
                                                {"allow_downtime", .type = INPUT_BOOLEAN}};
    json_t *body = changes_input(call, rest, fields, FLY_ARRAY_COUNT(fields));
    Fly__V1__DeploySettings settings = FLY__V1__DEPLOY_SETTINGS__INIT;
    char *added[INPUT_ITEMS_MAX];
    char *removed[INPUT_ITEMS_MAX];

    if (body != NULL) {
        settings.n_publish = input_texts(body, "publish", added);
        settings.publish = added;
        settings.n_unpublish = input_texts(body, "unpublish", removed);
        settings.unpublish = removed;
        configure(api, call, rest, body, &settings, empty_request);
    }
    json_decref(body);
}

void api_set_mounts(struct api *api, struct http_call *call, const char *rest)
{
    static const struct input_field fields[] = {{"mount", .type = INPUT_TEXTS},
                                                {"unmount", .type = INPUT_TEXTS},
                                                {"process", .type = INPUT_TEXT},
                                                {"allow_downtime", .type = INPUT_BOOLEAN}};
    json_t *body = changes_input(call, rest, fields, FLY_ARRAY_COUNT(fields));
    Fly__V1__DeploySettings settings = FLY__V1__DEPLOY_SETTINGS__INIT;
    char *added[INPUT_ITEMS_MAX];
    char *removed[INPUT_ITEMS_MAX];

    if (body != NULL) {
        settings.n_volume = input_texts(body, "mount", added);
        settings.volume = added;
        settings.n_unmount = input_texts(body, "unmount", removed);
        settings.unmount = removed;
        configure(api, call, rest, body, &settings, empty_request);
    }
    json_decref(body);
}

void api_set_schedules(struct api *api, struct http_call *call, const char *rest)
{
    static const struct input_field fields[] = {{"set", .type = INPUT_VARIABLES},
                                                {"unset", .type = INPUT_TEXTS},
                                                {"allow_downtime", .type = INPUT_BOOLEAN}};
    json_t *body = changes_input(call, rest, fields, FLY_ARRAY_COUNT(fields));
    json_t *schedules = json_object_get(body, "set");
    Fly__V1__DeploySettings settings = FLY__V1__DEPLOY_SETTINGS__INIT;
    char *added[INPUT_ITEMS_MAX];
    char *removed[INPUT_ITEMS_MAX];
    const char *name = NULL;
    const json_t *value = NULL;
    bool valid = true;

    settings.schedule = added;
    json_object_foreach(schedules, name, value)
    {
        valid = valid && app_cron_name_ok(name);
        FLY_CHECK(
            asprintf(&added[settings.n_schedule++], "%s=%s", name, json_string_value(value)) >= 0);
    }
    if (!valid) {
        api_refuse_input(call, "", "a schedule's name must be 1 to 32 letters, digits and _");
    } else if (body != NULL) {
        settings.n_unschedule = input_texts(body, "unset", removed);
        settings.unschedule = removed;
        configure(api, call, rest, body, &settings, empty_request);
    }
    for (size_t i = 0; i < settings.n_schedule; i++) {
        free(added[i]);
    }
    json_decref(body);
}
