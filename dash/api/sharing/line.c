/* line - the routes of the line of launches that wait for room. */
#include <stdio.h>
#include <string.h>

#include "client/lib/output/expected_start.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_line.h"
#include "client/lib/output/shape_obstacles.h"
#include "dash/api/ask.h"
#include "dash/api/conditions.h"
#include "dash/api/launch_order.h"
#include "dash/api/lifetime.h"
#include "dash/api/sharing_routes.h"
#include "fly/v1/line.rpc.h"
#include "proto/base/check.h"

enum { WAIT_MS = 2000, NUMBER_SIZE = 24 };

static const char example[] =
    "{\"launch\": {\"region\": \"SIN\", \"cores\": 4, \"memory\": 6000000000}}";

static json_t *waiters_json(const ProtobufCMessage *message)
{
    const Fly__V1__ListWaitersReply *page = (const Fly__V1__ListWaitersReply *)message;
    json_t *waiters = json_array();
    char next[NUMBER_SIZE];

    for (size_t i = 0; i < page->n_waiters; i++) {
        api_append(&waiters,
                   waiter_is_complete(page->waiters[i]) ? shape_waiter(page->waiters[i]) : NULL);
    }
    (void)snprintf(next, sizeof next, "%llu", (unsigned long long)page->next);
    return json_pack("{s:o,s:o,s:o,s:b}", "waiters", waiters, "next",
                     page->next != 0 ? json_string(next) : json_null(), "node",
                     shape_text(page->node), "incomplete", page->incomplete);
}

void api_list_waiters(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__ListWaitersRequest request = FLY__V1__LIST_WAITERS_REQUEST__INIT;
    char after[NUMBER_SIZE] = "";
    char list[FLY_PARTS_VMS_MAX * FLY_NAME_SIZE] = "";
    char *machines[FLY_PARTS_VMS_MAX + 1]; /* the edge refuses one too many */
    const struct api_param params[] = {{"after", after, sizeof after},
                                       {"machine", list, sizeof list}};

    (void)rest;
    if (api_params(call, params, FLY_ARRAY_COUNT(params)) &&
        api_param_number(call, "after", after, 0, INT64_MAX, &request.after)) {
        request.machines = machines;
        for (char *at = list[0] != '\0' ? list : NULL;
             at != NULL && request.n_machines < FLY_ARRAY_COUNT(machines);) {
            machines[request.n_machines++] = strsep(&at, ",");
        }
        api_forward(api, call, &rpc_line_list, &request.base, waiters_json);
    }
}

static json_t *left_json(const ProtobufCMessage *message)
{
    (void)message;
    return json_object();
}

void api_leave_line(struct api *api, struct http_call *call, const char *ticket)
{
    Fly__V1__LeaveLineRequest request = FLY__V1__LEAVE_LINE_REQUEST__INIT;

    if (strspn(ticket, "0123456789abcdef") != strlen(ticket)) {
        api_refuse_input(call, "use the ticket of the last answer", "this is not a ticket");
    } else if (api_params(call, NULL, 0)) {
        request.ticket = (char *)ticket;
        api_forward(api, call, &rpc_line_leave, &request.base, left_json);
    }
}

/* --- POST /v1/line --- */

static void reply_place(struct ask *ask, struct http_call *call)
{
    const Fly__V1__WaitReply *reply = (const Fly__V1__WaitReply *)ask->reply.message;
    json_t *holders = json_array();

    for (size_t i = 0; i < reply->n_holders; i++) {
        api_append(&holders, api_vm(reply->holders[i]));
    }
    api_reply(call, 200, NULL,
              shape_expected_start(
                  json_pack("{s:o,s:b,s:o,s:I,s:o,s:I,s:o,s:o,s:b,s:b,s:b,s:o}", "ticket",
                            shape_text(reply->ticket), "turn", reply->turn, "candidates",
                            shape_machine_names(reply->candidates, reply->n_candidates), "position",
                            (json_int_t)reply->position, "arrived_at",
                            shape_time_or_null(reply->arrived_at_ms), "machine_count",
                            (json_int_t)reply->machine_count, "machines",
                            shape_machine_names(reply->machines, reply->n_machines), "holders",
                            holders, "holders_incomplete", reply->holders_incomplete, "fixed_end",
                            reply->fixed_end, "at_quota", reply->at_quota, "obstacles",
                            shape_obstacles(reply->obstacles, reply->n_obstacles)),
                  reply->expected_start_ms, reply->no_start));
}

/* Repeating the call is always safe, so no outcome is unknown. */
static void refuse_place(struct ask *ask, struct http_call *call)
{
    api_refuse_failure(call, &ask->failure, false, NULL, NULL);
}

static bool take_flag(struct http_call *call, const char *name, const json_t *value,
                      protobuf_c_boolean *out)
{
    bool flag = false;
    const bool good = api_take_flag(call, name, value, &flag);

    *out = flag;
    return good;
}

static bool take_field(struct http_call *call, const char *name, json_t *value,
                       Fly__V1__WaitRequest *request, struct order *order)
{
    if (strcmp(name, "launch") == 0) {
        if (!json_is_object(value)) {
            api_refuse_input(call, example, "launch must be an object");
        }
        return json_is_object(value) && api_take_order(call, value, order);
    }
    if (strcmp(name, "ticket") == 0) {
        if (!json_is_string(value) || json_string_length(value) >= API_TICKET_SIZE) {
            api_refuse_input(call, "", "ticket must be the string of the last answer");
            return false;
        }
        request->ticket = (char *)json_string_value(value);
        return true;
    }
    protobuf_c_boolean *flag = strcmp(name, "refused") == 0   ? &request->refused
                               : strcmp(name, "holders") == 0 ? &request->holders
                               : strcmp(name, "look") == 0    ? &request->look
                                                              : NULL;
    if (flag == NULL) {
        api_refuse_input(call, "valid fields: launch, ticket, refused, holders, look",
                         "unknown field '%.64s' in the request", name);
    }
    return flag != NULL && take_flag(call, name, value, flag);
}

static bool take_body(struct http_call *call, json_t *body, Fly__V1__WaitRequest *request,
                      struct order *order)
{
    const char *name = NULL;
    json_t *value = NULL;

    if (json_object_get(body, "launch") == NULL) {
        api_refuse_input(call, example, "the body must be a JSON object with the field launch");
        return false;
    }
    json_object_foreach(body, name, value)
    {
        if (!take_field(call, name, value, request, order)) {
            return false;
        }
    }
    if (order->near) {
        api_refuse_input(call, "name the regions, or use \"any\"",
                         "a place in the line cannot be for the region \"near\"");
    }
    return !order->near;
}

static void send_wait(struct api *api, struct http_call *call, Fly__V1__WaitRequest request,
                      const struct order *order)
{
    const struct launch_part first = api_order_part(order);
    struct launching_spec specs[FLY_PARTS_MAX];
    const struct launching_spec *spec =
        launch_parts_spec(&first, order->more, order->more_count, specs);
    struct launching_demand demand;

    launching_fill_demand(spec, &demand);
    demand.pb.program = order->need.runs;
    request.demand = &demand.pb;
    request.wait_ms = WAIT_MS;
    struct ask *ask = ask_create_for(api, call, &rpc_line_wait, &request.base, reply_place);
    ask->failed = refuse_place;
    ask_send(ask, call);
}

void api_wait_in_line(struct api *api, struct http_call *call, const char *rest)
{
    const struct fly_bytes text = http_body(call);
    json_t *body = json_loadb((const char *)text.data, text.size, JSON_REJECT_DUPLICATES, NULL);
    Fly__V1__WaitRequest request = FLY__V1__WAIT_REQUEST__INIT;
    struct order order = {.region = ""};

    (void)rest;
    if (api_params(call, NULL, 0) && take_body(call, body, &request, &order) &&
        api_check_where(call, order.choices.conditions.where)) {
        send_wait(api, call, request, &order);
    }
    json_decref(body);
}
