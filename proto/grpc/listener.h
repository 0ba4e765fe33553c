/*
 * listener - serves gRPC over HTTP/2 for an RPC server of this process.
 *
 *   gRPC client ══ HTTP/2, with or without TLS ══▶ listener ── proto/gateway/door_pool ──▶ server
 *
 * The server authenticates and authorizes each relayed call, as on its own port. The listener
 * answers only gRPC's reflection protocol itself. nghttp2 does the framing.
 *
 * Source: gRPC over HTTP2 (doc/PROTOCOL-HTTP2.md of gRPC); RFC 9113. Shell; threads of proto/rpc.
 */
#ifndef FLY_GRPC_LISTENER_H
#define FLY_GRPC_LISTENER_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/status.h"
#include "proto/rpc/method.h"
#include "proto/rpc/tls.h"

struct grpc_listener;

enum {
    GRPC_CONNECTIONS_MAX = 2304, /* more than the calls that a node allows one user */
    GRPC_CHANNELS_MAX = 256,     /* to the server: at least one per token with calls in progress */
    GRPC_DESCRIPTORS_MAX = GRPC_CONNECTIONS_MAX + 2 * GRPC_CHANNELS_MAX,
    GRPC_STREAMS_MAX = 256,          /* per connection */
    GRPC_ANONYMOUS_STREAMS_MAX = 32, /* of those, without a token */
    GRPC_HEADERS_MAX = 16 << 10,
    GRPC_REQUEST_MAX = 1 << 20,
    GRPC_ANONYMOUS_REQUEST_MAX = 32 << 10,
    GRPC_RESETS_BURST = 1000, /* per connection */
    GRPC_RESETS_PER_S = 200,
};

struct grpc_listener_config {
    const char *url;                    /* [tls+]tcp://ADDRESS:PORT or ipc:///PATH; not kept */
    const struct rpc_tls *tls;          /* for tls+tcp://; not kept */
    const char *server;                 /* inproc://NAME; copied */
    const struct rpc_service *services; /* what reflection describes; borrowed */
    size_t service_count;
    uint32_t descriptors_max; /* 0: GRPC_DESCRIPTORS_MAX. Fewer reduce both limits in proportion */
    int64_t patience_ms;      /* for the preface, and for more of an incomplete request; 0: 30 s */
};

/* UNAVAILABLE: the address is in use. */
enum fly_status grpc_listener_create(struct grpc_listener **out,
                                     const struct grpc_listener_config *config,
                                     struct fly_error *error);
/* With the port that was bound. */
const char *grpc_listener_url(const struct grpc_listener *listener);
/* Stops accepting connections and sends GOAWAY. Calls in progress continue. NULL is fine. */
void grpc_listener_drain(struct grpc_listener *listener);
/* Ends the open calls of fly.v1.Edge/Watch with UNAVAILABLE, so that their clients can move to
 * another edge. Later calls are served. NULL is fine. */
void grpc_listener_end_watches(struct grpc_listener *listener);
/* Whether no connection is open. NULL is allowed. */
bool grpc_listener_idle(struct grpc_listener *listener);
/* Ends all calls and connections. Call it before destroying the server. Blocks; never on a thread
 * of proto/rpc. NULL is fine. */
void grpc_listener_destroy(struct grpc_listener *listener);

#endif
