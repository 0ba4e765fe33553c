#include "dash/http/upload.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dash/http/intake.h"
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
};

/* libwebsockets no longer reads the connection but still polls it, and libuv allows one poll per
 * descriptor. -1: no descriptor is left. */
static int duplicate_socket(const struct http_call *call)
{
    const int fd = fcntl(lws_get_socket_fd(call->wsi), F_DUPFD_CLOEXEC, 0);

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
    call->upload = upload;
    return upload->state;
}

void *http_upload_state(const struct http_call *call)
{
    return call->upload->state;
}

bool http_upload_complete(const struct http_call *call)
{
    return call->upload != NULL && call->upload->offset == http_upload_size(call);
}

static void deliver(struct http_upload *upload, struct fly_bytes part)
{
    const uint64_t offset = upload->offset;

    upload->offset += part.size;
    upload->handler(upload->call, offset, part);
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct http_upload *upload = poll->data;
    struct http_call *call = upload->call;
    const uint64_t left = http_upload_size(call) - upload->offset;
    uint8_t *part = malloc(HTTP_PART_MAX);

    (void)events;
    FLY_CHECK(part != NULL);
    const ssize_t size = recv(upload->fd, part, left < HTTP_PART_MAX ? left : HTTP_PART_MAX, 0);
    if (size < 0 && status == 0 && (errno == EAGAIN || errno == EINTR)) {
        free(part);
        return;
    }
    (void)uv_poll_stop(poll);
    call->deadline_ms = 0;
    if (call->server->closing) {
        http_error(call, 503, "UNAVAILABLE", "the dashboard is shutting down", "", true);
    } else if (size <= 0) {
        http_error(call, 400, "INVALID_ARGUMENT", "the body is shorter than its Content-Length", "",
                   false);
    } else {
        deliver(upload, (struct fly_bytes){part, (size_t)size});
    }
    free(part);
}

void http_upload_read(struct http_call *call, http_part_handler *handler)
{
    static const char proceed[] = "HTTP/1.1 100 Continue\r\n\r\n";
    struct http_upload *upload = call->upload;
    struct server_arrival *arrival = &call->arrival;
    /* The first bytes of the body may have arrived with the headers. */
    const size_t early = arrival->size - (size_t)((const char *)arrival->body - arrival->bytes);
    const size_t size = arrival->request.body_size;

    FLY_CHECK(!http_upload_complete(call));
    upload->handler = handler;
    if (upload->offset == 0 && early > 0) {
        deliver(upload, (struct fly_bytes){arrival->body, early < size ? early : size});
        return;
    }
    if (upload->offset == 0 && request_lists(&arrival->request, REQUEST_EXPECT, "100-continue")) {
        (void)send(upload->fd, proceed, sizeof proceed - 1, MSG_NOSIGNAL);
    }
    call->deadline_ms = server_now_ms(call->server) + STALL_MS;
    FLY_CHECK(uv_poll_start(&upload->poll, UV_READABLE, on_readable) == 0);
}

void upload_discard_rest(struct http_call *call)
{
    if (call->arrival.request.upload && !http_upload_complete(call) && !call->server->closing) {
        const int fd = duplicate_socket(call);
        if (fd >= 0) {
            intake_discard(call->server, fd);
        }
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
