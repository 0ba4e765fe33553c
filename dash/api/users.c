/* users - the routes that remove a user, or withdraw an open invite. */
#include <string.h>

#include "client/lib/user_removal.h"
#include "dash/api/api_internal.h"
#include "dash/api/reading.h"
#include "fly/v1/edge.rpc.h"

static void remove_user(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    struct user_removal removal = {.user = reading->name, .timeout_ms = API_TIMEOUT_MS};
    Fly__V1__RevokeTokenRequest request = FLY__V1__REVOKE_TOKEN_REQUEST__INIT;

    request.kind = FLY__V1__TOKEN_NOTE_KIND__TOKEN_NOTE_SUBJECT;
    request.value = reading->name;
    request.removes_user = true;
    json_t *keys = user_removal_list_keys(session, reading->name, API_TIMEOUT_MS);
    user_removal_begin(&removal, session);
    if (reading_call(task, session, &rpc_edge_revoke_token, &request.base)) {
        task->status = user_removal_finish(&removal, session, &task->failure);
    }
    reading->result = json_pack("{s:b,s:O,s:o*}", "revoked", true, "cancelled", removal.cancelled,
                                "erased_keys", keys);
    user_removal_fini(&removal);
}

void api_revoke_user(struct api *api, struct http_call *call, const char *name)
{
    if (!api_params(call, NULL, 0)) {
        return;
    }
    if (strlen(name) >= FLY_NAME_SIZE) {
        api_refuse_input(call, NULL, "a name has at most %d characters", FLY_NAME_SIZE - 1);
    } else {
        reading_start(api, call, name, NULL, remove_user);
    }
}

static json_t *revoked_json(const ProtobufCMessage *reply)
{
    (void)reply;
    return json_pack("{s:b}", "revoked", true);
}

void api_withdraw_invite(struct api *api, struct http_call *call, const char *id)
{
    Fly__V1__RevokeTokenRequest request = FLY__V1__REVOKE_TOKEN_REQUEST__INIT;

    if (api_params(call, NULL, 0)) {
        request.kind = FLY__V1__TOKEN_NOTE_KIND__TOKEN_NOTE_INVITE;
        request.value = (char *)(uintptr_t)id;
        api_forward(api, call, &rpc_edge_revoke_token, &request.base, revoked_json);
    }
}
