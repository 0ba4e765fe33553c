/*
 * server_internal - what the parts of the server (server*.c, live*.c) share. Nobody else includes
 * it.
 */
#ifndef FLY_DASH_SERVER_INTERNAL_H
#define FLY_DASH_SERVER_INTERNAL_H

#include <libwebsockets.h>
#include <stdatomic.h>
#include <uv.h>

#include "dash/http/assets.h"
#include "dash/http/http.h"
#include "dash/http/request.h"
#include "dash/http/signin.h"

struct api;
struct dash_state;
struct http_upload;
struct live;
struct live_browser;
struct signouts;
struct tls;
struct websocket;
struct writer;

enum {
    SERVER_CHUNK_BYTES = 16 * 1024, /* of one write */
    SERVER_HEAD_BYTES_MAX = 4608,   /* of an answer */
    SERVER_REQUEST_MS = 10000,
    SERVER_ANSWER_MS = 30000, /* for the client to take more of a response */
    /* Between requests. Proxies keep a connection for up to a minute, and should close it first. */
    SERVER_IDLE_MS = 75000,
    HTTP_COOKIE_NAME_SIZE = sizeof REQUEST_COOKIE_NAME + 6,
    HTTP_COOKIE_FRAME_SIZE = 256, /* of the lines that set a cookie, without its value */
};

/* libwebsockets has a kind of write for close frames and does not name it: the hole in its enum. */
#define SERVER_WRITE_CLOSE ((enum lws_write_protocol)4)

#define SERVER_GIT_TOKEN_HINT                                                                      \
    "the password is a Flylight token: create one under \"Deploy with git\" in the dashboard"

/* Bytes that several answers and browsers send at once; the last one frees them. */
struct server_bytes {
    uint32_t references;
    size_t size;
    uint8_t *data; /* with LWS_PRE bytes before it that may be written */
};

struct server {
    const struct dash_config *config;
    struct dash_state *state;
    struct api *api;
    struct tls *tls; /* NULL: http */
    uint64_t boot;
    uint16_t port;
    int listen_fd;

    uv_loop_t loop;
    uv_async_t wake;
    uv_timer_t second;
    uv_timer_t flush;
    uv_timer_t stop;
    uv_poll_t listen;
    struct lws_context *context;
    struct lws_vhost *vhost;
    struct fly_list arrivals;     /* requests that are not whole: dash/http/intake.c */
    struct fly_list idle;         /* connections between two requests, the oldest first */
    uint32_t large;               /* requests with room for a large body */
    struct server_arrival *whole; /* the one that is being handed on */
    void (*serve)(struct server *server, int fd); /* takes over `whole` and its connection */

    pthread_mutex_t jobs_lock;
    struct fly_list jobs;
    atomic_bool woken; /* the wake-up is on its way */
    atomic_bool stopping;

    struct fly_list calls;      /* of struct http_call, all that live */
    struct fly_list websockets; /* those that routes have accepted */
    uint64_t call_last;         /* the last id given out */
    uint32_t streams;
    uint32_t downloads;
    uint32_t connections;
    uint32_t connections_max;
    bool closing; /* says good-bye to everybody */

    struct signin *signin;
    struct signouts *signouts;
    struct assets *assets;
    struct live *live;
    /* The fleet's snapshot of one frame, made once. */
    uint32_t fleet_seq;
    struct server_bytes *fleet;
    struct server_bytes *fleet_gzip;

    atomic_uint browsers;
    atomic_uint pace_ms;
    atomic_uint_least64_t frames;
    atomic_uint_least64_t resyncs;
    atomic_uint_least64_t requests;
    atomic_uint_least64_t refused;
};

/* Who asks, and how it was told. */
struct server_identity {
    bool by_cookie;
    bool exposed;      /* the cookie is for the path "/", although the request has a prefix */
    bool continued;    /* as in struct signin_session */
    bool remembered;   /* likewise */
    const char *ended; /* why access has ended since; NULL: it has not */
    uint32_t ended_s;  /* seconds since then */
    struct dash_who who;
    uint8_t session[SIGNIN_ID_SIZE]; /* when by cookie */
    char token[TOKEN_TEXT_MAX + 1];
};

/* Part of a stream that waits to be sent. */
struct server_piece {
    struct fly_list link;
    size_t size;
    size_t sent;
    uint8_t data[];
};

/* A request that is whole. */
struct server_arrival {
    bool large; /* counted in server->large */
    bool local; /* the connection comes from this machine */
    struct request request;
    char remote[HTTP_REMOTE_SIZE];
    char *bytes; /* what the request points into, then its body */
    size_t size;
    const uint8_t *body;
};

struct http_call {
    struct fly_list link;
    uint64_t id;
    struct server *server;
    int fd;
    struct writer *writer; /* NULL: the request is for a WebSocket, and */
    struct lws *wsi;       /* libwebsockets has the connection */
    struct server_arrival arrival;
    bool handshake;                   /* of a WebSocket: the call cannot be deferred */
    bool answered;                    /* http_reply or http_stream_begin was called */
    bool keep_alive;                  /* the response says that another request may follow */
    int64_t deadline_ms;              /* for the answer to be read; 0: there is none yet */
    struct server_identity *identity; /* NULL: nobody */
    uint64_t signout;                 /* its number, while that is being stored; 0: none */
    struct http_upload *upload;       /* NULL: no handler has begun to read one */

    /* the answer */
    uint8_t *out_head; /* NULL once sent */
    size_t out_head_size;
    size_t out_head_sent;
    struct server_bytes *out;  /* shared, or */
    const uint8_t *out_static; /* embedded */
    size_t out_size;
    size_t out_sent;

    /* or the stream */
    bool stream;
    bool download;
    bool comments; /* between what it tells */
    bool stream_ended;
    struct fly_list pieces;
    size_t pieces_bytes;
    void (*gone)(void *user);
    void (*writable)(void *user);
    void *user;
};

/* Of each WebSocket, libwebsockets' memory. */
struct server_peer {
    struct live_browser *browser;
    struct websocket *websocket;
    bool counted;
};

/* --- server_loop.c --- */
int64_t server_now_ms(const struct server *server); /* the loop's clock, monotonic */
/* The loop ends as soon as no browser and no answer is on its way, and soon in any case. */
void server_end(struct server *server);
void server_gone(struct server *server); /* a browser or a request has */

/* --- server_http.c --- */
int server_callback(struct lws *wsi, enum lws_callback_reasons reason, void *user, void *in,
                    size_t size);
void server_serve(struct server *server, int fd); /* see server->serve */
/* Ends all calls, and closes their connections. */
void server_http_close(struct server *server);
/* Every second: ends the calls that nobody reads, and those whose token is no longer valid. */
void server_http_tick(struct server *server, int64_t now_ms);

/* --- server_call.c --- */
/* Of the request that is whole, which it takes over; NULL: there is none. */
struct http_call *http_call_make(struct server *server, int fd);
void http_call_free(struct http_call *call);
const char *http_call_field(const struct http_call *call, enum request_field field);
/* The request's own Origin, or none at all. */
bool http_call_same_origin(const struct http_call *call);
bool http_call_has_origin(const struct http_call *call);
bool http_call_takes_gzip(const struct http_call *call);
/* Of the session's cookie for the path "/". */
void http_call_cookie_name(const struct http_call *call, char out[static HTTP_COOKIE_NAME_SIZE]);
/* Of the session's cookie for the request's prefix. */
#define HTTP_PAGE_COOKIE_NAME REQUEST_COOKIE_NAME "-page"
/* The header lines that set the session's cookie. With a prefix, they also delete that for "/". */
void http_call_set_cookie(const struct http_call *call, const char *value, const char *attributes,
                          char *out, size_t max);
/* Why a token that was accepted earlier no longer is; NULL: it still is. */
const char *server_token_ended(const struct server *server, const char *token,
                               const struct dash_who *who, int64_t wall_ms);

/* --- server_identity.c --- */
/* Who asks: by bearer token or cookie; call->identity is set, or not. False: the call was
 * answered. */
bool server_identify(struct http_call *call);
void server_session(struct http_call *call); /* /v1/session */
/* POST /v1/session/renew, once the caller is admitted. */
void server_renew_session(struct http_call *call);

/* --- server_signout.c --- */
struct signouts *server_signouts_create(struct server *server); /* to be freed */
void server_sign_out(struct http_call *call);
/* All sessions that there are, at the beginning. */
void server_sign_out_all(struct server *server);

/* --- server_reply.c --- */
struct server_bytes *server_bytes_new(size_t size); /* one reference; FLY_CHECKs memory */
struct server_bytes *server_bytes_keep(struct server_bytes *bytes);
void server_bytes_drop(struct server_bytes *bytes); /* NULL is fine */
/* As http_reply, of bytes that are not copied: a reference that is now the call's, or memory that
 * lives for ever. */
void server_reply_shared(struct http_call *call, unsigned status, const char *type,
                         const char *headers, struct server_bytes *bytes);
void server_reply_static(struct http_call *call, unsigned status, const char *type,
                         const char *headers, struct fly_bytes bytes);
/* Writes what can be written. Below 0: the connection ends; above: the call is over
 * and was sent whole. */
int server_reply_write(struct http_call *call);
/* 405; `allowed` is a list with commas between. */
void server_refuse_method(struct http_call *call, const char *allowed);
/* The whole answer to who has no call yet; the caller frees it. */
char *server_refusal(const struct request_fault *fault, size_t *size);

/* --- upload.c --- */
void upload_free(struct http_call *call);

/* --- server_fleet.c --- */
void server_fleet(struct http_call *call);

#endif
