/* api_vms - forwards requests to an edge with the token of the caller, and lists VMs. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/lib/output/shape.h"
#include "client/lib/output/shape_reply.h"
#include "dash/api/api_key.h"
#include "dash/api/task.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"
#include "proto/model/vmid.h"

bool api_submit(struct http_call *call, struct task *task)
{
    task->call = http_defer(call);
    if (!task_submit(task)) {
        api_refuse(call, &(struct api_refusal){.status = 503,
                                               .code = "OVERLOADED",
                                               .message = "too many calls are waiting for an edge",
                                               .hint = "try again in a moment",
                                               .retryable = true,
                                               .retry_after_ms = 1000});
        api_key_forget(task);
        task_destroy(task);
        return false;
    }
    return true;
}

static void forward_ended(struct task *task)
{
    struct http_call *call = http_find(task->api->server, task->call);

    if (call != NULL && task->status != FLY_OK) {
        api_refuse_failure(call, &task->failure, task->changes, NULL, NULL);
    } else if (call != NULL && task->to_text != NULL) {
        struct json_out out = {.makes_tree = false};
        task->to_text(&out, task->reply.message);
        api_reply_text(call, 200, NULL, json_out_take_text(&out));
    } else if (call != NULL) {
        api_reply(call, 200, NULL, task->to_json(task->reply.message));
    }
    task_destroy(task);
}

void api_forward(struct api *api, struct http_call *call, const struct rpc_method *method,
                 const ProtobufCMessage *request, shape_reply *to_json)
{
    struct task *task = task_create(api, http_token(call), method, request, forward_ended);

    task->to_json = to_json;
    task->changes = http_method(call) != HTTP_GET;
    api_submit(call, task);
}

void api_forward_page(struct api *api, struct http_call *call, const struct rpc_method *method,
                      const ProtobufCMessage *request, shape_page *to_text)
{
    struct task *task = task_create(api, http_token(call), method, request, forward_ended);

    task->to_text = to_text;
    api_submit(call, task);
}

/* --- list --- */

static void put_list(struct json_out *out, const ProtobufCMessage *message)
{
    const Fly__V1__ListReply *page = (const Fly__V1__ListReply *)message;
    char next[24];

    json_out_object(out, NULL);
    json_out_array(out, "vms");
    for (size_t i = 0; i < page->n_vms; i++) {
        api_put_vm(out, page->vms[i]);
    }
    json_out_close(out);
    /* a text: it is larger than what JavaScript's numbers hold exactly */
    (void)snprintf(next, sizeof next, "%llu", (unsigned long long)page->next);
    json_out_text_or_null(out, "next", page->next != 0 ? next : NULL);
    json_out_array(out, "unreachable");
    for (size_t i = 0; i < page->n_unreachable; i++) {
        json_out_text(out, NULL, page->unreachable[i]);
    }
    json_out_close(out);
    json_out_value(out, "absent", shape_absent_peers(page->absent, page->n_absent));
    json_out_close(out);
}

void api_list_vms(struct api *api, struct http_call *call, const char *rest)
{
    char region[API_CODE_SIZE] = "";
    char machine[EVENT_NAME_SIZE] = "";
    char name[EVENT_NAME_SIZE] = "";
    char subject[EVENT_NAME_SIZE] = "";
    char shared_with[EVENT_NAME_SIZE] = "";
    char state[24] = "";
    char after[24] = "";
    char limit[24] = "";
    const struct api_param params[] = {
        {"region", region, sizeof region}, {"machine", machine, sizeof machine},
        {"name", name, sizeof name},       {"subject", subject, sizeof subject},
        {"state", state, sizeof state},    {"after", after, sizeof after},
        {"limit", limit, sizeof limit},    {"shared_with", shared_with, sizeof shared_with}};
    uint64_t number = API_PAGE_DEFAULT;
    uint64_t place = 0;
    uint32_t vm_state = 0;

    (void)rest;
    if (!api_params(call, params, FLY_ARRAY_COUNT(params)) ||
        !api_param_number(call, "limit", limit, 1, API_PAGE_MAX, &number) ||
        !api_param_number(call, "after", after, 0, UINT64_MAX, &place) ||
        !api_region(call, region)) {
        return;
    }
    if (state[0] != '\0' && !shape_vm_state_find(state, &vm_state)) {
        api_refuse_input(
            call, "creating, started, stopping, stopped, destroying, destroyed, failed, booked",
            "invalid VM state '%.24s'", state);
        return;
    }
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;
    request.region = region;
    request.machine = machine;
    request.name_prefix = name;
    request.subject = subject;
    request.shared_with = shared_with;
    request.state = (Fly__V1__VmState)vm_state;
    request.after = place;
    request.limit = (uint32_t)number;
    api_forward_page(api, call, &rpc_edge_list, &request.base, put_list);
}

/* --- one --- */

bool api_take_vm(struct http_call *call, const char *text, char out[static API_VM_SIZE])
{
    size_t size = strlen(text);
    uint64_t ignored = 0;

    if (size > VMID_DIGITS || !fly_crockford_decode(text, size, &ignored)) {
        api_refuse_input(call, "1 to 12 letters and digits", "invalid VM ID or ID prefix '%.40s'",
                         text);
        return false;
    }
    for (size_t i = 0; i <= size; i++) {
        out[i] = text[i] >= 'A' && text[i] <= 'Z' ? (char)(text[i] - 'A' + 'a') : text[i];
    }
    return true;
}
