/*
 * hooks - the webhooks of followed branches. The dashboard only passes a delivery on; a key holder
 * verifies it (node/platform/apps/deploys/hooks.h).
 */
#include <sodium.h>
#include <string.h>

#include "dash/api/input.h"
#include "dash/api/task.h"
#include "dash/platform/platform_internal.h"
#include "fly/v1/deploys.rpc.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"

/* Anonymous callers must leave the dashboard's queue and threads to its users. */
enum { WAITING_MAX = 16, DELIVERY_MS = 8000 };

/* The same for an unknown app, an app that follows no branch, and a wrong proof. */
static void refuse_proof(struct http_call *call)
{
    http_error(call, 404, "NOT_FOUND", "no such webhook, or the secret is wrong",
               "`flyrpc follow webhook APP` shows the URL and the secret", false);
}

static void on_delivered(struct task *task)
{
    struct http_call *call = http_find(task->api->server, task->call);
    const Fly__V1__DeliverFollowHookRequest *request =
        (const Fly__V1__DeliverFollowHookRequest *)task->request;
    const Fly__V1__DeliverFollowHookReply *reply =
        (const Fly__V1__DeliverFollowHookReply *)task->reply.message;

    task->api->platform->hooks--;
    if (call != NULL && task->status == FLY_OK) {
        const char *result = request->ping ? "pong" : reply->paused ? "paused" : "checking";
        api_reply(call, 200, NULL, json_pack("{s:s}", "result", result));
    } else if (call != NULL && task->status == FLY_NOT_FOUND) {
        refuse_proof(call);
    } else if (call != NULL) { /* the edge's words may name nodes */
        http_error(call, 503, "UNAVAILABLE", "the cluster cannot verify the request now",
                   "the cluster still polls followed branches", true);
    }
    task_destroy(task);
}

/* False: the request has no signature, or a malformed one. */
static bool take_signature(const struct http_call *call,
                           uint8_t out[static crypto_auth_hmacsha256_BYTES])
{
    static const char prefix[] = "sha256=";
    const char *hub = http_header(call, "x-hub-signature-256");
    const char *hex = strncmp(hub, prefix, strlen(prefix)) == 0
                          ? hub + strlen(prefix)
                          : http_header(call, "x-gitea-signature");

    return fly_hex_decode(hex, strlen(hex), out, crypto_auth_hmacsha256_BYTES);
}

void api_deliver_follow_hook(struct api *api, struct http_call *call, const char *name)
{
    Fly__V1__DeliverFollowHookRequest request = FLY__V1__DELIVER_FOLLOW_HOOK_REQUEST__INIT;
    const struct fly_bytes body = http_body(call);
    uint8_t signature[crypto_auth_hmacsha256_BYTES];
    struct limits_left left = {0};

    if (take_signature(call, signature)) {
        request.signature = (ProtobufCBinaryData){sizeof signature, signature};
        request.body = (ProtobufCBinaryData){body.size, (uint8_t *)(uintptr_t)body.data};
    } else {
        request.secret = (char *)(uintptr_t)http_header(call, "x-gitlab-token");
    }
    if (!fly_name_ok(name) || (request.signature.len == 0 && !fly_name_ok(request.secret))) {
        refuse_proof(call);
        return;
    }
    if (api->platform->hooks >= WAITING_MAX ||
        !limits_take(api->platform->hook_limits, http_sender(call), fly_clock_boot_ms(), &left)) {
        api_refuse(call, &(struct api_refusal){.status = 429,
                                               .code = "RATE",
                                               .message = "too many webhook requests",
                                               .hint = "the cluster still polls followed branches",
                                               .retryable = true,
                                               .retry_after_ms = left.retry_ms + 1});
        return;
    }
    request.app = (char *)(uintptr_t)name;
    request.ping = strcmp(http_header(call, "x-github-event"), "ping") == 0;
    struct task *task =
        task_create(api, "", &rpc_deploys_deliver_hook, &request.base, on_delivered);
    task->until_ms = task->action.until_ms = fly_clock_boot_ms() + DELIVERY_MS;
    api->platform->hooks += api_submit(call, task);
}

void api_get_hook(struct api *api, struct http_call *call, const char *app)
{
    Fly__V1__GetFollowHookRequest request = FLY__V1__GET_FOLLOW_HOOK_REQUEST__INIT;

    if (input_app_name(call, app) && api_params(call, NULL, 0)) {
        request.app = (char *)(uintptr_t)app;
        request.with_secret = true;
        api_forward(api, call, &rpc_deploys_get_hook, &request.base, shape_follow_hook);
    }
}
