/* users - the routes that revoke the access of a user, or an open invite. */
#include "dash/api/api_internal.h"
#include "dash/api/task.h"
#include "fly/v1/edge.rpc.h"

static json_t *revoked_json(const ProtobufCMessage *reply)
{
    (void)reply;
    return json_pack("{s:b}", "revoked", true);
}

static void send_revocation(struct api *api, struct http_call *call, Fly__V1__TokenNoteKind kind,
                            const char *value)
{
    Fly__V1__RevokeTokenRequest request = FLY__V1__REVOKE_TOKEN_REQUEST__INIT;

    if (api_params(call, NULL, 0)) {
        request.kind = kind;
        request.value = (char *)(uintptr_t)value;
        api_forward(api, call, &rpc_edge_revoke_token, &request.base, revoked_json);
    }
}

void api_revoke_user(struct api *api, struct http_call *call, const char *name)
{
    send_revocation(api, call, FLY__V1__TOKEN_NOTE_KIND__TOKEN_NOTE_SUBJECT, name);
}

void api_withdraw_invite(struct api *api, struct http_call *call, const char *id)
{
    send_revocation(api, call, FLY__V1__TOKEN_NOTE_KIND__TOKEN_NOTE_INVITE, id);
}
