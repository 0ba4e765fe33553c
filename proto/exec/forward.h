/*
 * forward - one end of a forwarded TCP connection: moves bytes between a socket and the messages of
 * an exec stream. flyrpc and the VM's node each have one. Shell; never blocks.
 *
 * All streams of an RPC connection share its window. Each end therefore accepts every message at
 * once, and sends only the bytes that the other end has granted.
 */
#ifndef FLY_PROTO_EXEC_FORWARD_H
#define FLY_PROTO_EXEC_FORWARD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { FORWARD_WINDOW = 262144, FORWARD_CHUNK = 30000 };

/* The content of one message. */
struct forward_piece {
    const uint8_t *data;
    size_t size;
    bool ends;       /* no data follows */
    uint32_t grants; /* so many more bytes may come the other way */
};

/* Start with zeros. Set `fd` before the first forward_move. */
struct forward {
    int fd;            /* non-blocking, and borrowed */
    bool readable;     /* the owner sets it when the socket has an event */
    uint32_t to_grant; /* the owner sets it to FORWARD_WINDOW, or sends that first grant itself */

    uint64_t granted;
    bool socket_ended;
    bool end_sent;
    bool stream_ended;
    bool shut;
    int write_error;
    size_t chunk_size;
    size_t first; /* of the `held` bytes in `out` */
    size_t held;
    uint8_t chunk[FORWARD_CHUNK];
    uint8_t out[FORWARD_WINDOW];
};

/* False: the other end has sent more than it was granted. */
bool forward_take(struct forward *f, struct forward_piece piece);
/* Writes to the socket and reads from it. Returns 0, or the errno that broke the connection. */
int forward_move(struct forward *f);
/* The next message, which borrows from `f`. False: there is nothing to send. */
bool forward_next(const struct forward *f, struct forward_piece *out);
/* The stream has accepted that message. */
void forward_sent(struct forward *f);

bool forward_wants_read(const struct forward *f);
bool forward_wants_write(const struct forward *f);
/* Whether both directions have ended in order. */
bool forward_is_complete(const struct forward *f);
/* Makes the socket's close a reset, so that its peer does not take a break for the end. */
void forward_abort(const struct forward *f);

#endif
