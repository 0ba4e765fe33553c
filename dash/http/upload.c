#include "dash/http/upload.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dash/http/server_internal.h"
#include "proto/base/check.h"
#include "proto/base/descriptors.h"

enum { STALL_MS = 30000 };

struct http_upload {
    uv_poll_t poll;
    int fd;
    struct http_call *call;
    http_part_handler *handler;
    uint64_t offset;
    void *state;
    bool begun;
    struct request chunks; /* where a chunked body stands */
};

/* The call's writer polls the connection too, and libuv allows one poll per descriptor. -1: no
 * descriptor is left. */
static int duplicate_socket(const struct http_call *call)
{
    const int fd = fcntl(call->fd, F_DUPFD_CLOEXEC, 0);

    if (fd >= 0 && !descriptors_spare(fd)) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

uint64_t http_upload_size(const struct http_call *call)
{
    return call->arrival.request.body_size;
}

void *http_upload_begin(struct http_call *call, size_t state_size)
{
    FLY_CHECK(call->arrival.request.upload && call->upload == NULL);
    const int fd = duplicate_socket(call);
    if (fd < 0) {
        http_error(call, 503, "OVERLOADED", "the dashboard has too many open connections",
                   "try again in a moment", true);
        return NULL;
    }
    struct http_upload *upload = calloc(1, sizeof *upload);
    FLY_CHECK(upload != NULL);
    upload->state = calloc(1, state_size);
    FLY_CHECK(upload->state != NULL && uv_poll_init(&call->server->loop, &upload->poll, fd) == 0);
    upload->poll.data = upload;
    upload->fd = fd;
    upload->call = call;
    upload->chunks = call->arrival.request;
    call->upload = upload;
    return upload->state;
}

void *http_upload_state(const struct http_call *call)
{
    return call->upload->state;
}

static bool is_chunked(const struct http_upload *upload)
{
    return upload->chunks.chunk != CHUNK_NONE;
}

bool http_upload_complete(const struct http_call *call)
{
    const struct http_upload *upload = call->upload;

    return upload != NULL && (is_chunked(upload) ? upload->chunks.chunk == CHUNK_DONE
                                                 : upload->offset == http_upload_size(call));
}

/* How many more bytes of the connection the next part may take. */
static size_t part_room(const struct http_upload *upload)
{
    const uint64_t left =
        is_chunked(upload) ? HTTP_PART_MAX : http_upload_size(upload->call) - upload->offset;

    return left < HTTP_PART_MAX ? (size_t)left : HTTP_PART_MAX;
}

static void stop_waiting(struct http_upload *upload)
{
    (void)uv_poll_stop(&upload->poll);
    upload->call->deadline_ms = 0;
}

/* Removes the framing from *size bytes of a chunked body. False: the call has its response. */
static bool decode_chunks(struct http_upload *upload, char *part, size_t *size)
{
    struct request *chunks = &upload->chunks;
    struct request_fault fault;

    chunks->body_size = 0;
    if (request_take_body(chunks, part, size, &fault) == REQUEST_BODY_REFUSED) {
        stop_waiting(upload);
        http_error(upload->call, fault.status, fault.code, fault.message, fault.hint, false);
        return false;
    }
    *size = chunks->body_size;
    return true;
}

/* If the new bytes are only framing, the upload keeps waiting. */
static void deliver(struct http_upload *upload, uint8_t *part, size_t size)
{
    const uint64_t offset = upload->offset;

    if (is_chunked(upload) && !decode_chunks(upload, (char *)part, &size)) {
        return;
    }
    upload->offset += size;
    if (size > 0 || http_upload_complete(upload->call)) {
        stop_waiting(upload);
        upload->handler(upload->call, offset, (struct fly_bytes){part, size});
    }
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct http_upload *upload = poll->data;
    struct http_call *call = upload->call;
    uint8_t *part = malloc(HTTP_PART_MAX);

    (void)events;
    FLY_CHECK(part != NULL);
    const ssize_t size = recv(upload->fd, part, part_room(upload), 0);
    if (size < 0 && status == 0 && (errno == EAGAIN || errno == EINTR)) {
        free(part);
        return;
    }
    if (call->server->closing) {
        stop_waiting(upload);
        http_error(call, 503, "UNAVAILABLE", "the dashboard is shutting down", "", true);
    } else if (size <= 0) {
        stop_waiting(upload);
        http_error(call, 400, "INVALID_ARGUMENT",
                   is_chunked(upload) ? "the body ends before its last chunk"
                                      : "the body is shorter than its Content-Length",
                   "", false);
    } else {
        deliver(upload, part, (size_t)size);
    }
    free(part);
}

void http_upload_read(struct http_call *call, http_part_handler *handler)
{
    static const char proceed[] = "HTTP/1.1 100 Continue\r\n\r\n";
    struct http_upload *upload = call->upload;
    struct server_arrival *arrival = &call->arrival;
    /* The first bytes of the body may have arrived with the headers. */
    const size_t head_size = (size_t)((const char *)arrival->body - arrival->bytes);
    const size_t early = arrival->size - head_size;
    const bool first = !upload->begun;

    FLY_CHECK(!http_upload_complete(call));
    upload->handler = handler;
    upload->begun = true;
    call->deadline_ms = server_now_ms(call->server) + STALL_MS;
    FLY_CHECK(uv_poll_start(&upload->poll, UV_READABLE, on_readable) == 0);
    if (first && early > 0) {
        deliver(upload, (uint8_t *)arrival->bytes + head_size,
                early < part_room(upload) ? early : part_room(upload));
    } else if (first && request_lists(&arrival->request, REQUEST_EXPECT, "100-continue")) {
        (void)send(upload->fd, proceed, sizeof proceed - 1, MSG_NOSIGNAL);
    }
}

static void on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

void upload_free(struct http_call *call)
{
    struct http_upload *upload = call->upload;

    if (upload != NULL) {
        free(upload->state);
        uv_close((uv_handle_t *)&upload->poll, on_closed);
        (void)close(upload->fd);
        call->upload = NULL;
    }
}
