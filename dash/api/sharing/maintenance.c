/* maintenance - the route that plans a maintenance, or carries it out. */
#include <stdlib.h>

#include "client/lib/maintenance/maintenance.h"
#include "client/lib/moment/moment.h"
#include "dash/api/conditions.h"
#include "dash/api/input.h"
#include "dash/api/lifetime.h"
#include "dash/api/reading.h"
#include "dash/api/sharing_routes.h"
#include "proto/base/check.h"

enum { MAINTENANCE_NAMES_MAX = 100000 };

static void run(struct task *task, struct session *session, bool applies)
{
    struct reading *reading = task->user;
    const json_t *body = reading->body;
    const json_t *list = json_object_get(body, "machines");
    const char **names = (const char **)calloc(json_array_size(list) + 1, sizeof *names);
    struct maintenance m = {.names = names,
                            .name_count = json_array_size(list),
                            .where = input_text(body, "where"),
                            .reason = input_text(body, "reason"),
                            .given_name = input_text(body, "name"),
                            .timeout_ms = API_TIMEOUT_MS};

    FLY_CHECK(names != NULL && moment_parse_exact(input_text(body, "starts_at"), &m.starts_ms) &&
              moment_parse_exact(input_text(body, "ends_at"), &m.ends_ms));
    for (size_t i = 0; i < m.name_count; i++) {
        names[i] = json_string_value(json_array_get(list, i));
    }
    task->status = maintenance_plan(&m, session, &task->failure);
    if (task->status == FLY_OK && applies) {
        task->status = maintenance_apply(&m, session, &task->failure);
    }
    reading->result = task->status == FLY_OK ? shape_maintenance(&m) : NULL;
    maintenance_fini(&m);
    free((void *)names);
}

static void run_plan(struct task *task, struct session *session)
{
    run(task, session, false);
}

static void run_all(struct task *task, struct session *session)
{
    run(task, session, true);
}

void api_maintain(struct api *api, struct http_call *call, const char *rest)
{
    static const struct input_field fields[] = {
        {"machines", INPUT_TEXTS, .max = MAINTENANCE_NAMES_MAX},
        {"where", .type = INPUT_ANY_TEXT},
        {"starts_at", .type = INPUT_ANY},
        {"ends_at", .type = INPUT_ANY},
        {"reason", .type = INPUT_ANY_TEXT},
        {"name", .type = INPUT_ANY_TEXT}};
    char plan[8] = "";
    protobuf_c_boolean only_plans = false;
    int64_t ms = 0;

    (void)rest;
    if (!api_params(call, &(struct api_param){"plan", plan, sizeof plan}, 1) ||
        !api_take_flag_param(call, "plan", plan, &only_plans)) {
        return;
    }
    json_t *body = input_body(call, fields, FLY_ARRAY_COUNT(fields));
    if (body != NULL && api_check_where(call, input_text(body, "where")) &&
        api_take_moment(call, "starts_at", json_object_get(body, "starts_at"), &ms) &&
        api_take_moment(call, "ends_at", json_object_get(body, "ends_at"), &ms)) {
        reading_start(api, call, "", &(struct reading){.body = json_incref(body)},
                      only_plans ? run_plan : run_all);
    }
    json_decref(body);
}
