#include "dash/api/lifetime.h"

#include "dash/api/task.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/time.h"
#include "proto/model/workload.h"

enum { DAY_S = 24 * 3600 };

bool api_take_seconds(struct http_call *call, const char *name, const json_t *value, uint32_t max_s,
                      uint32_t *out)
{
    int64_t seconds = json_integer_value(value);
    int64_t ms = 0;

    if (json_is_string(value) && fly_duration_parse(json_string_value(value), &ms) &&
        ms % 1000 == 0) {
        seconds = ms / 1000;
    }
    if (seconds < 1 || seconds > max_s) {
        api_refuse_input(call, "for example, 600 or \"10m\"",
                         "%s must be whole seconds, from 1 second to %u day%s", name, max_s / DAY_S,
                         max_s == DAY_S ? "" : "s");
        return false;
    }
    *out = (uint32_t)seconds;
    return true;
}

bool api_take_flag(struct http_call *call, const char *name, const json_t *value, bool *out)
{
    *out = json_is_true(value);
    if (!json_is_boolean(value)) {
        api_refuse_input(call, "", "%s must be true or false", name);
    }
    return json_is_boolean(value);
}

/* Reads a body whose only field is a time. */
static bool take_body(struct http_call *call, const char *name, uint32_t max_s, uint32_t *out)
{
    const struct fly_bytes body = http_body(call);
    json_t *object = json_loadb((const char *)body.data, body.size, JSON_REJECT_DUPLICATES, NULL);
    const json_t *value = json_object_size(object) == 1 ? json_object_get(object, name) : NULL;
    const bool good = value != NULL && api_take_seconds(call, name, value, max_s, out);

    if (value == NULL) {
        api_refuse_input(call, "", "the body must be a JSON object with only the field %s", name);
    }
    json_decref(object);
    return good;
}

static json_t *extended_json(const ProtobufCMessage *message)
{
    const Fly__V1__ExtendReply *reply = (const Fly__V1__ExtendReply *)message;

    return reply->vm != NULL ? api_vm(reply->vm) : NULL;
}

static json_t *lease_json(const ProtobufCMessage *message)
{
    const Fly__V1__LeaseReply *reply = (const Fly__V1__LeaseReply *)message;

    return reply->vm != NULL ? json_pack("{s:o,s:I}", "vm", api_vm(reply->vm), "left_ms",
                                         (json_int_t)reply->left_ms)
                             : NULL;
}

void api_extend_vm(struct api *api, struct http_call *call, const char *id)
{
    Fly__V1__ExtendRequest request = FLY__V1__EXTEND_REQUEST__INIT;
    char vm[API_VM_SIZE];

    if (api_params(call, NULL, 0) && api_take_vm(call, id, vm) &&
        take_body(call, "ttl", WORKLOAD_TTL_MAX_S, &request.ttl_s)) {
        request.vm = vm;
        api_forward(api, call, &rpc_edge_extend, &request.base, extended_json);
    }
}

void api_renew_lease(struct api *api, struct http_call *call, const char *id)
{
    Fly__V1__LeaseRequest request = FLY__V1__LEASE_REQUEST__INIT;
    char vm[API_VM_SIZE];

    if (api_params(call, NULL, 0) && api_take_vm(call, id, vm) &&
        take_body(call, "lease", FLY_LEASE_MAX_S, &request.lease_s)) {
        request.vm = vm;
        api_forward(api, call, &rpc_edge_lease, &request.base, lease_json);
    }
}

void api_release_lease(struct api *api, struct http_call *call, const char *id)
{
    Fly__V1__LeaseRequest request = FLY__V1__LEASE_REQUEST__INIT;
    char vm[API_VM_SIZE];

    if (api_params(call, NULL, 0) && api_take_vm(call, id, vm)) {
        request.vm = vm;
        request.release = true;
        api_forward(api, call, &rpc_edge_lease, &request.base, lease_json);
    }
}
