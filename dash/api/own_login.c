/*
 * These requests let a user who has only a browser keep a login, and take it to another device or
 * node. Neither creates a new login: the token keeps its id, so one revocation ends every device.
 */
#include <stdlib.h>
#include <string.h>

#include "dash/api/browser.h"
#include "dash/api/input.h"
#include "dash/api/task.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/sign_in_codes.rpc.h"
#include "proto/base/check.h"

enum { OLD_EDGE_CODE_LIFE_S = 120, WITHDRAW_MS = 2000 };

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

static void on_code(struct task *task)
{
    struct http_call *call = http_find(task->api->server, task->call);

    if (call != NULL && http_access_ended(call) != NULL) { /* the withdrawal may have come first */
        http_error(call, 401, "UNAUTHENTICATED", http_access_ended(call), "", false);
    } else if (call != NULL && task->status != FLY_OK) {
        api_refuse_failure(call, &task->failure, false, NULL, NULL);
    } else if (call != NULL) {
        api_reply(call, 200, NULL, shape_code(task->reply.message));
    }
    task_destroy(task);
}

void api_create_sign_in_code(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__CreateSignInCodeRequest request = FLY__V1__CREATE_SIGN_IN_CODE_REQUEST__INIT;
    /* A body with a scope or a subject is refused, because the code would not honour it. */
    json_t *body = api_params(call, NULL, 0) ? input_body(call, NULL, 0) : NULL;
    const struct fly_bytes session = http_session(call);

    (void)rest;
    if (body == NULL) {
        return;
    }
    json_decref(body);
    /* A session that ends with its browser must not become a lasting login. */
    if (session.size > 0 && !http_session_is_remembered(call)) {
        http_error(call, 403, "PERMISSION_DENIED",
                   "this session ends with the browser, and cannot add a device",
                   "sign in on the other device with an invite or a token", false);
        return;
    }
    request.for_other_device = true;
    request.session = (ProtobufCBinaryData){session.size, (uint8_t *)(uintptr_t)session.data};
    (void)api_submit(call, task_create(api, http_token(call), &rpc_sign_in_codes_create,
                                       &request.base, on_code));
}

/* Any edge may have created a code, because each thread of the pool chooses its own. */
static void withdraw_everywhere(struct task *task, struct session *pooled)
{
    char *edges = actions_edges(task->api->actions);

    for (char *rest = edges; rest != NULL && *rest != '\0' && !session_stopped(pooled);) {
        struct rpc_reply reply = {0};
        struct failure failure = {0};
        struct session session;

        session_init(&session, strsep(&rest, ","), "");
        session.ca_pem = task->api->config->ca_pem;
        (void)session_call(&session, task->method, task->request, WITHDRAW_MS, &reply, &failure);
        session_fini(&session);
        rpc_reply_fini(&reply);
        failure_fini(&failure);
    }
    free(edges);
}

void api_withdraw_codes(struct api *api, const char *token, struct fly_bytes session)
{
    Fly__V1__SignInCode request = FLY__V1__SIGN_IN_CODE__INIT;

    request.ended_session = (ProtobufCBinaryData){session.size, (uint8_t *)(uintptr_t)session.data};
    struct task *task =
        task_create(api, token, &rpc_sign_in_codes_redeem, &request.base, task_destroy);
    task->run = withdraw_everywhere;
    if (!task_submit(task)) {
        task_destroy(task);
    }
}
