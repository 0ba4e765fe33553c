/*
 * api_watch - GET /v1/events, where dash/api/sse.h tells what happens, and GET /v1/history: what
 * happened, page by page.
 */
#include <stdio.h>
#include <string.h>

#include "client/lib/moment/moment.h"
#include "client/lib/output/shape.h"
#include "dash/api/api_internal.h"
#include "dash/api/sse.h"
#include "dash/api/task.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/events/cursors.h"

enum { TYPES_SIZE = 256, HISTORY_DEFAULT = 100, HISTORY_MAX = 500 };

/* "vm_started,vm_destroyed": the numbers. False: answered. */
static bool take_types(struct http_call *call, const char *text, struct sse_query *query)
{
    while (*text != '\0') {
        size_t size = strcspn(text, ",");
        uint32_t type = EVENT_MACHINE_ADDED;
        while (type <= EVENT_VM_ACCESS && !(strlen(shape_event_type(type)) == size &&
                                            strncmp(shape_event_type(type), text, size) == 0)) {
            type++;
        }
        if (type > EVENT_VM_ACCESS || query->type_count == SSE_TYPES_MAX) {
            api_refuse_input(
                call,
                "machine_added, machine_resized, machine_removed, vm_started, "
                "vm_destroyed, vm_changed, machine_cordoned, machine_uncordoned, machine_changed, "
                "vm_booked, vm_unbooked, vm_access",
                "invalid event type '%.*s'", (int)(size < 40 ? size : 40), text);
            return false;
        }
        query->types[query->type_count++] = type;
        text += size + (text[size] == ',' ? 1 : 0);
    }
    return true;
}

/* False: answered. */
static bool take_members(struct http_call *call, const char *text, bool *out)
{
    *out = strcmp(text, "true") == 0;
    if (!*out && text[0] != '\0' && strcmp(text, "false") != 0) {
        api_refuse_input(call, "", "members must be true or false");
        return false;
    }
    return true;
}

void api_watch(struct api *api, struct http_call *call, const char *rest)
{
    char since[CURSORS_TEXT_SIZE] = "";
    char region[API_CODE_SIZE] = "";
    char types[TYPES_SIZE] = "";
    char members[8] = "";
    const struct api_param params[] = {{"since", since, sizeof since},
                                       {"region", region, sizeof region},
                                       {"type", types, sizeof types},
                                       {"members", members, sizeof members}};
    struct sse_query query = {.since = since, .region = region};
    uint32_t ignored = 0;

    (void)rest;
    if (!api_params(call, params, FLY_ARRAY_COUNT(params)) || !api_region(call, region) ||
        !take_types(call, types, &query) || !take_members(call, members, &query.members) ||
        (region[0] != '\0' && !api_region_find(api, call, region, &ignored))) {
        return;
    }
    /* a browser that comes back knows better than the address that it was given once */
    if (http_header(call, "last-event-id")[0] != '\0') {
        query.since = http_header(call, "last-event-id");
    }
    sse_watch(api->sse, call, &query);
}

void api_get_history(struct api *api, struct http_call *call, const char *rest)
{
    char before[CURSORS_TEXT_SIZE] = "";
    char vm[API_VM_SIZE] = "";
    char region[API_CODE_SIZE] = "";
    char types[TYPES_SIZE] = "";
    char limit[24] = "";
    char machine[FLY_NAME_SIZE] = "";
    char owner[FLY_NAME_SIZE] = "";
    char name[FLY_NAME_SIZE] = "";
    char search[FLY_NOTE_SIZE] = "";
    char members[8] = "";
    char since[MOMENT_TEXT_SIZE] = "";
    int64_t since_ms = 0;
    bool wants_members = false;
    const struct api_param params[] = {
        {"before", before, sizeof before},   {"vm", vm, sizeof vm},
        {"region", region, sizeof region},   {"type", types, sizeof types},
        {"limit", limit, sizeof limit},      {"machine", machine, sizeof machine},
        {"owner", owner, sizeof owner},      {"name", name, sizeof name},
        {"search", search, sizeof search},   {"since", since, sizeof since},
        {"members", members, sizeof members}};
    struct sse_query query = {.type_count = 0};
    uint64_t number = HISTORY_DEFAULT;
    uint32_t ignored = 0;

    (void)rest;
    if (!api_params(call, params, FLY_ARRAY_COUNT(params)) || !api_region(call, region) ||
        !api_param_number(call, "limit", limit, 1, HISTORY_MAX, &number) ||
        !take_members(call, members, &wants_members) ||
        !api_param_moment(call, "since", since, &since_ms) || !take_types(call, types, &query) ||
        (region[0] != '\0' && !api_region_find(api, call, region, &ignored))) {
        return;
    }
    Fly__V1__HistoryRequest request = FLY__V1__HISTORY_REQUEST__INIT;
    Fly__V1__EventType wanted[SSE_TYPES_MAX];
    for (uint32_t i = 0; i < query.type_count; i++) {
        wanted[request.n_types++] = (Fly__V1__EventType)query.types[i];
    }
    request.types = wanted;
    request.vm = vm;
    request.region = region;
    request.limit = (uint32_t)number;
    request.before = before;
    request.machine = machine;
    request.owner = owner;
    request.name = name;
    request.search = search;
    request.since_ms = since_ms;
    request.members = wants_members;
    api_forward_page(api, call, &rpc_edge_history, &request.base, shape_put_history);
}
