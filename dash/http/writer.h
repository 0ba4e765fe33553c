/*
 * writer - holds the connection of a call while its response is written.
 *
 * It only waits until the socket is writable. It reads nothing, so a request that follows stays in
 * the kernel until intake.h has the connection again. On the dashboard's thread. Shell.
 */
#ifndef FLY_DASH_WRITER_H
#define FLY_DASH_WRITER_H

struct http_call;

/* Takes over call->fd. */
void writer_open(struct http_call *call, void (*writable)(struct http_call *call));
/* Calls `writable` once, in a later turn of the loop. A WebSocket's handshake has no writer, and
 * this function ignores it. */
void writer_wake(struct http_call *call);
/* Returns the socket, which the caller must close or pass on. */
int writer_release(struct http_call *call);

#endif
