/*
 * dial - one attempt of a session to connect to an edge. Several may be open at once. Shell.
 *
 * The attempt uses the session's preferred transport, and a plain socket if libnng cannot dial.
 */
#ifndef FLY_CLIENT_LIB_SESSION_DIAL_H
#define FLY_CLIENT_LIB_SESSION_DIAL_H

#include "client/lib/session/session.h"

struct dial;

struct dial_config {
    const struct session *session; /* borrowed */
    const char *url;
    int64_t timeout_ms;
    int64_t blocking_ms; /* of that time, for nng's REQ socket, which connects before the return */
    int wake_fd;         /* an eventfd, to which another thread writes when the attempt has news */
};

struct dial *dial_begin(const struct dial_config *config);
/* Call this after each wake-up. */
bool dial_has_ended(struct dial *d);
int64_t dial_age_ms(const struct dial *d);
const char *dial_url(const struct dial *d);
/* Only after the end. FLY_OK: the session has the connection. Otherwise `failure` is filled. */
enum fly_status dial_take(struct dial *d, struct session *session, struct failure *failure);
/* Also ends an open attempt. NULL is fine. */
void dial_destroy(struct dial *d);

#endif
