/* databases - the route that runs `flyrpc add` for an app. */
#include "dash/platform/apps/changes.h"
#include "dash/platform/apps/deploys.h"
#include "dash/platform/platform_internal.h"
#include "proto/base/check.h"

void api_add_database(struct api *api, struct http_call *call, const char *rest)
{
    static const struct input_field fields[] = {
        {"kind", .type = INPUT_TEXT},      {"name", .type = INPUT_TEXT},
        {"variable", .type = INPUT_TEXT},  {"image", .type = INPUT_TEXT},
        {"process", .type = INPUT_TEXT},   {"allow_downtime", .type = INPUT_BOOLEAN},
        {"new_app", .type = INPUT_BOOLEAN}};
    Fly__V1__StartDeployRequest request = FLY__V1__START_DEPLOY_REQUEST__INIT;
    Fly__V1__DeployDatabase database = FLY__V1__DEPLOY_DATABASE__INIT;
    json_t *body = deploys_admit(api, call)
                       ? changes_input(call, rest, fields, FLY_ARRAY_COUNT(fields))
                       : NULL;

    if (body != NULL) {
        database.kind = input_text(body, "kind");
        database.name = input_text(body, "name");
        database.variable = input_text(body, "variable");
        request.action = FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_ADD_DATABASE;
        request.app = (char *)(uintptr_t)rest;
        request.database = &database;
        request.image = input_text(body, "image");
        request.process = input_text(body, "process");
        request.allow_downtime = json_is_true(json_object_get(body, "allow_downtime"));
        request.new_app = json_is_true(json_object_get(body, "new_app"));
        deploys_start(api, call, &request);
    }
    json_decref(body);
}
