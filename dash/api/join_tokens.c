/* join_tokens - creates the token with which a machine joins the cluster. */
#include "dash/api/input.h"
#include "dash/api/task.h"
#include "fly/v1/admin.rpc.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

static json_t *join_token_json(const ProtobufCMessage *message)
{
    const Fly__V1__CreateJoinTokenReply *reply = (const Fly__V1__CreateJoinTokenReply *)message;
    char expires[FLY_TIME_TEXT_SIZE];

    fly_time_format(reply->expires_at_ms, expires);
    return json_pack("{s:s,s:s,s:s}", "token", reply->token, "id", reply->id, "expires_at",
                     expires);
}

/* The admitting node's defaults apply: one use, one hour, and the roles peer and edge. */
void api_create_join_token(struct api *api, struct http_call *call, const char *rest)
{
    static const struct input_field fields[] = {{"roles", .type = INPUT_TEXTS, .max = 4}};
    Fly__V1__CreateJoinTokenRequest request = FLY__V1__CREATE_JOIN_TOKEN_REQUEST__INIT;
    char *roles[INPUT_ITEMS_MAX];
    json_t *body =
        api_params(call, NULL, 0) ? input_body(call, fields, FLY_ARRAY_COUNT(fields)) : NULL;

    (void)rest;
    if (body != NULL) {
        request.roles = roles;
        request.n_roles = input_texts(body, "roles", roles);
        api_forward(api, call, &rpc_admin_create_join_token, &request.base, join_token_json);
    }
    json_decref(body);
}
