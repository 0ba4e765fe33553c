#include "dash/api/api.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "dash/api/api_internal.h"
#include "dash/api/ask.h"
#include "dash/api/autospawn_run.h"
#include "dash/api/platform_hooks.h"
#include "dash/api/sse.h"
#include "proto/base/append.h"
#include "proto/base/check.h"

enum { ALLOW_SIZE = 64 };

/* `rest` is what stands for the pattern's placeholders, with slashes between them. False: another
 * path. */
static bool match(const char *pattern, const char *path, char rest[static HTTP_PATH_MAX + 1])
{
    size_t used = 0;

    rest[0] = '\0';
    for (const char *behind = NULL; (behind = strchr(pattern, '}')) != NULL; pattern = behind + 1) {
        const size_t fixed = strcspn(pattern, "{");
        const size_t size = strncmp(pattern, path, fixed) == 0 ? strcspn(path + fixed, "/") : 0;
        if (size == 0) {
            return false;
        }
        fly_text_append(rest, HTTP_PATH_MAX + 1, &used, "%s%.*s", used > 0 ? "/" : "", (int)size,
                        path + fixed);
        path += fixed + size;
    }
    return strcmp(pattern, path) == 0;
}

static const char *method_name(enum http_method method)
{
    switch (method) {
    case HTTP_GET:
        return "GET";
    case HTTP_POST:
        return "POST";
    case HTTP_DELETE:
        return "DELETE";
    case HTTP_PUT:
        return "PUT";
    case HTTP_OPTIONS:
    case HTTP_OTHER:
        break;
    }
    return "this";
}

/* Appends the methods that `routes` has for the path. */
static void list_methods(const struct api_route *routes, const char *path,
                         char allow[static ALLOW_SIZE])
{
    char rest[HTTP_PATH_MAX + 1];
    size_t at = strlen(allow);

    for (const struct api_route *route = routes; route->path != NULL; route++) {
        if (match(route->path, path, rest)) {
            fly_text_append(allow, ALLOW_SIZE, &at, "%s%s", at > 0 ? ", " : "",
                            method_name(route->method));
        }
    }
}

/* 404, or 405 when the path is there for other methods. */
static void refuse_route(const struct api_platform *platform, struct http_call *call)
{
    char allow[ALLOW_SIZE] = "";
    char words[HTTP_PATH_MAX + 64];
    struct api_refusal refusal = {.status = 404, .code = "NOT_FOUND", .message = words};
    const char *problem = "no such route:";

    if (platform != NULL && platform->refuse_route(call)) {
        return;
    }
    list_methods(api_routes, http_path(call), allow);
    if (platform != NULL) {
        list_methods(platform->routes, http_path(call), allow);
    }
    if (allow[0] != '\0') {
        problem = "method not allowed for";
        refusal.status = 405;
        refusal.code = "UNIMPLEMENTED";
        refusal.hint = refusal.allow = allow;
    } else if (platform != NULL) {
        refusal.hint = "see docs/openapi.json for the API reference";
    } else {
        problem = "this node runs without the app platform, and has no route";
        refusal.hint = "apps, volumes, backups, domains and jobs need a dashboard of flynode";
    }
    (void)snprintf(words, sizeof words, "%s %.*s", problem, HTTP_PATH_MAX, http_path(call));
    api_refuse(call, &refusal);
}

static bool may(struct http_call *call, const struct api_route *route)
{
    const struct dash_who *who = http_who(call);
    char scope[TOKEN_SCOPES_TEXT_SIZE];
    char words[TOKEN_SCOPES_TEXT_SIZE + 64];

    if (who == NULL || http_token(call) == NULL) {
        api_refuse(call,
                   &(struct api_refusal){.status = 401,
                                         .code = "UNAUTHENTICATED",
                                         .message = "not signed in",
                                         .hint = "POST /v1/session with a token, or send it as "
                                                 "Authorization: Bearer"});
        return false;
    }
    if ((who->scopes & route->scope) == route->scope) {
        return true;
    }
    token_scopes_format(route->scope & ~who->scopes, ' ', scope);
    (void)snprintf(words, sizeof words, "the token lacks the %s scope", scope);
    api_refuse(
        call,
        &(struct api_refusal){
            .status = 403,
            .code = "SCOPE_MISSING",
            .message = words,
            .hint = "sign in with a token that has this scope (flyrpc token create --scope)"});
    return false;
}

bool api_is_websocket(const struct dash_config *config, const char *path)
{
    char rest[HTTP_PATH_MAX + 1];

    return config->platform != NULL && match(config->platform->websocket_path, path, rest);
}

void api_deliver_hook(struct api *api, struct http_call *call, const char *name)
{
    if (api->config->platform != NULL) {
        api->config->platform->deliver_hook(api, call, name);
    } else {
        refuse_route(NULL, call);
    }
}

/* False: none of the routes matches. */
static bool call_route(struct api *api, struct http_call *call, const struct api_route *routes)
{
    char rest[HTTP_PATH_MAX + 1];

    for (const struct api_route *route = routes; route->path != NULL; route++) {
        if (route->method == http_method(call) && match(route->path, http_path(call), rest)) {
            if (may(call, route)) {
                route->handle(api, call, rest);
            }
            return true;
        }
    }
    return false;
}

void api_call(struct api *api, struct http_call *call)
{
    const struct api_platform *platform = api->config->platform;

    if (!call_route(api, call, api_routes) &&
        (platform == NULL || !call_route(api, call, platform->routes))) {
        refuse_route(platform, call);
    }
}

static void on_tick(void *user)
{
    struct api *api = user;

    sse_tick(api->sse);
    if (api->config->platform != NULL) {
        api->config->platform->tick(api);
    }
    if (api->spawner != NULL) {
        api_spawner_tick(api->spawner);
    }
}

struct api *api_create(const struct dash_config *config, struct dash_state *state,
                       struct server *server)
{
    struct api *api = calloc(1, sizeof *api);
    uint64_t seed = 0;

    FLY_CHECK(api != NULL);
    FLY_CHECK(getrandom(&seed, sizeof seed, 0) == (ssize_t)sizeof seed);
    api->config = config;
    api->state = state;
    api->server = server;
    api->limits = limits_create(config->launches_per_minute, seed);
    api->near = limits_near_create();
    FLY_CHECK(pthread_mutex_init(&api->vms_lock, NULL) == 0);
    if (config->vms_max > 0) {
        api->vms = limits_vms_create(config->vms_max, seed);
    }
    api->actions = actions_create(&(struct actions_config){
        .edges = config->edges,
        .ca_pem = config->ca_pem,
        .server = server,
        .tick = on_tick,
        .user = api,
    });
    api->sse = sse_create(api);
    fly_list_init(&api->asks);
    if (config->platform != NULL) {
        config->platform->create(api, seed);
    }
    api->spawner = config->autospawn != NULL ? api_spawner_create(api, seed) : NULL;
    actions_start(api->actions);
    return api;
}

void api_destroy(struct api *api)
{
    if (api == NULL) {
        return;
    }
    const struct api_platform *platform = api->config->platform;
    sse_stop(api->sse);
    if (platform != NULL) {
        platform->stop(api);
    }
    actions_destroy(api->actions);
    if (platform != NULL) {
        platform->destroy(api);
    }
    asks_free(api);
    sse_destroy(api->sse);
    api_spawner_destroy(api->spawner);
    limits_vms_destroy(api->vms);
    limits_near_destroy(api->near);
    limits_destroy(api->limits);
    (void)pthread_mutex_destroy(&api->vms_lock);
    free(api);
}

void api_set_edges(struct api *api, const char *edges)
{
    actions_set_edges(api->actions, edges);
}
