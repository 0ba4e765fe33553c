/*
 * server_identity - who asks: a bearer token, or the cookie of a session; and /v1/session itself.
 */
#include <jansson.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "dash/api/api.h"
#include "dash/api/api_internal.h"
#include "dash/api/browser.h"
#include "dash/http/server_internal.h"
#include "dash/http/server_socket.h"
#include "proto/auth/token_chain.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"

/* The cookie's value; its size, 0: there is none. Of several the first, whose path is longest. */
static size_t cookie_find(const char *cookies, const char *name, const char **value)
{
    size_t name_size = strlen(name);
    const char *at = cookies;
    while (*at != '\0') {
        at += strspn(at, " ;");
        size_t size = strcspn(at, ";");
        if (size > name_size && strncmp(at, name, name_size) == 0 && at[name_size] == '=') {
            *value = at + name_size + 1;
            return strcspn(*value, "; ");
        }
        at += size;
    }
    return 0;
}

/* Asks the verifier, each time: what it trusts may have changed. */
static enum fly_status verify(const struct http_call *call, const char *token, size_t size,
                              struct dash_who *who, struct fly_error *error)
{
    const struct dash_config *config = call->server->config;
    int64_t now_ms = fly_clock_wall_ms();
    enum fly_status status = config->verify(config->user, token, size, now_ms, who, error);
    return status != FLY_OK || who->expires_ms > now_ms
               ? status
               : fly_error_set(error, FLY_UNAUTHENTICATED, "this token has expired");
}

static void refuse_later(struct http_call *call, const char *message, int64_t wait_ms)
{
    char headers[48];
    snprintf(headers, sizeof headers, "Retry-After: %lld\r\n", (long long)(wait_ms + 999) / 1000);
    http_error_with(call, 429, "RESOURCE_EXHAUSTED", message, "try again in a few seconds", true,
                    headers);
}

static void refuse_token(struct http_call *call, enum fly_status status,
                         const struct fly_error *error)
{
    if (status == FLY_RESOURCE_EXHAUSTED) {
        refuse_later(call, error->text, 1000);
    } else {
        http_error(call, 401, "UNAUTHENTICATED", error->text,
                   http_is_git(call) ? SERVER_GIT_TOKEN_HINT
                                     : "create a token with flyrpc token create",
                   false);
    }
}

static struct server_identity *identity_new(struct http_call *call, const char *token, size_t size,
                                            const struct dash_who *who)
{
    struct server_identity *identity = calloc(1, sizeof *identity);
    FLY_CHECK(identity != NULL && size <= TOKEN_TEXT_MAX);
    identity->who = *who;
    memcpy(identity->token, token, size);
    call->identity = identity;
    return identity;
}

static bool identify_bearer(struct http_call *call, const char *value)
{
    size_t size = strlen(value);
    if (size > TOKEN_TEXT_MAX) {
        http_error(call, 401, "UNAUTHENTICATED", "the token is too long", "", false);
        return false;
    }
    struct dash_who who;
    struct fly_error error = {0};
    enum fly_status status = verify(call, value, size, &who, &error);
    if (status != FLY_OK) {
        refuse_token(call, status, &error);
        return false;
    }
    identity_new(call, value, size, &who);
    return true;
}

static size_t page_cookie_find(const struct http_call *call, const char **value)
{
    return call->arrival.request.prefix[0] != '\0'
               ? cookie_find(http_call_field(call, REQUEST_COOKIE), HTTP_PAGE_COOKIE_NAME, value)
               : 0;
}

/* The token was valid when its session began, so only a revocation ends it before its time. */
static void refuse_session(struct http_call *call, const struct signin_session *session,
                           enum fly_status status, const struct fly_error *error)
{
    Fly__V1__Refusal told = FLY__V1__REFUSAL__INIT;
    char token[TOKEN_TEXT_MAX + 1];
    struct token_claims claims;

    (void)snprintf(token, sizeof token, "%.*s", (int)session->token_size, session->token);
    const bool revoked = status == FLY_UNAUTHENTICATED && token_claims_peek(token, &claims) &&
                         claims.expires_ms > fly_clock_wall_ms();
    explicit_bzero(token, sizeof token);
    if (!revoked) {
        refuse_token(call, status, error);
        return;
    }
    told.cause = FLY__V1__CAUSE__CAUSE_TOKEN_REVOKED;
    api_refuse(call, &(struct api_refusal){.status = 401,
                                           .code = "UNAUTHENTICATED",
                                           .message = error->text,
                                           .hint = "ask an admin for a new invite",
                                           .told = &told});
}

/* Whose session it is. False: the call was answered. */
static bool identify_session(struct http_call *call, const struct signin_session *session)
{
    struct dash_who who;
    struct fly_error error = {0};
    enum fly_status status = verify(call, session->token, session->token_size, &who, &error);
    if (status != FLY_OK) {
        refuse_session(call, session, status, &error);
        return false;
    }
    struct server_identity *identity =
        identity_new(call, session->token, session->token_size, &who);
    const char *cookie = NULL;
    identity->by_cookie = true;
    identity->exposed =
        call->arrival.request.prefix[0] != '\0' && page_cookie_find(call, &cookie) == 0;
    identity->continued = session->continued;
    identity->remembered = session->remembered;
    memcpy(identity->session, session->id, sizeof identity->session);
    return true;
}

static bool find_session(const struct http_call *call, struct signin_session *session)
{
    char name[HTTP_COOKIE_NAME_SIZE];
    const char *cookies = http_call_field(call, REQUEST_COOKIE);
    const char *cookie = NULL;
    http_call_cookie_name(call, name);
    size_t size = page_cookie_find(call, &cookie);
    if (size == 0) {
        size = cookie_find(cookies, name, &cookie);
    }
    if (size == 0) { /* a program that gives it the name of the first releases */
        size = cookie_find(cookies, REQUEST_COOKIE_NAME, &cookie);
    }
    return size != 0 && signin_find(call->server->signin, cookie, size, session);
}

static bool identify_cookie(struct http_call *call)
{
    struct signin_session session;
    bool good = !find_session(call, &session) || identify_session(call, &session);
    explicit_bzero(&session, sizeof session);
    return good;
}

/* The token is the password, or else the user name, as in https://TOKEN@host/. */
static bool identify_basic(struct http_call *call, const char *value)
{
    char pair[2 * TOKEN_TEXT_MAX] = "";
    size_t size = 0;

    if (sodium_base642bin((uint8_t *)pair, sizeof pair - 1, value, strlen(value), " ", &size, NULL,
                          sodium_base64_VARIANT_ORIGINAL) != 0) {
        size = 0;
    }
    pair[size] = '\0';
    char *password = pair;
    const char *user = strsep(&password, ":");
    const bool good =
        identify_bearer(call, password != NULL && password[0] != '\0' ? password : user);
    explicit_bzero(pair, sizeof pair);
    return good;
}

bool server_identify(struct http_call *call)
{
    const char *value = http_call_field(call, REQUEST_AUTHORIZATION);
    if (value[0] == '\0') {
        return http_is_git(call) || identify_cookie(call);
    }
    if (strncasecmp(value, "Basic ", strlen("Basic ")) == 0) {
        return identify_basic(call, value + strlen("Basic "));
    }
    value += strlen("Bearer ");
    return identify_bearer(call, value + strspn(value, " "));
}

/* --- /v1/session --- */

/* How long each renewal of a verified token lasts; 0: the token cannot be renewed. */
static int64_t renewal_ms(const char *token)
{
    struct token_claims claims;
    return token_claims_peek(token, &claims) ? claims.renew_s * INT64_C(1000) : 0;
}

static int64_t seconds_until(int64_t wall_ms)
{
    const int64_t left_ms = wall_ms - fly_clock_wall_ms();
    return left_ms > 0 ? (left_ms + 999) / 1000 : 0;
}

/* `login` is the token of a remembered session, or NULL. Like flyrpc's, it is due at half time. */
static void reply_who(struct http_call *call, const struct dash_who *who, const char *login,
                      const char *headers)
{
    char words[TOKEN_SCOPES_TEXT_SIZE];
    token_scopes_format(who->scopes, ' ', words);
    json_t *scopes = json_array();
    char *at = words;
    while (*at != '\0') {
        size_t size = strcspn(at, " ");
        json_array_append_new(scopes, json_stringn(at, size));
        at += size;
        at += strspn(at, " ");
    }
    char expires[FLY_TIME_TEXT_SIZE];
    fly_time_format(who->expires_ms, expires);
    json_t *root =
        json_pack("{s:s,s:o,s:s}", "subject", who->subject, "scopes", scopes, "expires", expires);
    FLY_CHECK(root != NULL);
    if (login != NULL) {
        /* Rounded down, so that the renewal is never later than half time. */
        const int64_t due_s = seconds_until(who->expires_ms - renewal_ms(login) / 2 - 999);
        FLY_CHECK(json_object_set_new(root, "renew_in_s", json_integer(due_s)) == 0);
    }
    char *text = json_dumps(root, JSON_COMPACT);
    FLY_CHECK(text != NULL);
    json_decref(root);
    http_reply(call, 200, "application/json", headers,
               (struct fly_bytes){(const uint8_t *)text, strlen(text)});
    free(text);
}

/* Sets a cookie with this token. `id` is the browser's session, or NULL to begin one. */
static void reply_cookie(struct http_call *call, const uint8_t *id, bool remembered,
                         const char *token, const struct dash_who *who)
{
    const struct signin *signin = call->server->signin;
    uint8_t random[SIGNIN_RANDOM_SIZE + SIGNIN_NONCE_SIZE];
    uint8_t new_id[SIGNIN_ID_SIZE];
    char cookie[SIGNIN_COOKIE_SIZE];
    char age[32] = "";
    char attributes[48];
    char header[SIGNIN_COOKIE_SIZE + HTTP_COOKIE_FRAME_SIZE];

    randombytes_buf(random, sizeof random);
    if (id == NULL && !remembered) {
        signin_begin(signin, token, strlen(token), fly_clock_wall_ms(), random, cookie);
    } else {
        signin_new_id(signin, fly_clock_wall_ms(), random, new_id);
        signin_continue(signin, id != NULL ? id : new_id, remembered, token, strlen(token),
                        random + SIGNIN_RANDOM_SIZE, cookie);
    }
    if (remembered) {
        snprintf(age, sizeof age, "; Max-Age=%lld", (long long)seconds_until(who->expires_ms));
    }
    const bool secure = call->server->tls != NULL || /* or a proxy has ended TLS */
                        strncmp(http_call_field(call, REQUEST_ORIGIN), "https://", 8) == 0;
    snprintf(attributes, sizeof attributes, "%s%s", age, secure ? "; Secure" : "");
    http_call_set_cookie(call, cookie, attributes, header, sizeof header);
    reply_who(call, who, remembered ? token : NULL, header);
    explicit_bzero(header, sizeof header);
    explicit_bzero(cookie, sizeof cookie);
}

/* The token of {"token":"…"}: malloc'ed; NULL: the call was answered. */
static char *body_token(struct http_call *call, bool *remember)
{
    struct fly_bytes body = http_body(call);
    json_t *root = json_loadb((const char *)body.data, body.size, JSON_REJECT_DUPLICATES, NULL);
    const char *token = json_string_value(json_object_get(root, "token"));
    const json_t *wish = json_object_get(root, "remember");
    *remember = json_is_true(wish);
    if (wish != NULL && !json_is_boolean(wish)) {
        json_decref(root);
        http_error(call, 400, "INVALID_ARGUMENT", "remember must be true or false", "", false);
        return NULL;
    }
    char *copy = token == NULL || strlen(token) > TOKEN_TEXT_MAX ? NULL : strdup(token);
    json_decref(root);
    if (copy == NULL) {
        http_error(call, 400, "INVALID_ARGUMENT", "the body must be {\"token\":\"v4.public.…\"}",
                   "create a token with flyrpc token create", false);
    }
    return copy;
}

/* A good token is taken all the same: others may sit behind the same address. */
static void refuse_sign_in(struct http_call *call, enum fly_status status,
                           const struct fly_error *error)
{
    struct signin *signin = call->server->signin;
    uint64_t address = server_socket_key(call->arrival.remote);
    int64_t now_ms = fly_clock_boot_ms();
    int64_t wait_ms = 0;
    if (signin_may_try(signin, address, now_ms, &wait_ms)) {
        signin_failed(signin, address, now_ms);
        refuse_token(call, status, error);
    } else {
        refuse_later(call, "too many failed attempts from this address", wait_ms);
    }
}

static void sign_in(struct http_call *call)
{
    if (http_call_has_origin(call) && !http_call_same_origin(call)) {
        http_error(call, 403, "PERMISSION_DENIED", "cross-origin request rejected",
                   "sign in from the dashboard's own page", false);
        return;
    }
    bool remember = false;
    char *token = body_token(call, &remember);
    if (token == NULL) {
        return;
    }
    size_t size = strlen(token);
    struct dash_who who;
    struct fly_error error = {0};
    enum fly_status status = verify(call, token, size, &who, &error);
    if (status != FLY_OK) {
        refuse_sign_in(call, status, &error);
    } else {
        struct signin_session earlier;
        reply_cookie(call, find_session(call, &earlier) ? earlier.id : NULL,
                     remember && renewal_ms(token) != 0, token, &who);
        explicit_bzero(&earlier, sizeof earlier);
    }
    explicit_bzero(token, size);
    free(token);
}

static void on_renewed(struct http_call *call, const char *token)
{
    struct dash_who who;
    struct fly_error error = {.text = "the renewed token is too long"};

    if (call->identity->ended != NULL) {
        http_error(call, 401, "UNAUTHENTICATED", call->identity->ended, "", false);
    } else if (strlen(token) > TOKEN_TEXT_MAX ||
               verify(call, token, strlen(token), &who, &error) != FLY_OK) {
        /* This node may not know a new key yet. The browser keeps the cookie that works. */
        http_error(call, 503, "UNAVAILABLE", error.text, "try again in a few seconds", true);
    } else {
        reply_cookie(call, call->identity->session, true, token, &who);
    }
}

void server_renew_session(struct http_call *call)
{
    if (http_method(call) != HTTP_POST) {
        server_refuse_method(call, "POST");
    } else if (!call->identity->remembered) {
        http_error(call, 409, "FAILED_PRECONDITION", "this session cannot be renewed",
                   "POST /v1/session with a login's token and \"remember\": true", false);
    } else {
        api_renew(call->server->api, call, on_renewed);
    }
}

void server_session(struct http_call *call)
{
    if (http_method(call) == HTTP_POST) {
        sign_in(call);
        return;
    }
    if (http_method(call) != HTTP_GET && http_method(call) != HTTP_DELETE) {
        server_refuse_method(call, "GET, HEAD, POST, DELETE");
        return;
    }
    if (!server_identify(call)) {
        return;
    }
    if (call->identity == NULL) {
        http_error(call, 401, "UNAUTHENTICATED", "not signed in",
                   "POST /v1/session with a token, or send Authorization: Bearer", false);
    } else if (http_method(call) == HTTP_DELETE) {
        server_sign_out(call);
    } else if (call->identity->exposed) {
        reply_cookie(call, call->identity->session, call->identity->remembered,
                     call->identity->token, &call->identity->who);
    } else {
        reply_who(call, &call->identity->who,
                  call->identity->remembered ? call->identity->token : NULL, NULL);
    }
}
