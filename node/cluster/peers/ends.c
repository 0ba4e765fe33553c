#include "node/cluster/peers/ends.h"

#include <unistd.h>

#include "proto/base/check.h"

static void let_go(struct ends *ends)
{
    if (ends->handles == 0 && ends->left) {
        ends->gone(ends);
    }
}

static void on_closed(uv_handle_t *handle)
{
    struct ends *ends = ((struct end *)handle->data)->of;

    ends->handles--;
    let_go(ends);
}

static void on_ready(uv_poll_t *poll, int status, int events)
{
    struct end *end = poll->data;

    (void)events;
    if (status != 0) {
        end->waits_for = 0; /* libuv has stopped it; the next read or write says why */
    }
    end->ready(end);
}

void end_open(struct end *end, int fd)
{
    end->fd = fd;
    end->waits_for = 0;
    if (fd >= 0) {
        end->of->handles++;
        FLY_CHECK(uv_poll_init(end->of->loop, &end->poll, fd) == 0);
        end->poll.data = end;
    }
}

void end_wait(struct end *end, int events)
{
    if (end->fd >= 0 && end->waits_for != events) {
        end->waits_for = events;
        FLY_CHECK((events != 0 ? uv_poll_start(&end->poll, events, on_ready)
                               : uv_poll_stop(&end->poll)) == 0);
    }
}

void end_close(struct end *end)
{
    if (end->fd >= 0) {
        uv_close((uv_handle_t *)&end->poll, on_closed);
        (void)close(end->fd);
        end->fd = -1;
    }
}

void ends_leave(struct ends *ends)
{
    ends->left = true;
    let_go(ends);
}
