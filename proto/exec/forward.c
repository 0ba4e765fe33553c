#include "proto/exec/forward.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

enum { GRANT_MIN = FORWARD_WINDOW / 4 };

bool forward_take(struct forward *f, struct forward_piece piece)
{
    if (piece.size > (f->stream_ended ? 0 : FORWARD_WINDOW - f->held)) {
        return false;
    }
    if (f->held == 0 || f->first + f->held + piece.size > FORWARD_WINDOW) {
        memmove(f->out, f->out + f->first, f->held);
        f->first = 0;
    }
    if (piece.size > 0) {
        memcpy(f->out + f->first + f->held, piece.data, piece.size);
    }
    f->held += piece.size;
    f->granted += piece.grants;
    f->stream_ended = f->stream_ended || piece.ends;
    return true;
}

static bool is_passing(int error)
{
    return error == EAGAIN || error == EINTR;
}

static void write_socket(struct forward *f)
{
    if (forward_wants_write(f)) {
        const ssize_t put = send(f->fd, f->out + f->first, f->held, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (put >= 0) {
            f->first += (size_t)put;
            f->held -= (size_t)put;
            f->to_grant += (uint32_t)put;
        } else if (!is_passing(errno)) {
            f->write_error = errno;
            f->readable = true;
        }
    }
    if (f->held == 0 && f->stream_ended && !f->shut) {
        f->shut = true;
        (void)shutdown(f->fd, SHUT_WR);
    }
}

int forward_move(struct forward *f)
{
    write_socket(f);
    if (f->readable && forward_wants_read(f)) {
        const size_t max = f->granted < sizeof f->chunk ? (size_t)f->granted : sizeof f->chunk;
        const ssize_t got = recv(f->fd, f->chunk, max, MSG_DONTWAIT);
        if (got < 0) {
            f->readable = false;
            return is_passing(errno) ? 0 : errno;
        }
        f->chunk_size = (size_t)got;
        f->granted -= (size_t)got;
        f->socket_ended = got == 0;
    }
    /* A server may explain itself before it closes, so its last bytes precede the error. */
    return f->socket_ended ? f->write_error : 0;
}

bool forward_next(const struct forward *f, struct forward_piece *out)
{
    *out = (struct forward_piece){f->chunk, f->chunk_size, f->socket_ended, f->to_grant};
    return f->chunk_size > 0 || f->socket_ended != f->end_sent || f->to_grant >= GRANT_MIN;
}

void forward_sent(struct forward *f)
{
    f->chunk_size = 0;
    f->to_grant = 0;
    f->end_sent = f->socket_ended;
}

bool forward_wants_read(const struct forward *f)
{
    return f->chunk_size == 0 && f->granted > 0 && !f->socket_ended;
}

bool forward_wants_write(const struct forward *f)
{
    return f->held > 0 && f->write_error == 0;
}

bool forward_is_complete(const struct forward *f)
{
    return f->shut && f->end_sent;
}

void forward_abort(const struct forward *f)
{
    const struct linger at_once = {.l_onoff = 1};

    (void)setsockopt(f->fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
}
