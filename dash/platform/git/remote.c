/* remote - the routes of an app's git remote, and what a user needs to push to it. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "dash/api/input.h"
#include "dash/platform/apps/deploys.h"
#include "dash/platform/git/push.h"
#include "dash/platform/git/wire.h"
#include "dash/platform/platform_internal.h"
#include "fly/v1/apps.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "proto/auth/token_chain.h"
#include "proto/base/check.h"
#include "proto/base/time.h"
#include "proto/model/edge_worker.h"

enum { TOKEN_LIFE_S = 90 * 86400 };

/* "shop.git" and "shop" both name the app. False: the call has its response. */
static bool take_app(struct http_call *call, const char *repository,
                     char app[static HTTP_PATH_MAX + 1])
{
    const char *dot = strrchr(repository, '.');
    const size_t size =
        dot != NULL && strcmp(dot, ".git") == 0 ? (size_t)(dot - repository) : strlen(repository);

    (void)snprintf(app, HTTP_PATH_MAX + 1, "%.*s", (int)size, repository);
    return input_app_name(call, app);
}

static void forbid(struct http_call *call, const char *message, const char *hint)
{
    http_error(call, 403, "PERMISSION_DENIED", message, hint, false);
}

static void advertise(struct http_call *call)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    FLY_CHECK(out != NULL);
    git_put_advertisement(out);
    FLY_CHECK(fclose(out) == 0);
    http_reply(call, 200, "application/x-git-receive-pack-advertisement", NULL,
               (struct fly_bytes){(const uint8_t *)text, size});
    free(text);
}

/* git shows the text of a refusal only for this first request. The edge checks the deploy again. */
static void on_app(struct task *task)
{
    struct http_call *call = http_find(task->api->server, task->call);
    const Fly__V1__GetAppReply *reply = (const Fly__V1__GetAppReply *)task->reply.message;
    char message[RPC_TEXT_SIZE];

    if (call != NULL && task->status != FLY_OK) {
        api_refuse_failure(call, &task->failure, false, NULL, NULL);
    } else if (call != NULL && !reply->may_change && reply->status != NULL &&
               reply->status->app != NULL) {
        (void)snprintf(
            message, sizeof message, "the app %s belongs to %s, but the token belongs to %s",
            reply->status->app->name, reply->status->app->owner, http_who(call)->subject);
        forbid(call, message, "ask the owner to share the app, or put another name into the URL");
    } else if (call != NULL) {
        advertise(call);
    }
    task_destroy(task);
}

void api_git_advertise(struct api *api, struct http_call *call, const char *repository)
{
    Fly__V1__GetAppRequest request = FLY__V1__GET_APP_REQUEST__INIT;
    char app[HTTP_PATH_MAX + 1];
    char service[32] = "";

    if (!take_app(call, repository, app)) {
        return;
    }
    (void)http_param(call, "service", service, sizeof service);
    if (strcmp(service, "git-receive-pack") != 0) {
        forbid(call, "this remote only deploys: it stores no repository to fetch or clone",
               "`git config remote.flylight.skipFetchAll true` excludes it from git fetch --all");
    } else if (deploys_enabled(api, call)) {
        request.name = app;
        request.with_pending = true;
        api_submit(call, task_create(api, http_token(call), &rpc_apps_get, &request.base, on_app));
    }
}

void api_git_receive(struct api *api, struct http_call *call, const char *repository)
{
    const char *encoding = http_header(call, "content-encoding");
    const bool gzip = strcasecmp(encoding, "gzip") == 0 || strcasecmp(encoding, "x-gzip") == 0;
    char app[HTTP_PATH_MAX + 1];

    if (!take_app(call, repository, app)) {
        return;
    }
    /* No HTML form can send this type. */
    if (strcmp(http_header(call, "content-type"), "application/x-git-receive-pack-request") != 0 ||
        (encoding[0] != '\0' && !gzip)) {
        http_error(call, 415, "INVALID_ARGUMENT",
                   "the body must be an application/x-git-receive-pack-request, plain or gzip", "",
                   false);
    } else if (deploys_admit(api, call)) {
        push_begin(api, call, app, gzip);
    }
}

/* git-lfs uploads its files before git pushes, and shows this message. */
void api_git_refuse_lfs(struct api *api, struct http_call *call, const char *repository)
{
    static const char body[] =
        "{\"message\":\"Flylight stores no Git LFS files: deploy with flyrpc from a checkout, or "
        "use git push --no-verify if the app does not need them\"}";

    (void)api;
    (void)repository;
    http_reply(call, 422, "application/vnd.git-lfs+json", NULL,
               (struct fly_bytes){(const uint8_t *)body, sizeof body - 1});
}

static json_t *token_json(const ProtobufCMessage *message)
{
    const char *token = ((const Fly__V1__LoginReply *)message)->token;
    struct token_claims claims;
    char expires[FLY_TIME_TEXT_SIZE];

    if (!token_claims_peek(token, &claims)) {
        return NULL;
    }
    fly_time_format(claims.expires_ms, expires);
    return json_pack("{s:s,s:s,s:s}", "token", token, "id", claims.id, "expires_at", expires);
}

void api_create_deploy_token(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__CreateTokenRequest request = FLY__V1__CREATE_TOKEN_REQUEST__INIT;
    const struct dash_who *who = http_who(call);
    char scope[TOKEN_SCOPES_TEXT_SIZE];
    json_t *body = api_params(call, NULL, 0) ? input_body(call, NULL, 0) : NULL;

    (void)rest;
    if (body != NULL) {
        token_scopes_format(who->scopes & (EDGE_WORKER_GIT_SCOPES | TOKEN_SCOPE_REGIONS), ' ',
                            scope);
        request.subject = (char *)(uintptr_t)who->subject;
        request.scope = scope;
        request.life_s = TOKEN_LIFE_S;
        api_forward(api, call, &rpc_edge_create_token, &request.base, token_json);
    }
    json_decref(body);
}
