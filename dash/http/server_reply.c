/*
 * server_reply - answers: their heads, bodies, errors, and streams that go on.
 */
#include <errno.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

#include "dash/http/server_internal.h"
#include "dash/http/writer.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

/* Every answer's. Styles and scripts are the server's own files; nothing may frame it. */
static const char security[] =
    "Content-Security-Policy: default-src 'self'; connect-src 'self'; img-src 'self' data:; "
    "style-src 'self'; script-src 'self'; frame-ancestors 'none'; base-uri 'none'; "
    "form-action 'self'; object-src 'none'\r\n"
    "X-Content-Type-Options: nosniff\r\n"
    "X-Frame-Options: DENY\r\n"
    "Referrer-Policy: no-referrer\r\n"
    "Cross-Origin-Opener-Policy: same-origin\r\n"
    "Cross-Origin-Resource-Policy: same-origin\r\n"
    "Permissions-Policy: camera=(), microphone=(), geolocation=(self), payment=(), usb=()\r\n";

static const char *reason_of(unsigned status)
{
    static const struct {
        unsigned status;
        const char *text;
    } reasons[] = {
        {200, "OK"},
        {201, "Created"},
        {202, "Accepted"},
        {204, "No Content"},
        {304, "Not Modified"},
        {400, "Bad Request"},
        {401, "Unauthorized"},
        {403, "Forbidden"},
        {404, "Not Found"},
        {405, "Method Not Allowed"},
        {408, "Request Timeout"},
        {409, "Conflict"},
        {411, "Length Required"},
        {412, "Precondition Failed"},
        {413, "Content Too Large"},
        {414, "URI Too Long"},
        {415, "Unsupported Media Type"},
        {422, "Unprocessable Content"},
        {426, "Upgrade Required"},
        {429, "Too Many Requests"},
        {431, "Request Header Fields Too Large"},
        {499, "Client Closed Request"},
        {500, "Internal Server Error"},
        {501, "Not Implemented"},
        {503, "Service Unavailable"},
        {504, "Gateway Timeout"},
    };
    for (size_t i = 0; i < FLY_ARRAY_COUNT(reasons); i++) {
        if (reasons[i].status == status) {
            return reasons[i].text;
        }
    }
    return "Answer";
}

/* A head that is cut is our own mistake. */
__attribute__((format(printf, 3, 4))) static void put(char *out, size_t *size, const char *format,
                                                      ...)
{
    va_list args;
    va_start(args, format);
    const bool fits = fly_text_vappend(out, SERVER_HEAD_BYTES_MAX, size, format, args);
    va_end(args);
    FLY_CHECK(fits);
}

/* What every answer begins with. Caches reckon with the date: RFC 9110, 6.6.1. */
static void put_first(char *out, size_t *size, unsigned status)
{
    time_t now = (time_t)(fly_clock_wall_ms() / 1000);
    struct tm utc;
    char date[32];
    FLY_CHECK(gmtime_r(&now, &utc) != NULL);
    FLY_CHECK(strftime(date, sizeof date, "%a, %d %b %Y %T GMT", &utc) > 0);
    put(out, size, "HTTP/1.1 %u %s\r\nDate: %s\r\n%s", status, reason_of(status), date, security);
}

static bool names(const char *headers, const char *name)
{
    return headers != NULL && strcasestr(headers, name) != NULL;
}

static void head_make(struct http_call *call, unsigned status, const char *type,
                      const char *headers, bool sized, size_t body_size)
{
    FLY_CHECK(!call->answered);
    call->answered = true;
    if (status >= 400) {
        atomic_fetch_add(&call->server->refused, 1);
    }
    call->out_head = malloc(SERVER_HEAD_BYTES_MAX);
    FLY_CHECK(call->out_head != NULL);
    char *out = (char *)call->out_head;
    size_t size = 0;
    put_first(out, &size, status);
    if (type != NULL) {
        put(out, &size, "Content-Type: %s\r\n", type);
    }
    if (!names(headers, "cache-control:")) {
        put(out, &size, "Cache-Control: no-store\r\n");
    }
    if (sized && status != 304 && status != 204) {
        put(out, &size, "Content-Length: %zu\r\n", body_size);
    }
    /* A stream ends with its connection, and so does a download that fails. */
    call->keep_alive = sized && call->writer != NULL && call->arrival.request.keep_alive &&
                       !call->arrival.request.last && !call->server->closing;
    if (call->keep_alive) {
        put(out, &size, "Connection: keep-alive\r\nKeep-Alive: timeout=%d\r\n",
            SERVER_IDLE_MS / 1000);
    } else {
        put(out, &size, "Connection: close\r\n");
    }
    put(out, &size, "%s\r\n", headers == NULL ? "" : headers);
    if (sized) { /* an unread response to an earlier request may have filled the socket */
        call->deadline_ms = server_now_ms(call->server) + SERVER_ANSWER_MS;
    }
    call->out_head_size = size;
    writer_wake(call);
}

struct server_bytes *server_bytes_new(size_t size)
{
    struct server_bytes *bytes = malloc(sizeof *bytes + LWS_PRE + size);
    FLY_CHECK(bytes != NULL);
    bytes->references = 1;
    bytes->size = size;
    bytes->data = (uint8_t *)(bytes + 1) + LWS_PRE;
    return bytes;
}

struct server_bytes *server_bytes_keep(struct server_bytes *bytes)
{
    bytes->references++;
    return bytes;
}

void server_bytes_drop(struct server_bytes *bytes)
{
    if (bytes != NULL && --bytes->references == 0) {
        free(bytes);
    }
}

void server_reply_shared(struct http_call *call, unsigned status, const char *type,
                         const char *headers, struct server_bytes *bytes)
{
    head_make(call, status, type, headers, true, bytes == NULL ? 0 : bytes->size);
    if (call->arrival.request.head) {
        server_bytes_drop(bytes);
        return;
    }
    call->out = bytes;
    call->out_size = bytes == NULL ? 0 : bytes->size;
}

void server_reply_static(struct http_call *call, unsigned status, const char *type,
                         const char *headers, struct fly_bytes bytes)
{
    head_make(call, status, type, headers, true, bytes.size);
    call->out_static = bytes.data;
    call->out_size = call->arrival.request.head ? 0 : bytes.size;
}

void http_reply(struct http_call *call, unsigned status, const char *type, const char *headers,
                struct fly_bytes body)
{
    struct server_bytes *bytes = NULL;
    if (body.size > 0) {
        bytes = server_bytes_new(body.size);
        memcpy(bytes->data, body.data, body.size);
    }
    server_reply_shared(call, status, type, headers, bytes);
}

void http_error(struct http_call *call, unsigned status, const char *code, const char *message,
                const char *hint, bool retryable)
{
    http_error_with(call, status, code, message, hint, retryable,
                    status == 401   ? "WWW-Authenticate: Bearer\r\n"
                    : status == 503 ? "Retry-After: 1\r\n"
                                    : NULL);
}

static char *error_json(const char *code, const char *message, const char *hint, bool retryable)
{
    json_t *root = json_pack("{s:{s:s,s:s,s:s,s:b}}", "error", "code", code, "message", message,
                             "hint", hint == NULL ? "" : hint, "retryable", retryable ? 1 : 0);
    if (root == NULL) { /* words that are not UTF-8 */
        root = json_pack("{s:{s:s,s:s,s:s,s:b}}", "error", "code", code, "message", "", "hint", "",
                         "retryable", retryable ? 1 : 0);
    }
    FLY_CHECK(root != NULL);
    char *text = json_dumps(root, JSON_COMPACT);
    json_decref(root);
    FLY_CHECK(text != NULL);
    return text;
}

/* git shows the body of an error only if it is plain text, and asks for a password only after a
 * Basic challenge. */
static void refuse_git(struct http_call *call, unsigned status, const char *message,
                       const char *hint, const char *headers)
{
    char text[SERVER_HEAD_BYTES_MAX];

    (void)snprintf(text, sizeof text, "%.1500s\n%.1500s%s", message, hint,
                   hint[0] != '\0' ? "\n" : "");
    http_reply(call, status, "text/plain; charset=utf-8",
               status == 401 ? "WWW-Authenticate: Basic realm=\"Flylight\"\r\n" : headers,
               (struct fly_bytes){(const uint8_t *)text, strlen(text)});
}

void http_error_with(struct http_call *call, unsigned status, const char *code, const char *message,
                     const char *hint, bool retryable, const char *headers)
{
    if (call->arrival.request.git) {
        refuse_git(call, status, message, hint != NULL ? hint : "", headers);
        return;
    }
    char *text = error_json(code, message, hint, retryable);
    http_reply(call, status, "application/json", headers,
               (struct fly_bytes){(const uint8_t *)text, strlen(text)});
    free(text);
}

void server_refuse_method(struct http_call *call, const char *allowed)
{
    char headers[64];
    snprintf(headers, sizeof headers, "Allow: %s\r\n", allowed);
    http_error_with(call, 405, "UNIMPLEMENTED", "method not allowed for this path", allowed, false,
                    headers);
}

char *server_refusal(const struct request_fault *fault, size_t *size)
{
    char *text = error_json(fault->code, fault->message, fault->hint, false);
    char *answer = malloc(SERVER_HEAD_BYTES_MAX);
    FLY_CHECK(answer != NULL);
    *size = 0;
    put_first(answer, size, fault->status);
    put(answer, size,
        "Content-Type: application/json\r\nCache-Control: no-store\r\n"
        "Content-Length: %zu\r\nConnection: close\r\n\r\n%s",
        strlen(text), text);
    free(text);
    return answer;
}

/* `headers` may give the length. */
static bool begin_stream(struct http_call *call, const char *type, const char *headers,
                         void (*gone)(void *user), void (*writable)(void *user), void *user)
{
    if (call->server->streams >= HTTP_STREAMS_MAX) {
        http_error(call, 503, "RESOURCE_EXHAUSTED", "too many streams are open", "try again later",
                   true);
        return false;
    }
    head_make(call, 200, type, headers, false, 0);
    if (call->arrival.request.head) {
        return false;
    }
    call->server->streams++;
    call->stream = true;
    call->comments = strcmp(type, "text/event-stream") == 0;
    call->gone = gone;
    call->writable = writable;
    call->user = user;
    return true;
}

bool http_stream_begin(struct http_call *call, const char *type, void (*gone)(void *user),
                       void (*writable)(void *user), void *user)
{
    return begin_stream(call, type, "X-Accel-Buffering: no\r\n", gone, writable, user);
}

bool http_download_begin(struct http_call *call, const struct http_download *what,
                         void (*gone)(void *user), void (*writable)(void *user), void *user)
{
    char headers[256];

    if (call->server->downloads >= HTTP_DOWNLOADS_MAX) {
        http_error(call, 503, "RESOURCE_EXHAUSTED", "too many downloads are in progress",
                   "try again later", true);
        return false;
    }
    snprintf(headers, sizeof headers,
             "Content-Length: %llu\r\nContent-Disposition: attachment; filename=\"%.128s\"\r\n",
             (unsigned long long)what->size, what->name);
    call->download = begin_stream(call, what->type, headers, gone, writable, user);
    call->server->downloads += call->download;
    return call->download;
}

bool http_stream_write(struct http_call *call, struct fly_bytes bytes)
{
    FLY_CHECK(call->stream && !call->stream_ended);
    if (bytes.size > HTTP_STREAM_BYTES_MAX - call->pieces_bytes) {
        return false;
    }
    if (bytes.size == 0) {
        return true;
    }
    struct server_piece *piece = malloc(sizeof *piece + bytes.size);
    FLY_CHECK(piece != NULL);
    piece->size = bytes.size;
    piece->sent = 0;
    memcpy(piece->data, bytes.data, bytes.size);
    fly_list_append(&call->pieces, &piece->link);
    call->pieces_bytes += bytes.size;
    writer_wake(call);
    return true;
}

void http_stream_end(struct http_call *call)
{
    call->stream_ended = true;
    writer_wake(call);
}

/* --- writing --- */

/* Sends some of the bytes from *sent to `size`, and advances *sent. False: the connection broke. */
static bool write_some(struct http_call *call, const uint8_t *data, size_t size, size_t *sent)
{
    const size_t left = size - *sent;
    const ssize_t count = send(call->fd, data + *sent,
                               left < SERVER_CHUNK_BYTES ? left : SERVER_CHUNK_BYTES, MSG_NOSIGNAL);

    *sent += count > 0 ? (size_t)count : 0;
    return count >= 0 || errno == EAGAIN || errno == EINTR;
}

static int write_piece(struct http_call *call)
{
    if (!fly_list_empty(&call->pieces)) {
        struct server_piece *piece = FLY_CONTAINER(call->pieces.next, struct server_piece, link);
        const size_t before = piece->sent;
        if (!write_some(call, piece->data, piece->size, &piece->sent)) {
            return -1;
        }
        call->pieces_bytes -= piece->sent - before;
        if (piece->sent == piece->size) {
            fly_list_drop(&piece->link);
            free(piece);
        }
        writer_wake(call);
        return 0;
    }
    if (call->stream_ended) {
        return 1;
    }
    if (call->writable != NULL) {
        call->writable(call->user);
    }
    return 0;
}

static const uint8_t *body_of(const struct http_call *call)
{
    return call->out_static != NULL ? call->out_static : call->out->data;
}

/* Head and body of a small answer leave together. */
static void join_small(struct http_call *call)
{
    size_t size = call->out_head_size + call->out_size;
    if (call->stream || call->out_size == 0 || size > SERVER_CHUNK_BYTES) {
        return;
    }
    uint8_t *joined = realloc(call->out_head, size);
    FLY_CHECK(joined != NULL);
    memcpy(joined + call->out_head_size, body_of(call), call->out_size);
    call->out_head = joined;
    call->out_head_size = size;
    call->out_size = 0;
}

int server_reply_write(struct http_call *call)
{
    if (!call->answered) {
        return 0;
    }
    if (call->out_head != NULL) {
        join_small(call);
        if (!write_some(call, call->out_head, call->out_head_size, &call->out_head_sent)) {
            return -1;
        }
        if (call->out_head_sent == call->out_head_size) {
            free(call->out_head);
            call->out_head = NULL;
        }
    } else if (call->stream) {
        return write_piece(call);
    } else if (!write_some(call, body_of(call), call->out_size, &call->out_sent)) {
        return -1;
    }
    if (call->out_head == NULL && !call->stream && call->out_sent == call->out_size) {
        return 1;
    }
    writer_wake(call);
    return 0;
}
