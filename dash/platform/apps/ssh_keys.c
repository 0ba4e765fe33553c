/* ssh_keys - the routes for users' public SSH keys. */
#include "client/lib/ssh_keys.h"

#include "dash/api/input.h"
#include "dash/api/lifetime.h"
#include "dash/api/task.h"
#include "dash/platform/platform_internal.h"
#include "fly/v1/ssh_keys.rpc.h"
#include "proto/base/check.h"
#include "proto/model/ssh_key.h"

static json_t *list_json(const ProtobufCMessage *message)
{
    return json_pack("{s:o}", "keys", shape_ssh_keys(message));
}

void api_list_ssh_keys(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__ListSshKeysRequest request = FLY__V1__LIST_SSH_KEYS_REQUEST__INIT;
    char user[FLY_NAME_SIZE] = "";
    char all[8] = "";
    char removed[8] = "";
    const struct api_param params[] = {{"user", user, sizeof user},
                                       {"all", all, sizeof all},
                                       {"with_removed", removed, sizeof removed}};

    (void)rest;
    if (api_params(call, params, FLY_ARRAY_COUNT(params)) &&
        api_take_flag_param(call, "all", all, &request.all) &&
        api_take_flag_param(call, "with_removed", removed, &request.with_removed)) {
        char *users[] = {user};
        request.users = users;
        request.n_users = user[0] != '\0';
        api_forward(api, call, &rpc_ssh_keys_list, &request.base, list_json);
    }
}

void api_add_ssh_key(struct api *api, struct http_call *call, const char *rest)
{
    static const struct input_field fields[] = {{"key", .type = INPUT_ANY_TEXT},
                                                {"user", .type = INPUT_ANY_TEXT}};
    Fly__V1__AddSshKeyRequest request = FLY__V1__ADD_SSH_KEY_REQUEST__INIT;
    json_t *body =
        api_params(call, NULL, 0) ? input_body(call, fields, FLY_ARRAY_COUNT(fields)) : NULL;

    (void)rest;
    if (body != NULL) {
        request.key = input_text(body, "key");
        request.user = input_text(body, "user");
        api_forward(api, call, &rpc_ssh_keys_add, &request.base, shape_ssh_key_change);
        json_decref(body);
    }
}

void api_remove_ssh_key(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__RemoveSshKeyRequest request = FLY__V1__REMOVE_SSH_KEY_REQUEST__INIT;
    char fingerprint[CREDENTIAL_FINGERPRINT_SIZE] = "";
    char user[FLY_NAME_SIZE] = "";
    const struct api_param params[] = {{"fingerprint", fingerprint, sizeof fingerprint},
                                       {"user", user, sizeof user}};

    (void)rest;
    if (api_params(call, params, FLY_ARRAY_COUNT(params))) {
        request.fingerprint = fingerprint;
        request.user = user;
        api_forward(api, call, &rpc_ssh_keys_remove, &request.base, shape_ssh_key_change);
    }
}
