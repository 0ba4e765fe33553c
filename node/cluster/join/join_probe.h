/*
 * join_probe - the admitting node's test of the way back to a joining node, and its messages.
 * Shell.
 */
#ifndef FLY_NODE_CLUSTER_JOIN_JOIN_PROBE_H
#define FLY_NODE_CLUSTER_JOIN_JOIN_PROBE_H

#include "fly/v1/join.pb-c.h"
#include "node/config/config.h"
#include "proto/rpc/port_probe.h"

enum { JOIN_PROBE_PORTS_MAX = 3, JOIN_PROBE_SEALED_MAX = 256 };

struct join_probe {
    char address[CONFIG_HOST_SIZE];
    uint16_t ports[JOIN_PROBE_PORTS_MAX]; /* the first is for UDP, and the others for TCP */
    size_t count;
    char nonce[PORT_PROBE_NONCE_MAX + 1];
};

struct join_probe_result {
    char source[CONFIG_HOST_SIZE];         /* of the joiner's call; "": not known */
    uint32_t states[JOIN_PROBE_PORTS_MAX]; /* fly.v1.PortState */
};

/* --- the admitting node --- */

/* False: the probe is malformed, or aims at loopback. */
bool join_probe_read(const Fly__V1__JoinProbe *message, struct join_probe *out);
/* Blocks for up to PORT_PROBE_MS, and sets result->states. */
void join_probe_run(const struct join_probe *probe, struct join_probe_result *result);
/* Returns the size, or 0 if `key` is not an X25519 public key. */
size_t join_probe_seal(const struct join_probe_result *result, const uint8_t *key,
                       uint8_t out[static JOIN_PROBE_SEALED_MAX]);

/* --- the joiner --- */

struct join_probe_message {
    Fly__V1__JoinProbe pb;
    uint32_t ports[JOIN_PROBE_PORTS_MAX];
};

/* The result points into both arguments. */
Fly__V1__JoinProbe *join_probe_write(const struct join_probe *probe,
                                     struct join_probe_message *out);
/* UNAUTHENTICATED: the reply is not a result for these keys. */
enum fly_status join_probe_open(const Fly__V1__JoinAdmitReply *reply, const uint8_t *key,
                                const uint8_t *secret, struct join_probe_result *out,
                                struct fly_error *error);

#endif
