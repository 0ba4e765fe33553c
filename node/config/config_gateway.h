/*
 * config_gateway - where an edge listens for nng and gRPC clients. By default, a listener uses the
 * RPC address. The nng port moves with the RPC port. gRPC is on by default only if the RPC port is
 * the default one and no other setting names the gRPC port.
 */
#ifndef FLY_NODE_CONFIG_GATEWAY_H
#define FLY_NODE_CONFIG_GATEWAY_H

#include "node/config/config.h"

/* The setting `grpc`; `rpc` is this node's RPC address. */
enum fly_status config_take_grpc(const struct node_config *c, const struct config_address *rpc,
                                 struct config_nng *out, struct fly_error *error);
/* The same as a check. `flynode dev` has no TLS, so it accepts only loopback addresses. */
enum fly_status config_check_grpc(const struct node_config *c, const struct config_address *rpc,
                                  bool has_tls, struct fly_error *error);

#endif
