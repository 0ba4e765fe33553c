#include "dash/api/lifetime.h"

#include <stdio.h>

#include <stdlib.h>
#include <string.h>

#include "client/lib/moment/moment.h"
#include "dash/api/api_key.h"
#include "dash/api/task.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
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
        char message[128];
        (void)snprintf(message, sizeof message,
                       "%s must be whole seconds, from 1 second to %u day%s", name, max_s / DAY_S,
                       max_s == DAY_S ? "" : "s");
        api_refuse(call, &(struct api_refusal){.status = 400,
                                               .code = "INVALID_ARGUMENT",
                                               .message = message,
                                               .hint = "for example, 600 or \"10m\"",
                                               .field = name});
        return false;
    }
    *out = (uint32_t)seconds;
    return true;
}

bool api_take_moment(struct http_call *call, const char *name, const json_t *value, int64_t *out_ms)
{
    if (!json_is_string(value) || !moment_parse_exact(json_string_value(value), out_ms)) {
        api_refuse_input(call, "", "%s must be a time with an offset, such as 2026-11-01T09:30:00Z",
                         name);
        return false;
    }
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

bool api_take_flag_param(struct http_call *call, const char *name, const char *text,
                         protobuf_c_boolean *out)
{
    char unused[8];

    *out = strcmp(text, "true") == 0;
    /* A bare "?plan" must not apply the file. */
    if (!*out && strcmp(text, "false") != 0 && http_param(call, name, unused, sizeof unused)) {
        api_refuse_input(call, NULL, "%s must be true or false", name);
        return false;
    }
    return true;
}

struct time_field {
    const char *name;
    uint32_t *out;              /* of a duration */
    int64_t *out_ms;            /* or of a time */
    protobuf_c_boolean *chosen; /* or of one that the slice knows */
};

static bool take_field(struct http_call *call, const struct time_field *field, const json_t *value,
                       uint32_t max_s)
{
    if (field->chosen != NULL) {
        *field->chosen = json_is_true(value);
        if (!json_is_true(value)) {
            api_refuse_input(call, "", "%s must be true", field->name);
        }
        return json_is_true(value);
    }
    return field->out != NULL ? api_take_seconds(call, field->name, value, max_s, field->out)
                              : api_take_moment(call, field->name, value, field->out_ms);
}

/* Reads a body whose only field is one of these times, which `names` lists for people. */
static bool take_body(struct http_call *call, const struct time_field *fields, size_t count,
                      const char *names, uint32_t max_s)
{
    const struct fly_bytes body = http_body(call);
    json_t *object = json_loadb((const char *)body.data, body.size, JSON_REJECT_DUPLICATES, NULL);
    const struct time_field *field = NULL;

    for (size_t i = 0; i < count && json_object_size(object) == 1; i++) {
        field = json_object_get(object, fields[i].name) != NULL ? &fields[i] : field;
    }
    const bool good =
        field != NULL && take_field(call, field, json_object_get(object, field->name), max_s);
    if (field == NULL) {
        api_refuse_input(call, "", "the body must be a JSON object with only the field %s", names);
    }
    json_decref(object);
    return good;
}

static json_t *extended_json(const ProtobufCMessage *message)
{
    const Fly__V1__ExtendReply *reply = (const Fly__V1__ExtendReply *)message;

    return reply->vm != NULL ? api_merge(api_vm(reply->vm),
                                         json_pack("{s:b}", "unchanged", (int)reply->unchanged))
                             : NULL;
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
    const struct time_field times[] = {
        {"ttl", .out = &request.ttl_s},         {"at_least", .out = &request.at_least_s},
        {"add", .out = &request.add_s},         {"ends_at", .out_ms = &request.ends_at_ms},
        {"until", .out_ms = &request.until_ms}, {"restore", .chosen = &request.restore}};
    char vm[API_VM_SIZE];
    struct keytext key;
    bool has_key = false;

    if (!api_params(call, NULL, 0) || !api_take_vm(call, id, vm) ||
        !take_body(call, times, FLY_ARRAY_COUNT(times),
                   "ttl, at_least, add, ends_at, until or restore", WORKLOAD_TTL_MAX_S) ||
        (request.add_s != 0 && !api_key_take(call, &key, &has_key))) {
        return;
    }
    if (request.add_s != 0 && !has_key) {
        api_refuse_input(call, "use a new text, such as a UUID, and repeat it with each retry",
                         "add needs the header Idempotency-Key");
        return;
    }
    request.vm = vm;
    if (has_key) {
        request.key = key.text;
    }
    api_forward(api, call, &rpc_edge_extend, &request.base, extended_json);
}

void api_renew_lease(struct api *api, struct http_call *call, const char *id)
{
    Fly__V1__LeaseRequest request = FLY__V1__LEASE_REQUEST__INIT;
    char vm[API_VM_SIZE];

    if (api_params(call, NULL, 0) && api_take_vm(call, id, vm) &&
        take_body(call, &(struct time_field){"lease", .out = &request.lease_s}, 1, "lease",
                  FLY_LEASE_MAX_S)) {
        request.vm = vm;
        api_forward(api, call, &rpc_edge_lease, &request.base, lease_json);
    }
}

static bool take_keep(struct http_call *call, uint32_t *out)
{
    char text[32] = "";

    if (!http_param(call, "keep", text, sizeof text)) {
        return true;
    }
    json_t *value = text[strspn(text, "0123456789")] == '\0' ? json_integer(strtoll(text, NULL, 10))
                                                             : json_string(text);
    const bool good = api_take_seconds(call, "keep", value, WORKLOAD_TTL_MAX_S, out);
    json_decref(value);
    return good;
}

void api_release_lease(struct api *api, struct http_call *call, const char *id)
{
    Fly__V1__LeaseRequest request = FLY__V1__LEASE_REQUEST__INIT;
    char vm[API_VM_SIZE];
    char keep[32] = "";
    const struct api_param param = {"keep", keep, sizeof keep};

    if (api_params(call, &param, 1) && api_take_vm(call, id, vm) &&
        take_keep(call, &request.keep_s)) {
        request.vm = vm;
        request.release = request.keep_s == 0;
        api_forward(api, call, &rpc_edge_lease, &request.base, lease_json);
    }
}
