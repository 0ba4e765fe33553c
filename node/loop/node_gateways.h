/*
 * node_gateways - an edge's listeners for nng and gRPC clients, which relay calls to its RPC
 * server.
 */
#ifndef FLY_NODE_GATEWAYS_H
#define FLY_NODE_GATEWAYS_H

#include <stdint.h>

#include "proto/base/status.h"
#include "proto/rpc/tls.h"

struct node;

/* How many file descriptors the enabled listeners need to reach their limits. */
uint32_t node_gateways_descriptors(const struct node *n);
/* `server` is the RPC server's inproc URL. If a default port is in use, the node logs a warning and
 * runs without that listener. */
enum fly_status node_gateways_open(struct node *n, const char *server, const struct rpc_tls *tls,
                                   struct fly_error *error);
/* The gRPC listener's URL, or "off". */
const char *node_gateways_grpc_url(const struct node *n);
void node_gateways_drain(struct node *n);
/* Before the RPC server is destroyed. */
void node_gateways_close(struct node *n);

#endif
