#include "dash/api/task.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/workload.h"

enum {
    USELESS_BYTES_MAX = 32,
};

static struct fly_bytes pack_useless(uint8_t out[static USELESS_BYTES_MAX])
{
    Fly__V1__Workload workload = FLY__V1__WORKLOAD__INIT;

    workload_make_useless(&workload);
    FLY_CHECK(fly__v1__workload__get_packed_size(&workload) <= USELESS_BYTES_MAX);
    return (struct fly_bytes){out, fly__v1__workload__pack(&workload, out)};
}

static struct launching_spec spec_of(const struct launch_part *part)
{
    const struct launch_choices *choices = &part->choices;
    /* It then fits on a host without a free core. */
    const bool shares_cpu = part->cores == 0 && !choices->whole_machine;

    return (struct launching_spec){
        .region = part->region,
        .cores = shares_cpu ? 1 : part->cores,
        .memory_bytes = part->memory_bytes,
        .reservation = {.memory_bytes = shares_cpu ? part->memory_bytes : 0},
        .name = part->name,
        .packing = part->packing,
        .candidates = &part->candidates,
        .ttl_s = choices->ttl_s,
        .count = choices->count > 0 ? choices->count : 1,
        .partial = choices->partial,
        .labels = choices->labels,
        .where = choices->conditions.where,
        .not_with = choices->conditions.not_with,
        .whole_machine = choices->whole_machine,
        .reserves = choices->reserved,
        .only_existing = choices->only_existing,
        .lease_s = choices->lease_s,
        .devices = choices->devices,
        .ticket = choices->ticket,
        .newcomer = choices->newcomer,
        .urgent = choices->urgent,
        .starts_ms = choices->starts_ms,
        .ends_ms = choices->ends_ms,
        .nested = choices->nested,
        .take = choices->take,
    };
}

struct launching_spec *launch_parts_spec(const struct launch_part *first,
                                         const struct launch_part *more, size_t more_count,
                                         struct launching_spec out[static FLY_PARTS_MAX])
{
    out[0] = spec_of(first);
    out[0].more = out + 1;
    out[0].more_count = more_count;
    for (size_t i = 0; i < more_count; i++) {
        out[1 + i] = spec_of(&more[i]);
    }
    return out;
}

static void run_launch(struct task *task, struct session *session)
{
    int64_t left_ms = task->until_ms - fly_clock_boot_ms();
    uint8_t workload[USELESS_BYTES_MAX];
    struct launching_spec parts[FLY_PARTS_MAX];
    struct launching_spec spec =
        *launch_parts_spec(&task->first, task->more, task->more_count, parts);
    const uint32_t count = launching_count(&spec);
    bool reserved = false;

    spec.workload = task->useless ? pack_useless(workload) : (struct fly_bytes){0};
    spec.key_given = task->key_given;
    spec.key = task->key;
    task->status = api_cap_reserve(task->api, session, left_ms, task->key_given ? &task->key : NULL,
                                   count, &reserved, &task->failure);
    if (task->status != FLY_OK) {
        task->capped = task->status == FLY_RESOURCE_EXHAUSTED &&
                       task->failure.reason == FLY__V1__REASON__REASON_QUOTA;
        return;
    }
    left_ms = task->until_ms - fly_clock_boot_ms();
    spec.timeout_ms = left_ms > 0 ? left_ms : 1;
    launching_run(session, &spec, &task->result);
    task->launched = true;
    bool fresh =
        task->result.end == OUTCOME_OK && !(task->key_given && launching_replayed(&task->result));
    for (uint32_t i = 0; reserved && i < count; i++) {
        const Fly__V1__Vm *vm = fresh ? launching_vm(&task->result, i) : NULL;
        api_cap_launched(task->api, vm != NULL ? vm->id : NULL);
    }
}

static void run_call(struct task *task, struct session *session)
{
    int64_t left_ms = task->until_ms - fly_clock_boot_ms();

    task->status = (task->once ? session_call : session_call_again)(
        session, task->method, task->request, left_ms, &task->reply, &task->failure);
}

static void on_run(struct action *action, struct session *session, struct failure *failure)
{
    struct task *task = FLY_CONTAINER(action, struct task, action);

    task->ran = true;
    if (session == NULL) {
        task->failure = *failure;
        *failure = (struct failure){0};
        task->status = task->failure.status != FLY_OK ? task->failure.status : FLY_UNAVAILABLE;
    } else if (task->run != NULL) {
        task->run(task, session);
    } else if (task->method == NULL) {
        run_launch(task, session);
    } else {
        run_call(task, session);
    }
}

static void on_done(struct action *action, bool stopped)
{
    struct task *task = FLY_CONTAINER(action, struct task, action);

    task->stopped = stopped;
    if (!task->ran) {
        task->status = FLY_UNAVAILABLE;
        task->failure = (struct failure){.status = FLY_UNAVAILABLE,
                                         .reason = FLY__V1__REASON__REASON_STOPPING,
                                         .retryable = true,
                                         .message = "the dashboard is shutting down"};
    }
    task->ended(task);
}

struct task *task_create_launch(struct api *api, const char *token,
                                void (*ended)(struct task *task))
{
    struct task *task = calloc(1, sizeof *task);

    FLY_CHECK(task != NULL);
    task->api = api;
    task->ended = ended;
    task->until_ms = fly_clock_boot_ms() + API_TIMEOUT_MS;
    (void)fly_copy_string(task->token, sizeof task->token, token);
    task->action = (struct action){
        .run = on_run, .done = on_done, .token = task->token, .until_ms = task->until_ms};
    fly_list_init(&task->action.link);
    return task;
}

struct task *task_create(struct api *api, const char *token, const struct rpc_method *method,
                         const ProtobufCMessage *request, void (*ended)(struct task *task))
{
    struct task *task = task_create_launch(api, token, ended);
    uint8_t *packed = malloc(protobuf_c_message_get_packed_size(request) + 1);

    FLY_CHECK(packed != NULL);
    const size_t size = protobuf_c_message_pack(request, packed);
    task->method = method;
    task->request = protobuf_c_message_unpack(request->descriptor, NULL, size, packed);
    FLY_CHECK(task->request != NULL);
    free(packed);
    return task;
}

void task_destroy(struct task *task)
{
    if (task->launched) {
        launching_result_fini(&task->result);
    }
    rpc_reply_fini(&task->reply);
    failure_fini(&task->failure);
    protobuf_c_message_free_unpacked(task->request, NULL);
    free(task->more);
    explicit_bzero(task->token, sizeof task->token);
    free(task);
}

bool task_submit(struct task *task)
{
    return actions_submit(task->api->actions, &task->action);
}
