/*
 * websocket - a WebSocket that an API route serves. The server ends it with the code 4401 when its
 * token or session ends, and drops a client that has stopped answering pings. Everything here runs
 * on the dash's thread.
 */
#ifndef FLY_DASH_HTTP_WEBSOCKET_H
#define FLY_DASH_HTTP_WEBSOCKET_H

#include "dash/http/http.h"

enum {
    WEBSOCKET_WRITE_MAX = 16 * 1024,
    WEBSOCKET_TEXT_MAX = 256, /* of a text message from the client */
    WEBSOCKET_PING_S = 20,    /* proxies close connections that are idle */
    WEBSOCKET_SILENCE_S = 120,
    WEBSOCKET_CLOSE_NORMAL = 1000,
    WEBSOCKET_CLOSE_STOPPING = 1001,
    WEBSOCKET_CLOSE_HTTP = 4000, /* plus an HTTP status */
};

struct lws;
struct websocket;

struct websocket_hooks {
    /* A whole text message, or a part of a binary one. False: the message is invalid. */
    bool (*text)(void *user, struct fly_bytes message);
    bool (*binary)(void *user, struct fly_bytes part);
    /* After the handshake, and after each websocket_want: the route may write one message. */
    void (*writable)(void *user);
    /* The WebSocket has ended, or its handshake has failed. The route must not use it any more. */
    void (*gone)(void *user);
};

/* --- for routes --- */

/* False: the request is no handshake, and the call has its response. */
bool websocket_require(struct http_call *call);
/* Instead of a response. The call must not be used afterwards. Never NULL. */
struct websocket *websocket_accept(struct http_call *call, const struct websocket_hooks *hooks,
                                   void *user);
void websocket_want(struct websocket *socket);
/* Only from `writable`. Copies at most WEBSOCKET_WRITE_MAX bytes. */
void websocket_write(struct websocket *socket, bool binary, struct fly_bytes message);
/* No hook runs afterwards, and the route must not use the WebSocket. `reason` is a constant. */
void websocket_close(struct websocket *socket, uint16_t code, const char *reason);

/* --- for the server; below 0: the connection ends --- */

/* NULL: no route has accepted this connection. */
struct websocket *websocket_find(struct server *server, const struct lws *wsi);
void websocket_established(struct websocket *socket);
int websocket_receive(struct websocket *socket, const void *data, size_t size);
void websocket_pong(struct websocket *socket);
int websocket_writable(struct websocket *socket);
/* The client's close frame has come. */
int websocket_closed(const struct websocket *socket);
/* The connection has ended. NULL is fine. */
void websocket_free(struct websocket *socket);
/* Once a second. */
void websockets_tick(struct server *server, int64_t wall_ms);
void websockets_sign_out(struct server *server, const uint8_t *session);

#endif
