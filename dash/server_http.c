/*
 * server_http - requests are handed on, and their answers written; libwebsockets' callbacks.
 */
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dash/api/api.h"
#include "dash/http/intake.h"
#include "dash/http/server_internal.h"
#include "dash/http/upload.h"
#include "dash/http/websocket.h"
#include "dash/http/writer.h"
#include "dash/live/live.h"
#include "proto/auth/token_claims.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { GOODBYE_S = 2 };

static struct server *server_of(struct lws *wsi)
{
    return lws_context_user(lws_get_context(wsi));
}

/* `plain`: unpacked, which is another text with another tag (RFC 9110, 8.8.3). */
static void send_page(struct http_call *call, const struct asset *asset, bool plain)
{
    char headers[256];
    char tag[64] = "";
    if (asset->etag[0] != '\0') {
        snprintf(tag, sizeof tag, "%.*s%s\"", (int)strlen(asset->etag) - 1, asset->etag,
                 plain ? "-plain" : "");
    }
    snprintf(headers, sizeof headers, "Cache-Control: %s\r\n%s%s%sVary: Accept-Encoding\r\n%s",
             asset->immutable ? "public, max-age=31536000, immutable" : "no-cache",
             tag[0] != '\0' ? "ETag: " : "", tag, tag[0] != '\0' ? "\r\n" : "",
             asset->gzipped && !plain ? "Content-Encoding: gzip\r\n" : "");
    if (tag[0] != '\0' && strstr(http_call_field(call, REQUEST_IF_NONE_MATCH), tag) != NULL) {
        http_reply(call, 304, NULL, headers, (struct fly_bytes){0});
    } else if (plain) {
        size_t size = 0;
        uint8_t *bytes = assets_inflate(asset->bytes, &size);
        if (bytes == NULL) {
            http_error(call, 500, "DATA_LOSS", "the file for this page is corrupt", "", false);
        } else {
            http_reply(call, 200, asset->mime, headers, (struct fly_bytes){bytes, size});
        }
        free(bytes);
    } else if (asset->owned != NULL) {
        http_reply(call, 200, asset->mime, headers, asset->bytes);
    } else {
        server_reply_static(call, 200, asset->mime, headers, asset->bytes);
    }
}

static void serve_page(struct http_call *call)
{
    struct asset asset;
    if (http_method(call) == HTTP_OPTIONS) { /* HAProxy's way to ask whether we live */
        http_reply(call, 204, NULL, "Allow: GET, HEAD, OPTIONS\r\n", (struct fly_bytes){0});
    } else if (http_method(call) != HTTP_GET) {
        server_refuse_method(call, "GET, HEAD");
    } else if (!assets_find(call->server->assets, http_path(call), &asset)) {
        http_error(call, 404, "NOT_FOUND", "page not found", "", false);
    } else {
        send_page(call, &asset, asset.gzipped && !http_call_takes_gzip(call));
        free(asset.owned);
    }
}

static bool is_api(const char *path)
{
    return strncmp(path, "/v1/", 4) == 0 || strcmp(path, "/v1") == 0 ||
           strncmp(path, "/api/v1/", 8) == 0 ||
           strncmp(path, HTTP_GIT_PATH, strlen(HTTP_GIT_PATH)) == 0;
}

/* Who asks, and whether a page of somebody else makes their browser ask it. False: it was
 * answered. */
static bool admit(struct http_call *call, bool changes)
{
    if (!server_identify(call)) {
        return false;
    }
    if (call->identity == NULL) {
        http_error(call, 401, "UNAUTHENTICATED", "not signed in",
                   http_is_git(call)
                       ? SERVER_GIT_TOKEN_HINT
                       : "POST /v1/session with a token, or send Authorization: Bearer",
                   false);
        return false;
    }
    /* A browser that has a Basic password would send it for any site's request. */
    if (http_is_git(call) && http_call_has_origin(call)) {
        http_error(call, 403, "PERMISSION_DENIED", "this path is for git, not for browsers", "",
                   false);
        return false;
    }
    if (changes && call->identity->by_cookie && !http_call_same_origin(call)) {
        http_error(call, 403, "PERMISSION_DENIED", "cross-origin request rejected",
                   "with cookie authentication, the Origin header must match this server", false);
        return false;
    }
    return true;
}

static bool may_read(struct http_call *call)
{
    if ((call->identity->who.scopes & TOKEN_SCOPE_READ) != 0) {
        return true;
    }
    http_error(call, 403, "PERMISSION_DENIED", "the token lacks the read scope", "", false);
    return false;
}

/* What stands beside the api's own paths. False: nothing of it. */
static bool serve_own(struct http_call *call)
{
    bool fleet = strcmp(http_path(call), "/v1/fleet") == 0;
    if (!fleet && strcmp(http_path(call), "/v1/live") != 0) {
        return false;
    }
    if (http_method(call) != HTTP_GET) {
        server_refuse_method(call, "GET, HEAD");
    } else if (!fleet) {
        (void)websocket_require(call);
    } else if (may_read(call)) {
        server_fleet(call);
    }
    return true;
}

/* Nobody's browser may be made to use up an invite. */
static void login(struct http_call *call)
{
    if (http_method(call) != HTTP_POST) {
        server_refuse_method(call, "POST");
    } else if (http_call_has_origin(call) && !http_call_same_origin(call)) {
        http_error(call, 403, "PERMISSION_DENIED", "cross-origin request rejected",
                   "sign in from the dashboard's own page", false);
    } else if (call->server->api == NULL) {
        http_error(call, 503, "UNAVAILABLE", "the dashboard is shutting down", "", true);
    } else {
        api_login(call->server->api, call);
    }
}

static void deliver_hook(struct http_call *call)
{
    if (http_method(call) != HTTP_POST) {
        server_refuse_method(call, "POST");
    } else if (call->server->api == NULL) {
        http_error(call, 503, "UNAVAILABLE", "the dashboard is shutting down", "", true);
    } else {
        api_deliver_hook(call->server->api, call, http_path(call) + strlen(HTTP_HOOKS_PATH));
    }
}

static void dispatch(struct http_call *call)
{
    struct server *server = call->server;
    const char *path = http_path(call);
    if (!is_api(path)) {
        serve_page(call);
    } else if (strcmp(path, "/v1/session") == 0) {
        server_session(call);
    } else if (strcmp(path, "/v1/login") == 0) {
        login(call);
    } else if (strncmp(path, HTTP_HOOKS_PATH, strlen(HTTP_HOOKS_PATH)) == 0) {
        deliver_hook(call);
    } else if (admit(call, http_method(call) != HTTP_GET) && !serve_own(call)) {
        if (server->api == NULL) {
            http_error(call, 503, "UNAVAILABLE", "the dashboard is shutting down", "", true);
        } else if (strcmp(path, "/v1/session/renew") == 0) {
            server_renew_session(call);
        } else {
            api_call(server->api, call);
        }
    }
}

/* Frees everything of the request, and returns its socket. */
static int end_call(struct http_call *call)
{
    const int fd = writer_release(call);

    upload_free(call);
    http_call_free(call);
    return fd;
}

static bool has_unread_input(const struct http_call *call)
{
    char byte = 0;

    return (call->arrival.request.upload && !http_upload_complete(call)) ||
           recv(call->fd, &byte, 1, MSG_PEEK) > 0;
}

/* The kernel has all of the response. Only the client's address passes to the next request. */
static void finish(struct http_call *call)
{
    struct server *server = call->server;
    const bool keep_alive = call->keep_alive;
    const bool local = call->arrival.local;
    const bool unread = !keep_alive && has_unread_input(call);
    char remote[HTTP_REMOTE_SIZE];

    memcpy(remote, call->arrival.remote, sizeof remote);
    const int fd = end_call(call);
    if (keep_alive && !server->closing) {
        intake_resume(server, fd, remote, local);
    } else if (unread && !server->closing) {
        intake_discard(server, fd);
    } else {
        (void)close(fd);
    }
}

static void on_writable(struct http_call *call)
{
    const int done = server_reply_write(call);

    if (done > 0) {
        finish(call);
    } else if (done < 0) {
        (void)close(end_call(call));
    } else if (!call->stream || call->download) {
        call->deadline_ms = server_now_ms(call->server) + SERVER_ANSWER_MS;
    }
}

void server_serve(struct server *server, int fd)
{
    struct http_call *call = http_call_make(server, fd);

    FLY_CHECK(call != NULL);
    writer_open(call, on_writable);
    atomic_fetch_add(&server->requests, 1);
    dispatch(call);
}

void server_http_close(struct server *server)
{
    while (!fly_list_empty(&server->calls)) {
        (void)close(end_call(FLY_CONTAINER(server->calls.next, struct http_call, link)));
    }
}

/* Nobody reads the connection of a call, so nobody is told of its end. True: it has none any more.
 * A reader of a stream who closed its half may have gone or may still read: what it is sent tells,
 * so it is sent something. */
static bool has_left(struct http_call *call)
{
    static const uint8_t comment[] = ": still here\n\n";
    struct pollfd end = {.fd = call->fd, .events = POLLRDHUP};
    if (poll(&end, 1, 0) != 1) {
        return false;
    }
    if (call->comments && !call->stream_ended && call->pieces_bytes == 0) {
        (void)http_stream_write(call, (struct fly_bytes){comment, sizeof comment - 1});
    }
    return (end.revents & (POLLERR | POLLHUP)) != 0;
}

/* A stream or an upload gets a moment to end by itself. Any other call has one answer left. */
static void review_access(struct http_call *call, int64_t wall_ms)
{
    struct server_identity *identity = call->identity;

    if (identity == NULL ||
        !(call->stream || (call->upload != NULL && !http_upload_complete(call)))) {
        return;
    }
    if (identity->ended == NULL) {
        identity->ended =
            server_token_ended(call->server, identity->token, &identity->who, wall_ms);
    } else {
        identity->ended_s++;
    }
}

void server_http_tick(struct server *server, int64_t now_ms)
{
    const int64_t wall_ms = fly_clock_wall_ms();

    for (struct fly_list *at = server->calls.next; at != &server->calls; at = at->next) {
        review_access(FLY_CONTAINER(at, struct http_call, link), wall_ms);
    }
    struct fly_list *at = server->calls.next;
    while (at != &server->calls) {
        struct http_call *call = FLY_CONTAINER(at, struct http_call, link);
        at = at->next;
        bool late = call->deadline_ms != 0 && call->deadline_ms <= now_ms;
        bool barred = call->identity != NULL && call->identity->ended_s >= GOODBYE_S;
        if (late || barred || has_left(call)) {
            /* What ends with one call may end another: from the beginning again. */
            (void)close(end_call(call));
            at = server->calls.next;
        }
    }
}

/* --- WebSockets --- */

static bool admit_upgrade(struct http_call *call)
{
    const bool live = strcmp(http_path(call), "/v1/live") == 0;

    if (!live && !api_is_websocket(call->server->config, http_path(call))) {
        http_error(call, 404, "NOT_FOUND", "no such WebSocket endpoint", "", false);
        return false;
    }
    if (call->server->closing) {
        http_error(call, 503, "UNAVAILABLE", "the dashboard is shutting down", "", true);
        return false;
    }
    if (!admit(call, true) || (live && !may_read(call))) {
        return false;
    }
    if (http_call_field(call, REQUEST_SOCKET_KEY)[0] == '\0') { /* else nobody would answer */
        http_error(call, 400, "INVALID_ARGUMENT",
                   "a WebSocket request requires a Sec-WebSocket-Key header", "", false);
        return false;
    }
    if (!live) {
        call->handshake = true;
        api_call(call->server->api, call);
    }
    return !call->answered;
}

/* Between an upgrade's permission and its beginning, the connection holds the caller's identity. */
static void forget_upgrade(struct lws *wsi)
{
    struct server_identity *identity = lws_get_opaque_user_data(wsi);

    if (identity != NULL) {
        explicit_bzero(identity, sizeof *identity);
        free(identity);
        lws_set_opaque_user_data(wsi, NULL);
    }
}

static int on_upgrade(struct lws *wsi)
{
    struct server *server = server_of(wsi);
    struct http_call *call = http_call_make(server, lws_get_socket_fd(wsi));
    if (call == NULL) {
        return -1;
    }
    call->wsi = wsi;
    atomic_fetch_add(&server->requests, 1);
    if (!admit_upgrade(call)) {
        (void)server_reply_write(call); /* a refusal is small, and leaves in one write */
        http_call_free(call);
        return -1;
    }
    forget_upgrade(wsi); /* of an upgrade that came to nothing */
    lws_set_opaque_user_data(wsi, call->identity);
    call->identity = NULL;
    http_call_free(call);
    return 0;
}

static int on_established(struct lws *wsi, struct server_peer *peer)
{
    const struct server_identity *identity = lws_get_opaque_user_data(wsi);
    struct websocket *accepted = websocket_find(server_of(wsi), wsi);
    if ((identity == NULL && accepted == NULL) || peer == NULL) {
        return -1;
    }
    peer->websocket = accepted;
    if (accepted != NULL) {
        websocket_established(accepted);
        return 0;
    }
    peer->browser = live_open(server_of(wsi)->live, wsi, &identity->who, identity->token,
                              identity->by_cookie ? identity->session : NULL);
    forget_upgrade(wsi);
    return 0;
}

static void on_destroy(struct lws *wsi)
{
    server_of(wsi)->connections--;
    websocket_free(websocket_find(server_of(wsi), wsi)); /* its handshake has failed */
    forget_upgrade(wsi);
}

static int on_message(struct lws *wsi, struct server_peer *peer, const void *data, size_t size)
{
    if (peer->websocket != NULL) {
        return websocket_receive(peer->websocket, data, size);
    }
    if (peer->browser == NULL || lws_frame_is_binary(wsi)) {
        return live_refuse(wsi);
    }
    return live_receive(server_of(wsi)->live, peer->browser, data, size);
}

static int on_close_frame(const struct server_peer *peer)
{
    if (peer->websocket != NULL) {
        return websocket_closed(peer->websocket);
    }
    return peer->browser == NULL ? -1 : live_closed(peer->browser);
}

static int on_socket_writable(struct lws *wsi, struct server_peer *peer)
{
    if (peer->websocket != NULL) {
        return websocket_writable(peer->websocket);
    }
    return peer->browser == NULL ? -1 : live_writable(server_of(wsi)->live, peer->browser);
}

static void on_closed(struct lws *wsi, struct server_peer *peer)
{
    if (peer == NULL) {
        return;
    }
    if (peer->browser != NULL) {
        live_close(server_of(wsi)->live, peer->browser);
        peer->browser = NULL;
    }
    websocket_free(peer->websocket);
    peer->websocket = NULL;
}

int server_callback(struct lws *wsi, enum lws_callback_reasons reason, void *user, void *in,
                    size_t size)
{
    struct server_peer *peer = user;
    /* Most of the reasons are of no concern here. */
    switch ((int)reason) {
    case LWS_CALLBACK_WSI_CREATE:
        server_of(wsi)->connections++;
        return 0;
    case LWS_CALLBACK_WSI_DESTROY:
        on_destroy(wsi);
        return 0;
    case LWS_CALLBACK_HTTP: /* libwebsockets is given only requests for a WebSocket */
        return -1;
    case LWS_CALLBACK_HTTP_CONFIRM_UPGRADE:
        return on_upgrade(wsi);
    case LWS_CALLBACK_ESTABLISHED:
        return on_established(wsi, peer);
    case LWS_CALLBACK_RECEIVE:
        return on_message(wsi, peer, in, size);
    case LWS_CALLBACK_RECEIVE_PONG:
        if (peer->websocket != NULL) {
            websocket_pong(peer->websocket);
        }
        return 0;
    case LWS_CALLBACK_WS_PEER_INITIATED_CLOSE:
        return on_close_frame(peer);
    case LWS_CALLBACK_SERVER_WRITEABLE:
        return on_socket_writable(wsi, peer);
    case LWS_CALLBACK_CLOSED:
        on_closed(wsi, peer);
        return 0;
    default:
        return 0;
    }
}
