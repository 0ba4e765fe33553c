/*
 * server_call - a request as it was read, and what http.h tells of it.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "dash/http/server_internal.h"
#include "proto/base/check.h"

struct http_call *http_call_make(struct server *server, int fd)
{
    if (server->whole == NULL) {
        return NULL;
    }
    struct http_call *call = calloc(1, sizeof *call);
    FLY_CHECK(call != NULL);
    fly_list_init(&call->pieces);
    fly_list_append(&server->calls, &call->link);
    call->id = ++server->call_last;
    call->server = server;
    call->fd = fd;
    call->arrival = *server->whole;
    server->whole = NULL;
    return call;
}

void http_call_free(struct http_call *call)
{
    struct server *server = call->server;
    fly_list_drop(&call->link);
    if (call->stream) {
        call->server->streams--;
        call->server->downloads -= call->download;
        if (!call->stream_ended && call->gone != NULL) {
            call->gone(call->user);
        }
    }
    while (!fly_list_empty(&call->pieces)) {
        struct server_piece *piece = FLY_CONTAINER(call->pieces.next, struct server_piece, link);
        fly_list_drop(&piece->link);
        free(piece);
    }
    if (call->identity != NULL) {
        explicit_bzero(call->identity, sizeof *call->identity);
        free(call->identity);
    }
    explicit_bzero(call->arrival.bytes, call->arrival.size); /* with a token */
    server_bytes_drop(call->out);
    free(call->out_head);
    free(call->arrival.bytes);
    call->server->large -= call->arrival.large;
    free(call);
    server_gone(server);
}

const char *http_call_field(const struct http_call *call, enum request_field field)
{
    return call->arrival.request.fields[field];
}

bool http_call_has_origin(const struct http_call *call)
{
    return http_call_field(call, REQUEST_ORIGIN)[0] != '\0';
}

#define OWN_PORT "7403" /* with this one, or none, the cookie's name has nothing behind it */

/* Browsers keep one set of cookies for all ports of a host. So the port at which they know this
 * dash, which a proxy or tunnel may have changed, is part of the name. */
void http_call_cookie_name(const struct http_call *call, char out[static HTTP_COOKIE_NAME_SIZE])
{
    const char *host = http_call_field(call, REQUEST_HOST);
    const char *port = strrchr(host, ':');
    size_t digits = port == NULL ? 0 : strspn(port + 1, "0123456789");
    bool named =
        digits > 0 && digits <= 5 && port[1 + digits] == '\0' && strcmp(port + 1, OWN_PORT) != 0;
    snprintf(out, HTTP_COOKIE_NAME_SIZE, REQUEST_COOKIE_NAME "%s%s", named ? "-" : "",
             named ? port + 1 : "");
}

void http_call_set_cookie(const struct http_call *call, const char *value, const char *attributes,
                          char *out, size_t max)
{
#define SET_COOKIE "Set-Cookie: %s=%s; HttpOnly; SameSite=Strict; Path=%s/%s\r\n"
    const char *prefix = call->arrival.request.prefix;
    char name[HTTP_COOKIE_NAME_SIZE];

    http_call_cookie_name(call, name);
    if (prefix[0] == '\0') {
        (void)snprintf(out, max, SET_COOKIE, name, value, "", attributes);
    } else {
        (void)snprintf(out, max, SET_COOKIE SET_COOKIE, HTTP_PAGE_COOKIE_NAME, value, prefix,
                       attributes, name, "", "", "; Max-Age=0");
    }
}

/* Host with port must be the same. Not the scheme: a proxy before us may have ended TLS, and may
 * name the port that browsers leave out. */
bool http_call_same_origin(const struct http_call *call)
{
    const char *origin = http_call_field(call, REQUEST_ORIGIN);
    const char *host = http_call_field(call, REQUEST_HOST);
    const char *port = NULL;
    if (strncmp(origin, "http://", 7) == 0) {
        origin += 7;
        port = ":80";
    } else if (strncmp(origin, "https://", 8) == 0) {
        origin += 8;
        port = ":443";
    }
    size_t size = strlen(origin);
    return port != NULL && size > 0 && strncasecmp(origin, host, size) == 0 &&
           (host[size] == '\0' || strcmp(host + size, port) == 0);
}

/* RFC 9110, 12.5.3, as far as browsers go: "gzip" is there and not with a weight of zero. */
bool http_call_takes_gzip(const struct http_call *call)
{
    const char *gzip = strcasestr(http_call_field(call, REQUEST_ACCEPT_ENCODING), "gzip");
    if (gzip == NULL) {
        return false;
    }
    gzip += 4;
    gzip += strspn(gzip, " ;");
    if (strncasecmp(gzip, "q=0", 3) != 0) {
        return true;
    }
    return strcspn(gzip + 3, "123456789") < strcspn(gzip + 3, ",");
}

enum http_method http_method(const struct http_call *call)
{
    return call->arrival.request.method;
}

const char *http_path(const struct http_call *call)
{
    return call->arrival.request.path;
}

bool http_is_git(const struct http_call *call)
{
    return call->arrival.request.git;
}

bool http_param(const struct http_call *call, const char *name, char *out, size_t size)
{
    const struct target_query *query = &call->arrival.request.query;
    for (uint32_t i = 0; i < query->count; i++) {
        if (strcmp(query->params[i].name, name) == 0) {
            return fly_copy_string(out, size, query->params[i].value);
        }
    }
    return false;
}

const char *http_param_name(const struct http_call *call, uint32_t n)
{
    const struct target_query *query = &call->arrival.request.query;
    return n < query->count ? query->params[n].name : NULL;
}

struct fly_bytes http_body(const struct http_call *call)
{
    const struct request *request = &call->arrival.request;
    return (struct fly_bytes){call->arrival.body, request->upload ? 0 : request->body_size};
}

const char *http_header(const struct http_call *call, const char *name)
{
    for (uint32_t i = 0; i < REQUEST_FIELDS; i++) {
        if (strcmp(request_field_name((enum request_field)i), name) == 0) {
            return http_call_field(call, (enum request_field)i);
        }
    }
    return "";
}

const char *http_remote(const struct http_call *call)
{
    return call->arrival.remote;
}

const char *http_sender(const struct http_call *call)
{
    const char *named = http_call_field(call, REQUEST_REAL_IP);

    return call->arrival.local && named[0] != '\0' ? named : call->arrival.remote;
}

const struct dash_who *http_who(const struct http_call *call)
{
    return call->identity == NULL ? NULL : &call->identity->who;
}

const char *http_token(const struct http_call *call)
{
    return call->identity == NULL ? NULL : call->identity->token;
}

const char *http_access_ended(const struct http_call *call)
{
    return call->identity != NULL ? call->identity->ended : NULL;
}

const char *server_token_ended(const struct server *server, const char *token,
                               const struct dash_who *who, int64_t wall_ms)
{
    const struct dash_config *config = server->config;
    struct fly_error error = {0};
    struct dash_who now;

    if (who->expires_ms <= wall_ms) {
        return "the token has expired";
    }
    return config->verify(config->user, token, strlen(token), wall_ms, &now, &error) ==
                   FLY_UNAUTHENTICATED
               ? "the token is no longer valid"
               : NULL;
}

uint64_t http_defer(struct http_call *call)
{
    return call->id;
}

struct http_call *http_find(struct server *server, uint64_t id)
{
    for (struct fly_list *at = server->calls.next; at != &server->calls; at = at->next) {
        struct http_call *call = FLY_CONTAINER(at, struct http_call, link);
        if (call->id == id) {
            return call;
        }
    }
    return NULL;
}

struct fly_bytes http_session(const struct http_call *call)
{
    return (struct fly_bytes){call->identity->session,
                              call->identity->by_cookie ? SIGNIN_ID_SIZE : 0};
}

bool http_session_is_remembered(const struct http_call *call)
{
    return call->identity->remembered;
}
