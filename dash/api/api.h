/*
 * api - what HTTP requests mean: /v1/…, as docs/openapi.json describes it.
 *
 * Reads are answered from the dash's picture, or by an edge; actions go to an edge on threads of
 * the api's own (libflyrpc waits), with the token of who asks. The cluster's routes are one array,
 * and the platform's another (platform_hooks.h): the test holds docs/openapi.json against them.
 */
#ifndef FLY_DASH_API_H
#define FLY_DASH_API_H

#include "dash/http/http.h"

struct api;
struct dash_state;

struct api_route {
    enum http_method method;
    const char *path;      /* "/v1/vms/{id}" */
    uint32_t scope;        /* of enum token_scope; 0: anybody who is signed in */
    const char *operation; /* operationId of docs/openapi.json */
    /* `rest` is the part of the path that matched {id}, or "". */
    void (*handle)(struct api *api, struct http_call *call, const char *rest);
};
/* The last one's path is NULL. */
extern const struct api_route api_routes[];

/* All three outlive it. */
struct api *api_create(const struct dash_config *config, struct dash_state *state,
                       struct server *server);
/* Its threads end; deferred calls are answered 503. */
void api_destroy(struct api *api);
void api_set_edges(struct api *api, const char *edges);
/* POST /v1/login, where nobody is signed in yet. */
void api_login(struct api *api, struct http_call *call);
/* Asks for a successor of the caller's token. `renewed` answers the call, unless that fails. */
typedef void api_renewed(struct http_call *call, const char *token);
void api_renew(struct api *api, struct http_call *call, api_renewed *renewed);
/* Whether the route of this path accepts a WebSocket or refuses at once (dash/http/websocket.h). */
bool api_is_websocket(const struct dash_config *config, const char *path);
/* POST /v1/hooks/{name}, whose caller has no token. */
void api_deliver_hook(struct api *api, struct http_call *call, const char *name);
/* Answers what begins with /v1/ and is not the server's own (/v1/session, /v1/login, /v1/fleet,
 * /v1/live). */
void api_call(struct api *api, struct http_call *call);

#endif
