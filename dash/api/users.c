/* users - the route that revokes the access of a user. */
#include "dash/api/api_internal.h"
#include "dash/api/task.h"
#include "fly/v1/edge.rpc.h"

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
