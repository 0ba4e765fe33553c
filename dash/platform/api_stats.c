/* api_stats - GET /v1/vms/{id}/stats: what a VM takes, now and in the last minutes. */
#include "client/lib/output/shape.h"
#include "dash/api/task.h"
#include "dash/platform/platform_internal.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

enum { SAMPLES_MAX = 300 };

static json_t *samples_json(const Fly__V1__StatsReply *stats, size_t limit)
{
    size_t first = stats->n_samples > limit ? stats->n_samples - limit : 0;
    json_t *samples = json_array();

    for (size_t i = first; i < stats->n_samples; i++) {
        const Fly__V1__StatsSample *sample = stats->samples[i];
        api_append(&samples, json_pack("{s:o,s:f,s:o}", "time", shape_time_or_null(sample->time_ms),
                                       "cores", sample->millicores / 1000.0, "memory",
                                       api_number(sample->memory_bytes)));
    }
    return samples;
}

static void stats_ended(struct task *task)
{
    struct http_call *call = http_find(task->api->server, task->call);

    if (call != NULL && task->status != FLY_OK) {
        api_refuse_failure(call, &task->failure, false, NULL, NULL);
    } else if (call != NULL) {
        const Fly__V1__StatsReply *stats = (const Fly__V1__StatsReply *)task->reply.message;
        json_t *object = shape_stats(&stats->base);
        /* the older field names of the HTTP API, and the samples */
        json_t *more = json_pack(
            "{s:O,s:O,s:O,s:o}", "started", json_object_get(object, "started_at"), "memory",
            json_object_get(object, "memory_used_bytes"), "disk",
            json_object_get(object, "disk_bytes"), "samples", samples_json(stats, task->limit));
        api_reply(call, 200, NULL, api_merge(object, more));
    }
    task_destroy(task);
}

void api_get_stats(struct api *api, struct http_call *call, const char *rest)
{
    char vm[API_VM_SIZE];
    char limit[24] = "";
    const struct api_param params[] = {{"limit", limit, sizeof limit}};
    uint64_t number = SAMPLES_MAX;

    if (!api_params(call, params, FLY_ARRAY_COUNT(params)) || !api_take_vm(call, rest, vm) ||
        !api_param_number(call, "limit", limit, 1, SAMPLES_MAX, &number)) {
        return;
    }
    Fly__V1__StatsRequest request = FLY__V1__STATS_REQUEST__INIT;
    request.vm = vm;
    struct task *task =
        task_create(api, http_token(call), &rpc_edge_stats, &request.base, stats_ended);
    task->limit = (uint32_t)number;
    api_submit(call, task);
}
