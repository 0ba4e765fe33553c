#include "dash/api/quotas.h"

#include <string.h>

#include "client/lib/output/shape.h"
#include "client/lib/output/shape_quota.h"
#include "dash/api/task.h"
#include "fly/v1/edge.rpc.h"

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
    return json_pack("{s:o,s:o}", "quotas", quotas, "unreachable", unreachable);
}

void api_list_quotas(struct api *api, struct http_call *call, const char *rest)
{
    const Fly__V1__QuotasRequest request = FLY__V1__QUOTAS_REQUEST__INIT;

    (void)rest;
    if (api_params(call, NULL, 0)) {
        api_forward(api, call, &rpc_edge_quotas, &request.base, quotas_json);
    }
}

/* False: answered. */
static bool take_limits(struct http_call *call, json_t *object, Fly__V1__Quota *quota)
{
    uint64_t ttl_s = 0;
    const char *name = NULL;
    json_t *value = NULL;

    json_object_foreach(object, name, value)
    {
        uint64_t *limit = strcmp(name, "vms_max") == 0            ? &quota->max->vms
                          : strcmp(name, "cores_max") == 0        ? &quota->max->cores
                          : strcmp(name, "memory_max_bytes") == 0 ? &quota->max->memory_bytes
                          : strcmp(name, "ttl_max_s") == 0        ? &ttl_s
                                                                  : NULL;
        if (limit == NULL) {
            api_refuse_input(call, "valid fields: vms_max, cores_max, memory_max_bytes, ttl_max_s",
                             "unknown field '%.64s' in the quota", name);
            return false;
        }
        if (!json_is_null(value) && json_integer_value(value) < 1) {
            api_refuse_input(call, "", "%s must be a positive whole number, or null", name);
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

void api_set_quota(struct api *api, struct http_call *call, const char *subject)
{
    Fly__V1__SetRequest request = FLY__V1__SET_REQUEST__INIT;
    Fly__V1__Quota quota = FLY__V1__QUOTA__INIT;
    Fly__V1__Use max = FLY__V1__USE__INIT;

    if (!api_params(call, NULL, 0)) {
        return;
    }
    const struct fly_bytes body = http_body(call);
    json_t *object = json_loadb((const char *)body.data, body.size, JSON_REJECT_DUPLICATES, NULL);
    quota.subject = (char *)(uintptr_t)subject;
    quota.max = &max;
    request.quota = &quota;
    request.sets_ttl = true;
    if (!json_is_object(object)) {
        api_refuse_input(call, "{\"ttl_max_s\": 28800}", "the body must be a JSON object");
    } else if (take_limits(call, object, &quota)) {
        api_forward(api, call, &rpc_edge_set, &request.base, set_json);
    }
    json_decref(object);
}
