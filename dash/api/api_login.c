/*
 * api_login - POST /v1/login: an invite or a sign-in code becomes a token.
 *
 * Only edges that this dash knows are asked, whatever the invite names: else anybody could have it
 * call any address.
 */
#include <stdlib.h>
#include <string.h>

#include "client/lib/config/sign_in.h"
#include "dash/api/api_internal.h"
#include "fly/v1/sign_in_codes.rpc.h"
#include "proto/base/check.h"

enum { REDEEM_MS = 2000, CODE_SIZE = 64 };
enum { LOGIN_MS = 5000, LOGINS_MAX = 2 /* at a time: each has a thread */ };

struct login {
    struct action action;
    struct api *api;
    uint64_t call;
    char word[INVITE_TEXT_MAX];
    bool is_code; /* `word` is a sign-in code */
    struct invite invite;
    enum fly_status status;
    struct failure failure;
    struct signed_in in;
};

/* It was not used there: the next edge may take it. */
static bool may_go_on(const struct login *l)
{
    if (l->is_code) { /* only one edge knows it */
        return l->status != FLY_OK;
    }
    return l->status == FLY_FAILED_PRECONDITION || l->status == FLY_UNIMPLEMENTED ||
           (l->status == FLY_UNAVAILABLE && !l->failure.sent);
}

static enum fly_status redeem(struct login *l, const char *edge)
{
    Fly__V1__SignInCode request = FLY__V1__SIGN_IN_CODE__INIT;
    struct rpc_reply reply = {0};
    struct session session;

    session_init(&session, edge, "");
    session.ca_pem = l->api->config->ca_pem;
    request.code = l->word;
    const enum fly_status status = session_call(&session, &rpc_sign_in_codes_redeem, &request.base,
                                                REDEEM_MS, &reply, &l->failure);
    if (status == FLY_OK) {
        (void)fly_copy_string(l->in.token, sizeof l->in.token,
                              ((const Fly__V1__RedeemedSignInCode *)reply.message)->token);
    }
    session_fini(&session);
    rpc_reply_fini(&reply);
    return status;
}

static void on_run(struct action *action, struct session *session, struct failure *failure)
{
    struct login *l = FLY_CONTAINER(action, struct login, action);
    char *edges = actions_edges(l->api->actions);
    char *at = edges;

    (void)session;
    (void)failure;
    while (*at != '\0' && may_go_on(l)) {
        const size_t size = strcspn(at, ",");
        (void)snprintf(l->invite.edges, sizeof l->invite.edges, "%.*s", (int)size, at);
        failure_fini(&l->failure);
        l->status = l->is_code ? redeem(l, l->invite.edges)
                               : sign_in(&l->invite, l->word, LOGIN_MS, &l->in, &l->failure);
        at += size + (at[size] == ',');
    }
    free(edges);
}

static void on_done(struct action *action, bool stopped)
{
    struct login *l = FLY_CONTAINER(action, struct login, action);
    struct http_call *call = stopped ? NULL : http_find(l->api->server, l->call);

    l->api->logins--;
    if (call != NULL && l->status == FLY_OK) {
        api_reply(call, 200, NULL, json_pack("{s:s}", "token", l->in.token));
    } else if (call != NULL) {
        api_refuse_failure(call, &l->failure, false, NULL, NULL);
    }
    failure_fini(&l->failure);
    explicit_bzero(l, sizeof *l);
    free(l);
}

static bool take_code(struct http_call *call, const json_t *root, struct login *l)
{
    const char *code = json_string_value(json_object_get(root, "code"));

    if (code == NULL || json_object_size(root) != 1 || strlen(code) != CODE_SIZE ||
        strspn(code, "0123456789abcdef") != CODE_SIZE) {
        api_refuse_input(call,
                         "create a new code with \"Add a device\" in a signed-in browser, or run "
                         "`flyrpc dash --open` again",
                         "the sign-in code is invalid");
        return false;
    }
    return fly_copy_string(l->word, sizeof l->word, code);
}

/* The word of {"invite": "fly-invite-1.…"} or {"code": "…"}. False: answered. */
static bool take_body(struct http_call *call, struct login *l)
{
    const struct fly_bytes body = http_body(call);
    json_t *root = json_loadb((const char *)body.data, body.size, JSON_REJECT_DUPLICATES, NULL);

    if (json_object_get(root, "code") != NULL) {
        l->is_code = take_code(call, root, l);
        json_decref(root);
        return l->is_code;
    }
    const char *word = json_string_value(json_object_get(root, "invite"));
    struct fly_error error = {.text = "the body must be {\"invite\":\"fly-invite-1.…\"}"};
    const bool good = word != NULL && fly_copy_string(l->word, sizeof l->word, word) &&
                      invite_decode(word, &l->invite, &error) == FLY_OK;

    json_decref(root);
    if (!good) {
        api_refuse_input(call, "create an invite with flyrpc users invite NAME", "%s", error.text);
    }
    return good;
}

void api_login(struct api *api, struct http_call *call)
{
    struct login *l = calloc(1, sizeof *l);

    FLY_CHECK(l != NULL);
    l->api = api;
    l->status = FLY_UNAVAILABLE;
    l->failure = (struct failure){.status = FLY_UNAVAILABLE,
                                  .retryable = true,
                                  .message = "the dashboard has not discovered an edge yet"};
    l->action = (struct action){.run = on_run, .done = on_done};
    fly_list_init(&l->action.link);
    if (!take_body(call, l)) {
        free(l);
        return;
    }
    l->call = http_defer(call);
    if (api->logins < LOGINS_MAX && actions_submit(api->actions, &l->action)) {
        api->logins++;
        return;
    }
    free(l);
    api_refuse(call, &(struct api_refusal){.status = 503,
                                           .code = "OVERLOADED",
                                           .message = "too many sign-ins are in progress",
                                           .hint = "try again in a moment",
                                           .retryable = true});
}
