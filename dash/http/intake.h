/*
 * intake - requests on their way in. Each is read whole, with its body unless that is an archive,
 * and refused if it can be none. server->serve then gets the connection, and returns it after the
 * response. For a WebSocket, libwebsockets gets it with a few fixed words in the place of what was
 * sent (dash/http/request.h says why), and the call it makes of them takes the request over.
 *
 * On the dash's thread. Shell.
 */
#ifndef FLY_DASH_INTAKE_H
#define FLY_DASH_INTAKE_H

#include <stdbool.h>
#include <stdint.h>

struct server;

/* Takes over a connection that has just begun; `remote` is its address, and `local` says whether
 * that address is this machine's. */
void intake_open(struct server *server, int fd, const char *remote, bool local);
/* The same for a connection whose response has been sent, and which waits for its next request. */
void intake_resume(struct server *server, int fd, const char *remote, bool local);
/* Makes room for a new connection: closes the one that has been idle longest, if there is one. */
void intake_evict(struct server *server);
void intake_close_idle(struct server *server);
/* Takes over a connection whose response has been sent, and discards its input for a few seconds.
 * Closing it with unread input would reset it, and the client could lose the response. */
void intake_discard(struct server *server, int fd);
/* Every second: who does not say what they want. */
void intake_tick(struct server *server, int64_t now_ms);
/* Hangs up on all; their memory goes when the loop has turned once more. */
void intake_close(struct server *server);

#endif
