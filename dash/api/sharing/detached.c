/* detached - the routes for detached waiters, and for the notices of reservations. */
#include <string.h>
#include <sys/random.h>

#include "client/lib/output/shape_line.h"
#include "dash/api/api_key.h"
#include "dash/api/ask.h"
#include "dash/api/conditions.h"
#include "dash/api/launch_order.h"
#include "dash/api/lifetime.h"
#include "dash/api/sharing_routes.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/line.rpc.h"
#include "proto/base/check.h"

enum { WAIT_MAX_S = 86400, NOTICES_WAIT_MAX_MS = 8000, CURSOR_SIZE = 64, WORD_SIZE = 24 };

static const char example[] = "{\"launch\": {\"region\": \"any\", \"whole_machine\": true, "
                              "\"ttl\": \"8h\"}, \"wait\": \"14h\"}";

static void reply_waiter(struct ask *ask, struct http_call *call)
{
    const Fly__V1__DetachedWaiter *waiter = (const void *)ask->reply.message;

    api_reply(call, 200, NULL,
              detached_is_complete(waiter) ? shape_detached(waiter, api_vm) : NULL);
}

static json_t *list_json(const ProtobufCMessage *message)
{
    return shape_detached_list((const Fly__V1__ListDetachedReply *)message, api_vm);
}

static void refuse_waiter(struct ask *ask, struct http_call *call)
{
    api_refuse_failure(call, &ask->failure, true, ask->key, NULL);
}

static bool take_body(struct http_call *call, json_t *body, struct order *order, uint32_t *wait_s)
{
    json_t *launch = json_object_get(body, "launch");
    const json_t *wait = json_object_get(body, "wait");

    if (!json_is_object(launch) || wait == NULL || json_object_size(body) != 2) {
        api_refuse_input(call, example, "the body must have exactly the fields launch and wait");
        return false;
    }
    if (!api_take_seconds(call, "wait", wait, WAIT_MAX_S, wait_s) ||
        !api_take_order(call, launch, order)) {
        return false;
    }
    if (order->near || order->need.runs) {
        api_refuse_input(call, "", "%s",
                         order->near ? "a place in the line cannot be for the region \"near\""
                                     : "an edge waits only for a reservation");
        return false;
    }
    return api_check_where(call, order->choices.conditions.where);
}

static void send_detach(struct api *api, struct http_call *call, struct order *order,
                        uint32_t wait_s)
{
    const struct launch_part first = api_order_part(order);
    struct launching_spec specs[FLY_PARTS_MAX];
    const struct launching_spec *spec =
        launch_parts_spec(&first, order->more, order->more_count, specs);
    Fly__V1__DetachRequest request = FLY__V1__DETACH_REQUEST__INIT;
    struct launching_demand demand;

    if (!api_count_launches(api, call, order)) {
        return;
    }
    launching_fill_demand(spec, &demand);
    if (!order->key_given) {
        uint8_t random[FLY_KEY_RANDOM_SIZE];
        FLY_CHECK(getrandom(random, sizeof random, 0) == (ssize_t)sizeof random);
        keytext_of_waiter(random, order->key.text);
    }
    demand.launch.key = (ProtobufCBinaryData){strlen(order->key.text), (uint8_t *)order->key.text};
    request.demand = &demand.pb;
    request.wait_s = wait_s;
    struct ask *ask = ask_create_for(api, call, &rpc_line_detach, &request.base, reply_waiter);
    (void)fly_copy_string(ask->key, sizeof ask->key, order->key.text);
    ask->failed = refuse_waiter;
    ask_send(ask, call);
}

void api_detach(struct api *api, struct http_call *call, const char *rest)
{
    const struct fly_bytes text = http_body(call);
    json_t *body = json_loadb((const char *)text.data, text.size, JSON_REJECT_DUPLICATES, NULL);
    struct order order = {.region = ""};
    uint32_t wait_s = 0;

    (void)rest;
    if (api->vms != NULL) {
        api_refuse_input(
            call, "wait with POST /v1/line",
            "this dashboard counts launches for --vms-max, so no edge launches for it");
    } else if (api_params(call, NULL, 0) && api_key_take(call, &order.key, &order.key_given) &&
               take_body(call, body, &order, &wait_s)) {
        send_detach(api, call, &order, wait_s);
    }
    json_decref(body);
}

void api_list_detached(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__ListDetachedRequest request = FLY__V1__LIST_DETACHED_REQUEST__INIT;
    char owner[TOKEN_SUBJECT_SIZE] = "";
    const struct api_param params[] = {{"owner", owner, sizeof owner}};

    (void)rest;
    if (api_params(call, params, FLY_ARRAY_COUNT(params))) {
        request.owner = owner;
        api_forward(api, call, &rpc_line_list_detached, &request.base, list_json);
    }
}

void api_withdraw(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__WithdrawRequest request = FLY__V1__WITHDRAW_REQUEST__INIT;
    char owner[TOKEN_SUBJECT_SIZE] = "";
    char key[FLY_KEY_TEXT_MAX + 1] = "";
    const struct api_param params[] = {{"key", key, sizeof key}, {"owner", owner, sizeof owner}};

    (void)rest;
    if (api_params(call, params, FLY_ARRAY_COUNT(params))) {
        request.key = key;
        request.owner = owner;
        api_forward(api, call, &rpc_line_withdraw, &request.base, list_json);
    }
}

static void reply_notices(struct ask *ask, struct http_call *call)
{
    api_reply(call, 200, NULL, shape_notices(ask->reply.message));
}

static void refuse_notices(struct ask *ask, struct http_call *call)
{
    api_refuse_failure(call, &ask->failure, false, NULL, NULL);
}

void api_list_notices(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__NoticesRequest request = FLY__V1__NOTICES_REQUEST__INIT;
    char since[CURSOR_SIZE] = "";
    char all[WORD_SIZE] = "";
    const struct api_param params[] = {{"since", since, sizeof since}, {"all", all, sizeof all}};

    (void)rest;
    if (!api_params(call, params, FLY_ARRAY_COUNT(params)) ||
        !api_take_flag_param(call, "all", all, &request.all)) {
        return;
    }
    request.since = since;
    request.wait_ms = NOTICES_WAIT_MAX_MS;
    struct ask *ask = ask_create_for(api, call, &rpc_edge_notices, &request.base, reply_notices);
    ask->failed = refuse_notices;
    ask_send(ask, call);
}
