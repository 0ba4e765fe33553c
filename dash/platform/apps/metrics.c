/* metrics - the routes for the history of apps' metrics, with one array for each series. */
#include <stdlib.h>
#include <string.h>

#include "client/lib/output/shape.h"
#include "dash/api/input.h"
#include "dash/api/task.h"
#include "dash/platform/platform_internal.h"
#include "fly/v1/app_metrics.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { APPS_MAX = 256, NAMES_SIZE = 16384, POINTS_MAX = 1000, VALUE_SIZE = 32 };
enum series { CPU, MEMORY, DISK, REQUESTS, ERRORS, LATENCY, LATENCY_MAX, CONNECTIONS, SERIES };

static const char *const series_names[SERIES] = {"cpu",    "memory",  "disk",        "requests",
                                                 "errors", "latency", "latency_max", "connections"};

static void set_point(const json_t *app, const Fly__V1__MetricsPoint *p)
{
    const double seconds = p->seconds;
    const bool timed = p->requests > 0;
    json_t *const values[SERIES] = {
        [CPU] = json_real(p->cores),
        [MEMORY] = api_number(p->memory_bytes),
        [DISK] = api_number(p->disk_bytes),
        [REQUESTS] = json_real((double)p->requests / seconds),
        [ERRORS] = json_real((double)p->errors / seconds),
        [LATENCY] = timed ? json_real((double)p->latency_sum_ms / (double)p->requests) : NULL,
        [LATENCY_MAX] = timed ? api_number(p->latency_max_ms) : NULL,
        [CONNECTIONS] = json_real((double)p->connections / seconds)};

    for (size_t i = 0; i < SERIES; i++) {
        (void)json_array_set_new(json_object_get(app, series_names[i]), p->index, values[i]);
    }
}

static void add_mark(json_t *marks, int64_t time_ms, const char *kind, uint32_t release,
                     uint32_t count, const char *text)
{
    (void)json_array_append_new(marks,
                                json_pack("{s:I,s:s,s:o,s:o,s:o}", "time_ms", (json_int_t)time_ms,
                                          "kind", kind, "release", api_number(release), "count",
                                          api_number(count), "text", shape_text(text)));
}

/* Rates times the step would overcount a step that was observed only in part. */
static json_t *totals_json(const Fly__V1__AppSeries *series)
{
    uint64_t requests = 0;
    uint64_t errors = 0;
    uint64_t connections = 0;

    for (size_t i = 0; i < series->n_points; i++) {
        requests += series->points[i]->requests;
        errors += series->points[i]->errors;
        connections += series->points[i]->connections;
    }
    return json_pack("{s:o,s:o,s:o}", "requests", api_number(requests), "errors",
                     api_number(errors), "connections", api_number(connections));
}

static json_t *series_json(const Fly__V1__AppMetricsReply *reply, const Fly__V1__AppSeries *series)
{
    json_t *app = json_pack("{s:o,s:o,s:o,s:[]}", "name", shape_text(series->name), "owner",
                            shape_text(series->owner), "totals", totals_json(series), "marks");
    json_t *marks = json_object_get(app, "marks");

    for (size_t i = 0; i < SERIES; i++) {
        json_t *gaps = json_array();
        for (uint32_t k = 0; k < reply->points && k < POINTS_MAX; k++) {
            (void)json_array_append_new(gaps, json_null());
        }
        (void)json_object_set_new(app, series_names[i], gaps);
    }
    for (size_t i = 0; i < series->n_deploys; i++) {
        const Fly__V1__MetricsMark *m = series->deploys[i];
        add_mark(marks, m->time_ms, m->failed ? "failed" : "deploy", m->release, 1, m->text);
    }
    for (size_t i = 0; i < series->n_points; i++) {
        const Fly__V1__MetricsPoint *p = series->points[i];
        set_point(app, p);
        if (p->restarts > 0) {
            add_mark(marks, reply->from_ms + (int64_t)p->index * reply->step_s * 1000, "restart",
                     p->release, p->restarts, "");
        }
    }
    return app;
}

static json_t *metrics_json(const ProtobufCMessage *message)
{
    const Fly__V1__AppMetricsReply *reply = (const Fly__V1__AppMetricsReply *)message;
    json_t *apps = json_array();
    json_t *unreachable = json_array();

    for (size_t i = 0; i < reply->n_apps; i++) {
        if (reply->apps[i]->owner[0] != '\0') {
            api_append(&apps, series_json(reply, reply->apps[i]));
        }
    }
    for (size_t i = 0; i < reply->n_unreachable; i++) {
        api_append(&unreachable, shape_text(reply->unreachable[i]));
    }
    return json_pack("{s:I,s:o,s:o,s:o,s:o}", "from_ms", (json_int_t)reply->from_ms, "step_s",
                     api_number(reply->step_s), "points", api_number(reply->points), "unreachable",
                     unreachable, "apps", apps);
}

/* `names` is NULL on the route of one app. False: answered. */
static bool read_range(struct http_call *call, char *names, Fly__V1__AppMetricsRequest *request)
{
    char texts[4][VALUE_SIZE] = {""};
    const struct api_param params[] = {{"from", texts[0], VALUE_SIZE},
                                       {"to", texts[1], VALUE_SIZE},
                                       {"range", texts[2], VALUE_SIZE},
                                       {"points", texts[3], VALUE_SIZE},
                                       {"apps", names, NAMES_SIZE}};
    uint64_t from_ms = 0;
    uint64_t to_ms = 0;
    uint64_t range_ms = 0;
    uint64_t points = 0;

    if (!api_params(call, params, FLY_ARRAY_COUNT(params) - (names == NULL)) ||
        !api_param_number(call, "from", texts[0], 1, INT64_MAX, &from_ms) ||
        !api_param_number(call, "to", texts[1], 1, INT64_MAX, &to_ms) ||
        !api_param_time(call, "range", texts[2], &range_ms) ||
        !api_param_number(call, "points", texts[3], 2, POINTS_MAX, &points)) {
        return false;
    }
    if (from_ms != 0 && range_ms != 0) {
        api_refuse_input(call, "", "give from or range, but not both");
        return false;
    }
    const uint64_t end_ms = to_ms != 0 ? to_ms : (uint64_t)fly_clock_wall_ms();
    if (range_ms != 0) {
        from_ms = range_ms < end_ms ? end_ms - range_ms : 1;
    }
    request->from_ms = (int64_t)from_ms;
    request->to_ms = (int64_t)to_ms;
    request->points = (uint32_t)points;
    return true;
}

static void forward(struct api *api, struct http_call *call, char *names,
                    Fly__V1__AppMetricsRequest *request)
{
    Fly__V1__AppMetricsKey keys[APPS_MAX];
    Fly__V1__AppMetricsKey *pointers[APPS_MAX];
    char *rest = NULL;
    size_t count = 0;

    for (char *word = strtok_r(names, ",", &rest); word != NULL;
         word = strtok_r(NULL, ",", &rest)) {
        char *slash = strrchr(word, '/');
        if (count == APPS_MAX) {
            api_refuse_input(call, "", "a request is limited to %d apps", APPS_MAX);
            return;
        }
        fly__v1__app_metrics_key__init(&keys[count]);
        keys[count].name = slash != NULL ? slash + 1 : word;
        if (slash != NULL) {
            *slash = '\0';
            keys[count].owner = word;
        }
        pointers[count] = &keys[count];
        count++;
    }
    Fly__V1__AppMetricsRequest whole = *request;
    whole.n_apps = count;
    whole.apps = pointers;
    api_forward(api, call, &rpc_app_metrics_read, &whole.base, metrics_json);
}

void api_get_app_metrics(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__AppMetricsRequest request = FLY__V1__APP_METRICS_REQUEST__INIT;
    char name[FLY_NAME_SIZE];

    if (input_app_name(call, rest) && read_range(call, NULL, &request)) {
        (void)fly_copy_string(name, sizeof name, rest);
        forward(api, call, name, &request);
    }
}

void api_get_metrics(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__AppMetricsRequest request = FLY__V1__APP_METRICS_REQUEST__INIT;
    char names[NAMES_SIZE] = "";

    (void)rest;
    if (read_range(call, names, &request)) {
        forward(api, call, names, &request);
    }
}
