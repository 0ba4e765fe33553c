#include "dash/http/websocket.h"

#include <stdlib.h>
#include <string.h>

#include "dash/http/server_internal.h"
#include "proto/base/check.h"

enum { CLOSING_S = 5, CLOSE_SIGNED_OUT = WEBSOCKET_CLOSE_HTTP + 401 };

struct websocket {
    struct fly_list link;
    struct server *server;
    struct lws *wsi;
    struct server_identity *identity;
    const struct websocket_hooks *hooks; /* NULL: the route has let go */
    void *user;
    bool established;
    bool broken; /* a write has failed */
    bool ping_due;
    uint32_t age_s;
    uint32_t silent_s;
    uint16_t close_code; /* 0: it is open */
    const char *close_reason;
    bool close_sent;
    uint32_t closing_s;
    size_t text_size;
    uint8_t text[WEBSOCKET_TEXT_MAX];
    uint8_t out[LWS_PRE + WEBSOCKET_WRITE_MAX];
};

/* --- for routes --- */

bool websocket_require(struct http_call *call)
{
    if (!call->handshake) {
        http_error_with(call, 426, "FAILED_PRECONDITION",
                        "this path requires a WebSocket connection",
                        "send the header Upgrade: websocket", false, "Upgrade: websocket\r\n");
    }
    return call->handshake;
}

struct websocket *websocket_accept(struct http_call *call, const struct websocket_hooks *hooks,
                                   void *user)
{
    struct websocket *socket = calloc(1, sizeof *socket);

    FLY_CHECK(socket != NULL && call->handshake && call->identity != NULL);
    socket->server = call->server;
    socket->wsi = call->wsi;
    socket->identity = call->identity;
    socket->hooks = hooks;
    socket->user = user;
    call->identity = NULL;
    fly_list_append(&call->server->websockets, &socket->link);
    return socket;
}

void websocket_want(struct websocket *socket)
{
    if (socket->established) {
        lws_callback_on_writable(socket->wsi);
    }
}

static void put(struct websocket *socket, size_t size, enum lws_write_protocol kind)
{
    socket->broken = lws_write(socket->wsi, socket->out + LWS_PRE, size, kind) < 0;
}

void websocket_write(struct websocket *socket, bool binary, struct fly_bytes message)
{
    FLY_CHECK(message.size > 0 && message.size <= WEBSOCKET_WRITE_MAX);
    memcpy(socket->out + LWS_PRE, message.data, message.size);
    put(socket, message.size, binary ? LWS_WRITE_BINARY : LWS_WRITE_TEXT);
}

void websocket_close(struct websocket *socket, uint16_t code, const char *reason)
{
    socket->hooks = NULL;
    if (socket->close_code == 0) {
        socket->close_code = code;
        socket->close_reason = reason;
        websocket_want(socket);
    }
}

/* --- for the server --- */

static void tell_gone(struct websocket *socket)
{
    const struct websocket_hooks *hooks = socket->hooks;

    socket->hooks = NULL;
    if (hooks != NULL) {
        hooks->gone(socket->user);
    }
}

/* The route stops at once, even if the client reads nothing. */
static void end(struct websocket *socket, uint16_t code, const char *reason)
{
    tell_gone(socket);
    websocket_close(socket, code, reason);
}

struct websocket *websocket_find(struct server *server, const struct lws *wsi)
{
    for (struct fly_list *at = server->websockets.next; at != &server->websockets; at = at->next) {
        struct websocket *socket = FLY_CONTAINER(at, struct websocket, link);
        if (socket->wsi == wsi) {
            return socket;
        }
    }
    return NULL;
}

void websocket_established(struct websocket *socket)
{
    socket->established = true;
    websocket_want(socket);
}

static bool take_text(struct websocket *socket, const void *data, size_t size)
{
    if (size > sizeof socket->text - socket->text_size) {
        return false;
    }
    if (size > 0) {
        memcpy(socket->text + socket->text_size, data, size);
        socket->text_size += size;
    }
    if (lws_is_final_fragment(socket->wsi) == 0 || lws_remaining_packet_payload(socket->wsi) != 0) {
        return true;
    }
    const struct fly_bytes message = {socket->text, socket->text_size};
    socket->text_size = 0;
    return socket->hooks->text(socket->user, message);
}

int websocket_receive(struct websocket *socket, const void *data, size_t size)
{
    socket->silent_s = 0;
    if (socket->hooks != NULL &&
        !(lws_frame_is_binary(socket->wsi)
              ? socket->hooks->binary(socket->user, (struct fly_bytes){data, size})
              : take_text(socket, data, size))) {
        end(socket, LWS_CLOSE_STATUS_POLICY_VIOLATION, "invalid message");
    }
    return 0;
}

void websocket_pong(struct websocket *socket)
{
    socket->silent_s = 0;
}

static void put_close(struct websocket *socket)
{
    uint8_t *payload = socket->out + LWS_PRE;
    const size_t size = strlen(socket->close_reason);

    payload[0] = (uint8_t)(socket->close_code >> 8);
    payload[1] = (uint8_t)socket->close_code;
    memcpy(payload + 2, socket->close_reason, size);
    socket->close_sent = true;
    put(socket, 2 + size, SERVER_WRITE_CLOSE);
}

int websocket_writable(struct websocket *socket)
{
    if (socket->close_sent) {
        return 0;
    }
    if (socket->close_code != 0) {
        put_close(socket);
    } else if (socket->ping_due) {
        socket->ping_due = false;
        socket->out[LWS_PRE] = 0;
        put(socket, 1, LWS_WRITE_PING);
        websocket_want(socket);
    } else {
        socket->hooks->writable(socket->user);
    }
    return socket->broken ? -1 : 0;
}

/* libwebsockets does not know of the frame in put_close, and would answer the answer to it. */
int websocket_closed(const struct websocket *socket)
{
    return socket->close_sent ? -1 : 0;
}

void websocket_free(struct websocket *socket)
{
    if (socket == NULL) {
        return;
    }
    struct server *server = socket->server;
    tell_gone(socket);
    fly_list_drop(&socket->link);
    explicit_bzero(socket->identity, sizeof *socket->identity);
    free(socket->identity);
    explicit_bzero(socket, sizeof *socket);
    free(socket);
    server_gone(server);
}

void websockets_tick(struct server *server, int64_t wall_ms)
{
    struct fly_list *next = NULL;

    for (struct fly_list *at = server->websockets.next; at != &server->websockets; at = next) {
        struct websocket *socket = FLY_CONTAINER(at, struct websocket, link);
        const char *ended =
            server_token_ended(server, socket->identity->token, &socket->identity->who, wall_ms);
        next = at->next;
        if (ended != NULL) {
            end(socket, CLOSE_SIGNED_OUT, ended);
        }
        if (++socket->age_s % WEBSOCKET_PING_S == 0) {
            socket->ping_due = true;
            websocket_want(socket);
        }
        if (++socket->silent_s > WEBSOCKET_SILENCE_S ||
            (socket->close_code != 0 && ++socket->closing_s > CLOSING_S)) {
            tell_gone(socket);
            lws_set_timeout(socket->wsi, PENDING_TIMEOUT_USER_OK, LWS_TO_KILL_SYNC);
        }
    }
}

void websockets_sign_out(struct server *server, const uint8_t *session)
{
    for (struct fly_list *at = server->websockets.next; at != &server->websockets; at = at->next) {
        struct websocket *socket = FLY_CONTAINER(at, struct websocket, link);
        if (socket->identity->by_cookie &&
            memcmp(socket->identity->session, session, SIGNIN_ID_SIZE) == 0) {
            end(socket, CLOSE_SIGNED_OUT, "signed out");
        }
    }
}
