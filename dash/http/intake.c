#include "dash/http/intake.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dash/http/server_internal.h"
#include "dash/http/tls.h"
#include "proto/base/check.h"

enum {
    LARGE_MAX = 64, /* bodies of a megabyte at once */
    FIRST_BYTES = 4096,
    WORDS_SIZE = 640,
    EVICTION_TRIES = 16,
    LINGER_MS = 3000, /* for who is refused to read why: a connection that is cut tells nothing */
};

struct arrival {
    struct fly_list link;
    struct server *server;
    uv_poll_t poll;
    int fd;
    int64_t deadline_ms;
    bool idle;        /* in server->idle: no byte of the next request has arrived */
    bool refused;     /* what still comes is not looked at */
    size_t room;      /* of whole.bytes */
    size_t head_size; /* 0: the head is not all there */
    struct server_arrival whole;
};

static void on_closed(uv_handle_t *handle)
{
    struct arrival *a = handle->data;

    if (a->whole.bytes != NULL) { /* a token may stand there */
        a->server->large -= a->whole.large;
        explicit_bzero(a->whole.bytes, a->whole.size);
        free(a->whole.bytes);
    }
    free(a);
}

/* The connection is somebody else's from here on. */
static void leave(struct arrival *a)
{
    a->server->connections--;
    fly_list_drop(&a->link);
    uv_close((uv_handle_t *)&a->poll, on_closed);
}

static void hang_up(struct arrival *a)
{
    leave(a);
    (void)close(a->fd);
}

static void linger(struct arrival *a)
{
    (void)shutdown(a->fd, SHUT_WR);
    a->refused = true;
    a->deadline_ms = server_now_ms(a->server) + LINGER_MS;
}

static void refuse(struct arrival *a, const struct request_fault *fault)
{
    size_t size = 0;
    char *answer = server_refusal(fault, &size);

    atomic_fetch_add(&a->server->refused, 1);
    (void)send(a->fd, answer, size, MSG_NOSIGNAL); /* fits, unless earlier ones are unread */
    free(answer);
    linger(a);
}

/* What libwebsockets must know: who wants a WebSocket, and the key to answer. */
static size_t put_words(const struct request *r, char out[static WORDS_SIZE])
{
    const char *protocol = r->fields[REQUEST_SOCKET_PROTOCOL];
    int size = snprintf(out, WORDS_SIZE,
                        "GET / HTTP/1.1\r\nHost: dash\r\nUpgrade: websocket\r\n"
                        "Connection: Upgrade\r\nSec-WebSocket-Key: %s\r\n"
                        "Sec-WebSocket-Version: %s\r\n%s%s%s\r\n",
                        r->fields[REQUEST_SOCKET_KEY], r->fields[REQUEST_SOCKET_VERSION],
                        protocol[0] != '\0' ? "Sec-WebSocket-Protocol: " : "", protocol,
                        protocol[0] != '\0' ? "\r\n" : "");
    FLY_CHECK(size > 0 && size < WORDS_SIZE);
    return (size_t)size;
}

static void hand_on(struct arrival *a)
{
    struct server *server = a->server;
    struct server_arrival whole = a->whole;
    char words[WORDS_SIZE];

    /* Pipelined requests are not served: the response tells the client to send them again. */
    whole.request.last = whole.request.last || whole.size > a->head_size + whole.request.body_size;
    whole.body = (const uint8_t *)whole.bytes + a->head_size;
    a->whole.bytes = NULL;
    leave(a);
    server->whole = &whole;
    if (whole.request.method == HTTP_GET &&
        request_lists(&whole.request, REQUEST_UPGRADE, "websocket")) {
        const size_t size = put_words(&whole.request, words);
        (void)lws_adopt_socket_vhost_readbuf(server->vhost, a->fd, words, size);
    } else {
        server->serve(server, a->fd);
    }
    if (server->whole != NULL) { /* the connection had ended */
        server->whole = NULL;
        server->large -= whole.large;
        explicit_bzero(whole.bytes, whole.size);
        free(whole.bytes);
    }
}

static void grow(struct arrival *a, size_t room)
{
    if (room > a->room) {
        a->whole.bytes = realloc(a->whole.bytes, room);
        FLY_CHECK(a->whole.bytes != NULL);
        a->room = room;
    }
}

/* The end of a head may have come with the last `got` bytes. */
static bool take_head(struct arrival *a, size_t got)
{
    struct server_arrival *whole = &a->whole;
    size_t seen = whole->size - got > 3 ? whole->size - got - 3 : 0;
    size_t size = request_head_size(whole->bytes + seen, whole->size - seen);
    struct request_fault fault = {.status = 431, .code = "RESOURCE_EXHAUSTED", .hint = ""};

    if (size == 0 && whole->size < REQUEST_HEAD_MAX) {
        return false;
    }
    if (size == 0) {
        (void)snprintf(fault.message, sizeof fault.message, "the headers are longer than %d bytes",
                       REQUEST_HEAD_MAX);
        refuse(a, &fault);
        return false;
    }
    a->head_size = seen + size;
    size_t body_max = request_body_max(whole->bytes);
    if (body_max > HTTP_BODY_MAX && a->server->large < LARGE_MAX) {
        whole->large = true;
        a->server->large++;
    } else {
        body_max = HTTP_BODY_MAX;
    }
    /* it moves no more: the request points into it */
    grow(a, a->head_size + body_max + REQUEST_CHUNK_ROOM);
    if (!request_read_large(&whole->request, whole->bytes, a->head_size, body_max, &fault)) {
        refuse(a, &fault);
        return false;
    }
    return true;
}

static void take_body(struct arrival *a)
{
    static const char go_on[] = "HTTP/1.1 100 Continue\r\n\r\n";
    struct server_arrival *whole = &a->whole;
    struct request_fault fault;
    size_t size = whole->size - a->head_size;

    if (whole->request.upload) {
        hand_on(a);
        return;
    }
    enum request_body body =
        request_take_body(&whole->request, whole->bytes + a->head_size, &size, &fault);
    whole->size = a->head_size + size;
    if (body == REQUEST_BODY_REFUSED) {
        refuse(a, &fault);
    } else if (body == REQUEST_BODY_WHOLE) {
        hand_on(a);
    } else if (request_lists(&whole->request, REQUEST_EXPECT, "100-continue")) {
        whole->request.fields[REQUEST_EXPECT] = "";
        if (send(a->fd, go_on, sizeof go_on - 1, MSG_NOSIGNAL) != sizeof go_on - 1) {
            hang_up(a); /* the client has not read its earlier responses */
        }
    }
}

static void set_idle(struct arrival *a, bool idle)
{
    a->idle = idle;
    a->deadline_ms = server_now_ms(a->server) + (idle ? SERVER_IDLE_MS : SERVER_REQUEST_MS);
    fly_list_drop(&a->link);
    fly_list_append(idle ? &a->server->idle : &a->server->arrivals, &a->link);
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct arrival *a = poll->data;
    struct server_arrival *whole = &a->whole;

    (void)status;
    (void)events;
    if (a->refused) {
        whole->size = 0;
    } else if (a->head_size == 0 && a->room - whole->size < FIRST_BYTES / 2) {
        grow(a, 2 * a->room);
    }
    ssize_t got = recv(a->fd, whole->bytes + whole->size, a->room - whole->size, 0);
    if (got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR)) {
        hang_up(a);
        return;
    }
    if (got < 0 || a->refused) {
        return;
    }
    if (a->idle) {
        set_idle(a, false);
    }
    whole->size += (size_t)got;
    if (a->head_size > 0 || take_head(a, (size_t)got)) {
        take_body(a);
    }
}

static struct arrival *arrive(struct server *server, int fd, const char *remote)
{
    struct arrival *a = calloc(1, sizeof *a);

    FLY_CHECK(a != NULL);
    a->server = server;
    a->fd = fd;
    (void)fly_copy_string(a->whole.remote, sizeof a->whole.remote, remote);
    a->deadline_ms = server_now_ms(server) + SERVER_REQUEST_MS;
    grow(a, FIRST_BYTES);
    server->connections++;
    fly_list_append(&server->arrivals, &a->link);
    FLY_CHECK(uv_poll_init(&server->loop, &a->poll, fd) == 0);
    a->poll.data = a;
    FLY_CHECK(uv_poll_start(&a->poll, UV_READABLE, on_readable) == 0);
    return a;
}

void intake_open(struct server *server, int fd, const char *remote, bool local)
{
    arrive(server, fd, remote)->whole.local = local;
}

void intake_resume(struct server *server, int fd, const char *remote, bool local)
{
    struct arrival *a = arrive(server, fd, remote);

    a->whole.local = local;
    set_idle(a, true);
}

/* A request may have arrived that the loop has not seen yet, and TLS may still hold a part of the
 * last response. Such a connection stays. */
void intake_evict(struct server *server)
{
    for (int i = 0; i < EVICTION_TRIES && !fly_list_empty(&server->idle); i++) {
        struct arrival *a = FLY_CONTAINER(server->idle.next, struct arrival, link);
        char byte = 0;
        if (recv(a->fd, &byte, 1, MSG_PEEK) <= 0 &&
            (server->tls == NULL || tls_close_if_quiet(server->tls, a->fd))) {
            hang_up(a);
            return;
        }
        fly_list_drop(&a->link);
        fly_list_append(&server->idle, &a->link);
    }
}

void intake_discard(struct server *server, int fd)
{
    linger(arrive(server, fd, ""));
}

static void hang_up_late(struct fly_list *arrivals, int64_t now_ms)
{
    struct fly_list *next = NULL;

    for (struct fly_list *at = arrivals->next; at != arrivals; at = next) {
        struct arrival *a = FLY_CONTAINER(at, struct arrival, link);
        next = at->next;
        if (a->deadline_ms <= now_ms) {
            hang_up(a);
        }
    }
}

void intake_tick(struct server *server, int64_t now_ms)
{
    hang_up_late(&server->arrivals, now_ms);
    hang_up_late(&server->idle, now_ms);
}

void intake_close_idle(struct server *server)
{
    hang_up_late(&server->idle, INT64_MAX);
}

void intake_close(struct server *server)
{
    intake_tick(server, INT64_MAX);
}
