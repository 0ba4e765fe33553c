/*
 * These requests let a user who has only a browser keep a login, and take it to another device or
 * node. Neither creates a new login: the token keeps its id, so one revocation ends every device.
 */
#include <stdlib.h>

#include "dash/api/apps/input.h"
#include "dash/api/task.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/sign_in_codes.rpc.h"
#include "proto/base/check.h"

enum { OLD_EDGE_CODE_LIFE_S = 120 };

struct renewal {
    api_renewed *renewed;
};

static void on_renewal(struct task *task)
{
    struct http_call *call = http_find(task->api->server, task->call);
    struct renewal *renewal = task->user;

    if (call != NULL && task->status != FLY_OK) {
        api_refuse_failure(call, &task->failure, false, NULL, NULL);
    } else if (call != NULL) {
        renewal->renewed(call, ((const Fly__V1__LoginReply *)task->reply.message)->token);
    }
    free(renewal);
    task_destroy(task);
}

void api_renew(struct api *api, struct http_call *call, api_renewed *renewed)
{
    const Fly__V1__RenewRequest request = FLY__V1__RENEW_REQUEST__INIT;
    struct task *task =
        task_create(api, http_token(call), &rpc_edge_renew, &request.base, on_renewal);
    struct renewal *renewal = malloc(sizeof *renewal);

    FLY_CHECK(renewal != NULL);
    renewal->renewed = renewed;
    task->user = renewal;
    if (!api_submit(call, task)) {
        free(renewal);
    }
}

static json_t *shape_code(const ProtobufCMessage *message)
{
    const Fly__V1__SignInCode *reply = (const Fly__V1__SignInCode *)message;

    return json_pack("{s:s,s:I}", "code", reply->code, "expires_in_s",
                     (json_int_t)(reply->life_s != 0 ? reply->life_s : OLD_EDGE_CODE_LIFE_S));
}

void api_create_sign_in_code(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__CreateSignInCodeRequest request = FLY__V1__CREATE_SIGN_IN_CODE_REQUEST__INIT;
    /* A body with a scope or a subject is refused, because the code would not honour it. */
    json_t *body = api_params(call, NULL, 0) ? input_body(call, NULL, 0) : NULL;

    (void)rest;
    if (body != NULL) {
        json_decref(body);
        request.for_other_device = true;
        api_forward(api, call, &rpc_sign_in_codes_create, &request.base, shape_code);
    }
}
