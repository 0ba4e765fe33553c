/*
 * door - answers nng's REQ sockets for an RPC server of this process: unary calls, one message each
 * way (proto/fly/v1/nng.proto), so that any program with an SP library may call.
 *
 *   REQ ══ SP over TCP or TLS ══▶ door ── a channel for each token ──▶ the server
 *
 * Who shows a token here is a client like any other, with the same rights, limits and answers. The
 * door speaks SP itself, on the sockets of proto/rpc: nng 1.5.2's own listener ends for good when
 * a connection breaks at the wrong moment, and takes messages without a limit. Shell; threads of
 * proto/rpc.
 */
#ifndef FLY_PROTO_GATEWAY_DOOR_H
#define FLY_PROTO_GATEWAY_DOOR_H

#include <stdint.h>

#include "proto/base/status.h"
#include "proto/rpc/tls.h"

struct door;

enum {
    DOOR_CONNECTIONS_MAX = 2304,
    DOOR_TOKENS_MAX = 64, /* that have calls under way */
    DOOR_DESCRIPTORS_MAX = DOOR_CONNECTIONS_MAX + 2 * DOOR_TOKENS_MAX,
    DOOR_LARGEST = 16 << 20, /* a larger message cuts the connection */
};

/* Copied, with what it points to. */
struct door_config {
    const char *url;           /* [tls+]tcp://ADDRESS:PORT */
    const struct rpc_tls *tls; /* for tls+tcp:// */
    const char *server;        /* where the server listens: inproc://NAME */
    uint32_t connections_max;  /* 0: DOOR_CONNECTIONS_MAX, and never more */
    uint32_t out_total_max;    /* of unsent replies; 0: 160 MiB. One address gets two fifths. */
};

/* UNAVAILABLE: the address is in use. */
enum fly_status door_create(struct door **out, const struct door_config *config,
                            struct fly_error *error);
/* With the port that was bound. */
const char *door_url(const struct door *door);
/* Ends all calls and connections. Before the server goes. Blocks; never on a thread of proto/rpc.
 * NULL is fine. */
void door_destroy(struct door *door);

#endif
