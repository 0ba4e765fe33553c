/*
 * nng_way - an edge that is called over nng's REQ sockets, as a server of this very process: what
 * calls through a channel need not know. Unary methods and Edge.Watch only. Shell.
 */
#ifndef FLY_CLIENT_NNG_WAY_H
#define FLY_CLIENT_NNG_WAY_H

#include <stdint.h>

#include "proto/base/status.h"

struct nng_way;

struct nng_way_config {
    const char *url;    /* nng+tcp:// or nng+tls+tcp://, with a numeric address */
    const char *ca_pem; /* for the latter, as is the name in the edge's certificate */
    const char *server_name;
    int64_t timeout_ms; /* to connect */
};

/* Connects. UNAVAILABLE: nobody listens there. */
enum fly_status nng_way_open(struct nng_way **out, const struct nng_way_config *config,
                             struct fly_error *error);
/* Where a channel finds it. */
const char *nng_way_url(const struct nng_way *way);
/* After the channel. Calls under way end. NULL is fine. */
void nng_way_close(struct nng_way *way);

#endif
