/* credentials - the routes for stored registry logins, git tokens and deploy keys. */
#include <string.h>

#include "client/lib/app_output/shape_credential.h"
#include "dash/api/input.h"
#include "dash/api/task.h"
#include "dash/platform/platform_internal.h"
#include "fly/v1/credentials.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/credential_target.h"

static json_t *list_json(const ProtobufCMessage *message)
{
    return json_pack("{s:o}", "credentials", shape_credentials(message));
}

void api_list_credentials(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__ListCredentialsRequest request = FLY__V1__LIST_CREDENTIALS_REQUEST__INIT;
    char all[8] = "";
    const struct api_param params[] = {{"all", all, sizeof all}};

    (void)rest;
    if (!api_params(call, params, FLY_ARRAY_COUNT(params))) {
        return;
    }
    request.all = strcmp(all, "true") == 0;
    if (all[0] != '\0' && !request.all && strcmp(all, "false") != 0) {
        api_refuse_input(call, NULL, "all must be true or false");
    } else {
        api_forward(api, call, &rpc_credentials_list, &request.base, list_json);
    }
}

static void on_set(struct task *task)
{
    struct http_call *call = http_find(task->api->server, task->call);

    if (call != NULL && task->status != FLY_OK) {
        api_refuse_failure(call, &task->failure, true, NULL, NULL);
    } else if (call != NULL) {
        api_reply(call, 200, NULL, shape_credential_stored(task->reply.message));
    }
    task_destroy(task);
}

void api_set_credential(struct api *api, struct http_call *call, const char *rest)
{
    static const struct input_field fields[] = {
        {"target", .type = INPUT_ANY_TEXT}, {"user", .type = INPUT_ANY_TEXT},
        {"secret", .type = INPUT_ANY_TEXT}, {"host_key", .type = INPUT_ANY_TEXT},
        {"new_key", .type = INPUT_BOOLEAN}, {"skip_verification", .type = INPUT_BOOLEAN}};
    Fly__V1__SetCredentialRequest request = FLY__V1__SET_CREDENTIAL_REQUEST__INIT;
    json_t *body =
        api_params(call, NULL, 0) ? input_body(call, fields, FLY_ARRAY_COUNT(fields)) : NULL;

    (void)rest;
    if (body == NULL) {
        return;
    }
    request.target = input_text(body, "target");
    request.user = input_text(body, "user");
    request.secret = input_text(body, "secret");
    request.host_key = input_text(body, "host_key");
    request.new_key = json_is_true(json_object_get(body, "new_key"));
    request.skip_verification = json_is_true(json_object_get(body, "skip_verification"));
    struct task *task =
        task_create(api, http_token(call), &rpc_credentials_set, &request.base, on_set);
    task->once = true;
    task->action.until_ms = task->until_ms = fly_clock_boot_ms() + CREDENTIAL_SET_MS;
    (void)api_submit(call, task);
    json_decref(body);
}

void api_remove_credential(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__RemoveCredentialRequest request = FLY__V1__REMOVE_CREDENTIAL_REQUEST__INIT;
    char target[CREDENTIAL_TARGET_MAX + 1] = "";
    char subject[TOKEN_SUBJECT_SIZE] = "";
    const struct api_param params[] = {{"target", target, sizeof target},
                                       {"subject", subject, sizeof subject}};

    (void)rest;
    if (api_params(call, params, FLY_ARRAY_COUNT(params))) {
        request.target = target;
        request.owner = subject;
        api_forward(api, call, &rpc_credentials_remove, &request.base, shape_credential_removed);
    }
}
