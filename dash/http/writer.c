#include "dash/http/writer.h"

#include <stdlib.h>

#include "dash/http/server_internal.h"
#include "proto/base/check.h"

struct writer {
    uv_poll_t poll;
    struct http_call *call;
    void (*writable)(struct http_call *call);
};

void writer_open(struct http_call *call, void (*writable)(struct http_call *call))
{
    struct writer *writer = calloc(1, sizeof *writer);

    FLY_CHECK(writer != NULL && uv_poll_init(&call->server->loop, &writer->poll, call->fd) == 0);
    writer->poll.data = writer;
    writer->call = call;
    writer->writable = writable;
    call->writer = writer;
    call->server->connections++;
}

/* If the socket has an error, the next write reports it. */
static void on_writable(uv_poll_t *poll, int status, int events)
{
    struct writer *writer = poll->data;

    (void)status;
    (void)events;
    (void)uv_poll_stop(poll);
    writer->writable(writer->call);
}

void writer_wake(struct http_call *call)
{
    if (call->writer != NULL && !uv_is_active((uv_handle_t *)&call->writer->poll)) {
        FLY_CHECK(uv_poll_start(&call->writer->poll, UV_WRITABLE, on_writable) == 0);
    }
}

static void on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

int writer_release(struct http_call *call)
{
    uv_close((uv_handle_t *)&call->writer->poll, on_closed);
    call->writer = NULL;
    call->server->connections--;
    return call->fd;
}
