#include "node/platform/net/tunnel/bridge.h"

#include <errno.h>
#include <sys/socket.h>

/* False: the connection is broken. */
static bool move(struct bridge_way *way, int from, int to)
{
    if (way->sent == way->size && !way->ended) {
        const ssize_t got = recv(from, way->buffer, sizeof way->buffer, MSG_DONTWAIT);
        if (got < 0) {
            return errno == EAGAIN;
        }
        way->size = (size_t)got;
        way->sent = 0;
        way->ended = got == 0;
        if (way->ended) {
            (void)shutdown(to, SHUT_WR);
        }
    }
    if (way->sent < way->size) {
        const ssize_t put =
            send(to, way->buffer + way->sent, way->size - way->sent, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (put < 0) {
            return errno == EAGAIN;
        }
        way->sent += (size_t)put;
    }
    return true;
}

enum pump_state bridge_move(struct bridge *b)
{
    for (int i = 0; i < 2; i++) {
        if (!move(&b->ways[i], b->ends[i]->fd, b->ends[1 - i]->fd)) {
            return PUMP_BROKE;
        }
    }
    for (int i = 0; i < 2; i++) {
        const struct bridge_way *out = &b->ways[i];
        const struct bridge_way *in = &b->ways[1 - i];
        end_wait(b->ends[i], (out->sent == out->size && !out->ended ? UV_READABLE : 0) |
                                 (in->sent < in->size ? UV_WRITABLE : 0));
    }
    return b->ways[0].ended && b->ways[1].ended ? PUMP_OVER : PUMP_WAITS;
}
