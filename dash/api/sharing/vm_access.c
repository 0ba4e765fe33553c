/* vm_access - the routes for the guests and the offer of a reservation. */
#include <stdio.h>
#include <string.h>

#include "dash/api/input.h"
#include "dash/api/sharing_routes.h"
#include "dash/api/task.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"

static json_t *changed_json(const ProtobufCMessage *message)
{
    const Fly__V1__ChangeAccessReply *reply = (const Fly__V1__ChangeAccessReply *)message;

    return reply->vm != NULL ? api_merge(api_vm(reply->vm),
                                         json_pack("{s:b,s:b}", "unchanged", (int)reply->unchanged,
                                                   "unknown_user", (int)reply->unknown_user))
                             : NULL;
}

/* The edge judges the user's name. */
static void change_access(struct api *api, struct http_call *call, const char *id,
                          Fly__V1__AccessChange change, const char *user)
{
    Fly__V1__ChangeAccessRequest request = FLY__V1__CHANGE_ACCESS_REQUEST__INIT;
    char vm[API_VM_SIZE];

    if (api_params(call, NULL, 0) && api_take_vm(call, id, vm)) {
        request.vm = vm;
        request.change = change;
        request.user = (char *)(uintptr_t)user;
        api_forward(api, call, &rpc_edge_change_access, &request.base, changed_json);
    }
}

static void change_guest(struct api *api, struct http_call *call, const char *rest,
                         Fly__V1__AccessChange change)
{
    const char *slash = strchr(rest, '/');
    char id[HTTP_PATH_MAX + 1];

    (void)snprintf(id, sizeof id, "%.*s", (int)(slash - rest), rest);
    change_access(api, call, id, change, slash + 1);
}

void api_allow_guest(struct api *api, struct http_call *call, const char *rest)
{
    change_guest(api, call, rest, FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_ALLOWED);
}

void api_remove_guest(struct api *api, struct http_call *call, const char *rest)
{
    change_guest(api, call, rest, FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_DISALLOWED);
}

void api_offer_vm(struct api *api, struct http_call *call, const char *id)
{
    static const struct input_field fields[] = {{.name = "user", .type = INPUT_TEXT}};
    json_t *body = input_body(call, fields, FLY_ARRAY_COUNT(fields));

    if (body != NULL) {
        change_access(api, call, id, FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_OFFERED,
                      input_text(body, "user"));
    }
    json_decref(body);
}

void api_withdraw_offer(struct api *api, struct http_call *call, const char *id)
{
    change_access(api, call, id, FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_WITHDRAWN, "");
}
