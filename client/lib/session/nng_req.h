/*
 * nng_req - connects a REQ socket of libnng to an edge, and closes it.
 */
#ifndef FLY_CLIENT_LIB_SESSION_NNG_REQ_H
#define FLY_CLIENT_LIB_SESSION_NNG_REQ_H

#include <nng/nng.h>

#include "client/lib/session/nng_way.h"

enum { NNG_REQ_REPLY_MAX = 16 << 20 };

/* UNAVAILABLE: nobody listens there. */
enum fly_status nng_req_connect(nng_socket *out, const struct nng_way_config *config,
                                struct fly_error *error);
/* Returns at once. Pending operations end with an error. */
void nng_req_close(nng_socket socket);

#endif
