/* users - the routes that list the users of the cluster, and revoke their access. */
#include "client/lib/output/shape_user.h"
#include "dash/api/api_internal.h"
#include "dash/api/task.h"
#include "fly/v1/edge.rpc.h"

void api_list_users(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__UsersRequest request = FLY__V1__USERS_REQUEST__INIT;
    char after[TOKEN_SUBJECT_SIZE] = "";
    const struct api_param params[] = {{"after", after, sizeof after}};

    (void)rest;
    if (api_params(call, params, 1)) {
        request.after = after;
        api_forward(api, call, &rpc_edge_users, &request.base, shape_users);
    }
}

static json_t *revoked_json(const ProtobufCMessage *reply)
{
    (void)reply;
    return json_pack("{s:b}", "revoked", true);
}

void api_revoke_user(struct api *api, struct http_call *call, const char *name)
{
    Fly__V1__RevokeTokenRequest request = FLY__V1__REVOKE_TOKEN_REQUEST__INIT;

    if (api_params(call, NULL, 0)) {
        request.kind = FLY__V1__TOKEN_NOTE_KIND__TOKEN_NOTE_SUBJECT;
        request.value = (char *)(uintptr_t)name;
        api_forward(api, call, &rpc_edge_revoke_token, &request.base, revoked_json);
    }
}
