/*
 * front_keeper - what one answer of a VM's keeper is enough for: Stats and DeleteLog, at the edge
 * and for other nodes' edges.
 */
#include <jansson.h>
#include <stdlib.h>

#include "fly/v1/edge.rpc.h"
#include "fly/v1/slice.rpc.h"
#include "node/platform/programs/programs.h"
#include "node/server/handler.h"
#include "proto/base/check.h"

static uint64_t number_at(const json_t *all, const char *name)
{
    json_int_t number = json_integer_value(json_object_get(all, name));

    return number > 0 ? (uint64_t)number : 0;
}

static void reply_with(struct rpc_call *call, const json_t *all)
{
    const json_t *samples = json_object_get(all, "samples");
    size_t count = json_array_size(samples);
    Fly__V1__StatsReply reply = FLY__V1__STATS_REPLY__INIT;
    Fly__V1__StatsSample *list = calloc(count + 1, sizeof *list);
    Fly__V1__StatsSample **pointers = calloc(count + 1, sizeof(void *));

    FLY_CHECK(list != NULL && pointers != NULL);
    for (size_t i = 0; i < count; i++) {
        const json_t *sample = json_array_get(samples, i);
        list[i] = (Fly__V1__StatsSample)FLY__V1__STATS_SAMPLE__INIT;
        list[i].time_ms = json_integer_value(json_array_get(sample, 0));
        list[i].millicores = (uint32_t)json_integer_value(json_array_get(sample, 1));
        list[i].memory_bytes = (uint64_t)json_integer_value(json_array_get(sample, 2));
        pointers[i] = &list[i];
    }
    reply.started_at_ms = (int64_t)number_at(all, "started");
    reply.memory_bytes = number_at(all, "memory");
    reply.processes = (uint32_t)number_at(all, "processes");
    reply.disk_bytes = number_at(all, "disk");
    reply.disk_max_bytes = number_at(all, "disk_max");
    reply.disk_full = json_is_true(json_object_get(all, "disk_full"));
    reply.n_samples = count;
    reply.samples = pointers;
    rpc_call_reply(call, &reply.base);
    free(pointers);
    free(list);
}

static void on_told(void *user, uint64_t context, const struct fly_error *error,
                    struct fly_bytes text, uint64_t next)
{
    struct front *f = user;
    struct rpc_call *call = front_slot_give(&f->served, context);
    json_t *all = json_loadb((const char *)text.data, text.size, 0, NULL);

    (void)next;
    if (call != NULL && error->status != FLY_OK) {
        rpc_call_fail(call, error->status, error->text, (struct fly_bytes){.size = 0});
    } else if (call != NULL && json_object_get(all, "samples") == NULL) {
        rpc_call_fail(call, FLY_FAILED_PRECONDITION,
                      "the VM's keeper is too old for this request: stop and start the VM",
                      (struct fly_bytes){.size = 0});
    } else if (call != NULL) {
        reply_with(call, all);
    }
    json_decref(all);
}

static void on_deleted(void *user, uint64_t context, const struct fly_error *error,
                       struct fly_bytes text, uint64_t next)
{
    struct front *f = user;
    struct rpc_call *call = front_slot_give(&f->served, context);
    Fly__V1__LogsReply reply = FLY__V1__LOGS_REPLY__INIT;

    (void)text;
    reply.next = next;
    if (call != NULL && error->status != FLY_OK) {
        rpc_call_fail(call, error->status, error->text, (struct fly_bytes){.size = 0});
    } else if (call != NULL) {
        rpc_call_reply(call, &reply.base);
    }
}

static void stats(struct front *f, const struct front_request *in)
{
    const struct log_question question = {.vm = in->vm, .stats = true};

    front_ask_keeper(f, in, &question, on_told);
}

static void delete_log(struct front *f, const struct front_request *in)
{
    const struct log_question question = {.vm = in->vm, .deletes = true};

    front_ask_keeper(f, in, &question, on_deleted);
}

const struct front_method keeper_methods[] = {
    {&rpc_edge_stats, .scope = TOKEN_SCOPE_READ, .route = ROUTE_VM_HOST, .remote = &rpc_slice_stats,
     .collaborators = true, .handle = stats},
    {&rpc_slice_stats, .roles = NODE_ROLE_EDGE, .route = ROUTE_LOCAL_VM,
     .user_scope = TOKEN_SCOPE_READ, .collaborators = true, .handle = stats},
    {&rpc_edge_delete_log, .scope = TOKEN_SCOPE_RUN, .route = ROUTE_VM_HOST,
     .remote = &rpc_slice_delete_log, .destroyed_too = true, .handle = delete_log},
    {&rpc_slice_delete_log, .roles = NODE_ROLE_EDGE, .route = ROUTE_LOCAL_VM,
     .user_scope = TOKEN_SCOPE_RUN, .destroyed_too = true, .handle = delete_log},
    {.method = NULL},
};
