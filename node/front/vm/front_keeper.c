/*
 * front_keeper - what one answer of a VM's keeper is enough for: Stats and DeleteLog, at the edge
 * and for other nodes' edges.
 */
#include <jansson.h>
#include <stdlib.h>

#include "fly/v1/edge.rpc.h"
#include "fly/v1/slice.rpc.h"
#include "node/front/core/front_parts.h"
#include "proto/base/check.h"

enum { AWAY_MS = LOG_PAGE_WAIT_MS + 2000 };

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
                      "the VM's keeper is older than this: stop and start the VM",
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

static void on_reply(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct front *f = user;
    struct rpc_call *call = front_slot_give(&f->served, context);

    if (call != NULL && reply->status == FLY_OK) {
        rpc_call_reply(call, reply->message);
    } else if (call != NULL && reply->status == FLY_UNIMPLEMENTED) {
        rpc_call_fail(call, FLY_FAILED_PRECONDITION,
                      "the node of this VM is older than this edge and cannot do it: upgrade it",
                      (struct fly_bytes){.size = 0});
    } else if (call != NULL) {
        rpc_call_fail(call, reply->status, reply->text, reply->detail);
    }
    rpc_reply_fini(reply);
}

static bool deletes(const struct rpc_call *call)
{
    return rpc_call_method(call) == &rpc_edge_delete_log ||
           rpc_call_method(call) == &rpc_slice_delete_log;
}

void front_keeper_here(struct front *f, struct rpc_call *call, uint64_t vm)
{
    const struct log_question question = {
        .vm = vm, .stats = !deletes(call), .deletes = deletes(call)};

    front_ask_keeper(f, call, &question, question.deletes ? on_deleted : on_told);
}

void front_keeper_begin(struct front *f, struct rpc_call *call, uint64_t vm)
{
    const struct rpc_call_options options = {.timeout_ms = AWAY_MS, .parent = call};
    uint8_t hash[TOKEN_HASH_SIZE];
    Fly__V1__SliceStatsRequest q = FLY__V1__SLICE_STATS_REQUEST__INIT;

    if (front_is_here(f, vm)) {
        front_keeper_here(f, call, vm);
        return;
    }
    const struct gossip_member *owner = front_owner_away(f, call, vmid_tag(vm), hash);
    uint64_t ticket = owner != NULL ? front_slot_take(&f->served, call) : 0;
    q.slice = vmid_tag(vm);
    q.vm = vm;
    q.token_hash = (ProtobufCBinaryData){.len = sizeof hash, .data = hash};
    if (ticket == 0 || links_call(f->config.links, &owner->credential.id,
                                  deletes(call) ? &rpc_slice_delete_log : &rpc_slice_stats, &q.base,
                                  &options, host_now().boot_ms, on_reply, f, ticket) != FLY_OK) {
        if (ticket != 0) {
            (void)front_slot_give(&f->served, ticket);
        }
        front_refuse_away(call);
    }
}
