#include "dash/api/quotas.h"

#include <stdio.h>
#include <string.h>

#include "client/lib/output/shape.h"
#include "client/lib/output/shape_quota.h"
#include "client/lib/output/shape_reply.h"
#include "dash/api/lifetime.h"
#include "dash/api/task.h"
#include "fly/v1/edge.rpc.h"
#include "proto/model/quota/quota.h"

static json_t *quotas_json(const ProtobufCMessage *message)
{
    const Fly__V1__QuotasReply *reply = (const Fly__V1__QuotasReply *)message;
    json_t *quotas = json_array();
    json_t *unreachable = json_array();

    for (size_t i = 0; i < reply->n_quotas; i++) {
        if (reply->quotas[i]->max != NULL) {
            api_append(&quotas, shape_quota(reply->quotas[i]));
        }
    }
    for (size_t i = 0; i < reply->n_unreachable; i++) {
        api_append(&unreachable, shape_text(reply->unreachable[i]));
    }
    const bool has_default = reply->default_quota != NULL && reply->default_quota->max != NULL;
    return json_pack("{s:o,s:o,s:o,s:o,s:b,s:o}", "quotas", quotas, "default",
                     has_default ? shape_quota(reply->default_quota) : json_null(), "unreachable",
                     unreachable, "absent", shape_absent_peers(reply->absent, reply->n_absent),
                     "uncounted", (int)reply->uncounted, "destroy_policy",
                     shape_text(reply->destroy_policy));
}

void api_list_quotas(struct api *api, struct http_call *call, const char *rest)
{
    const Fly__V1__QuotasRequest request = FLY__V1__QUOTAS_REQUEST__INIT;

    (void)rest;
    if (api_params(call, NULL, 0)) {
        api_forward(api, call, &rpc_edge_quotas, &request.base, quotas_json);
    }
}

/* An object of counts, or a text as for --device. `out` is empty at first. False: answered. */
static bool take_devices(struct http_call *call, json_t *value,
                         char out[static QUOTA_DEVICES_TEXT_SIZE])
{
    struct device_counts counts = {.kind_count = 0};
    bool valid = json_is_object(value) || json_is_null(value);
    const char *kind = NULL;
    json_t *count = NULL;
    struct fly_error error;

    if (json_is_string(value)) {
        if (device_counts_read(&counts, json_string_value(value), &error) != FLY_OK) {
            api_refuse_input(call, "", "%s", error.text);
            return false;
        }
        valid = true;
    }
    json_object_foreach(value, kind, count)
    {
        const json_int_t number = json_is_integer(count) ? json_integer_value(count) : -1;
        valid = valid && number >= 0 && number <= QUOTA_DEVICES_MAX &&
                device_counts_put(&counts, kind, (uint32_t)number);
    }
    if (!valid) {
        api_refuse_input(call, "{\"gpu\": 2}",
                         "devices_max must give up to %d kinds a whole number from 0 to %d",
                         FLY_DEVICE_KINDS_MAX, QUOTA_DEVICES_MAX);
    }
    (void)device_counts_format(&counts, out);
    return valid;
}

/* False: answered. */
static bool take_limits(struct http_call *call, json_t *object, Fly__V1__Quota *quota)
{
    uint64_t ttl_s = 0;
    const char *name = NULL;
    json_t *value = NULL;

    json_object_foreach(object, name, value)
    {
        if (strcmp(name, "devices_max") == 0) {
            if (!take_devices(call, value, quota->max->devices)) {
                return false;
            }
            continue;
        }
        if (strcmp(name, "unlimited") == 0 && json_is_boolean(value)) {
            quota->unlimited = json_is_true(value);
            continue;
        }
        uint64_t *limit = strcmp(name, "vms_max") == 0            ? &quota->max->vms
                          : strcmp(name, "cores_max") == 0        ? &quota->max->cores
                          : strcmp(name, "memory_max_bytes") == 0 ? &quota->max->memory_bytes
                          : strcmp(name, "ttl_max_s") == 0        ? &ttl_s
                                                                  : NULL;
        if (limit == NULL) {
            api_refuse_input(call,
                             "valid fields: vms_max, cores_max, memory_max_bytes, ttl_max_s, "
                             "devices_max, and unlimited (true or false)",
                             "unknown field '%.64s' in the quota", name);
            return false;
        }
        if (!json_is_null(value) && json_integer_value(value) < 1) {
            char message[96];
            (void)snprintf(message, sizeof message, "%s must be a positive whole number, or null",
                           name);
            api_refuse(call, &(struct api_refusal){.status = 400,
                                                   .code = "INVALID_ARGUMENT",
                                                   .message = message,
                                                   .field = name});
            return false;
        }
        *limit = (uint64_t)json_integer_value(value);
    }
    quota->max_ttl_s = ttl_s < UINT32_MAX ? (uint32_t)ttl_s : UINT32_MAX; /* the edge refuses it */
    return true;
}

static json_t *set_json(const ProtobufCMessage *message)
{
    (void)message;
    return json_object();
}

/* `subject` is NULL for the default. */
static void set_quota(struct api *api, struct http_call *call, const char *subject)
{
    Fly__V1__SetRequest request = FLY__V1__SET_REQUEST__INIT;
    Fly__V1__Quota quota = FLY__V1__QUOTA__INIT;
    Fly__V1__Use max = FLY__V1__USE__INIT;
    char devices[QUOTA_DEVICES_TEXT_SIZE] = "";
    char confirm[8] = "";
    const struct api_param param = {"confirm", confirm, sizeof confirm};

    if (!api_params(call, &param, 1) ||
        !api_take_flag_param(call, "confirm", confirm, &request.confirmed)) {
        return;
    }
    const struct fly_bytes body = http_body(call);
    json_t *object = json_loadb((const char *)body.data, body.size, JSON_REJECT_DUPLICATES, NULL);
    quota.subject = subject != NULL ? (char *)(uintptr_t)subject : quota.subject;
    quota.is_default = subject == NULL;
    max.devices = devices;
    quota.max = &max;
    request.quota = &quota;
    request.sets_ttl = request.sets_devices = true;
    if (!json_is_object(object)) {
        api_refuse_input(call, "{\"ttl_max_s\": 28800}", "the body must be a JSON object");
    } else if (take_limits(call, object, &quota)) {
        api_forward(api, call, &rpc_edge_set, &request.base, set_json);
    }
    json_decref(object);
}

void api_set_quota(struct api *api, struct http_call *call, const char *subject)
{
    set_quota(api, call, subject);
}

void api_set_default_quota(struct api *api, struct http_call *call, const char *rest)
{
    (void)rest;
    set_quota(api, call, NULL);
}
