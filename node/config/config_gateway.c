#include "node/config/config_gateway.h"

#include <string.h>

#include "proto/base/check.h"

enum { IPC_PATH_MAX = 107 };

static enum fly_status take(const char *name, const char *value, uint16_t default_port,
                            const struct config_address *rpc, struct config_nng *out,
                            struct fly_error *error)
{
    int step = default_port - CONFIG_RPC_PORT;
    bool room = rpc->port != 0 && rpc->port <= UINT16_MAX - step;

    *out = (struct config_nng){.on = strcmp(value, "off") != 0, .told = value[0] != '\0'};
    if (!out->on) {
        return FLY_OK;
    }
    if (!out->told) {
        out->address = *rpc;
        out->address.port = room ? (uint16_t)(rpc->port + step) : 0;
        return FLY_OK;
    }
    if (strstr(value, "://") != NULL || !config_address_parse(value, default_port, &out->address)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "invalid %s '%.64s': must be off, ADDR or ADDR:PORT with an IP "
                             "address of this host, such as 10.0.0.5:%u",
                             name, value, default_port);
    }
    return FLY_OK;
}

static enum fly_status check_transports(const struct node_config *c, struct fly_error *error)
{
    if (strcmp(c->placement_transport, "nng") != 0 &&
        strcmp(c->placement_transport, "socket") != 0) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "invalid placement-transport '%.32s': must be nng or socket",
                             c->placement_transport);
    }
    if (strcmp(c->events_pub, "off") != 0 &&
        (strncmp(c->events_pub, "ipc:///", strlen("ipc:///")) != 0 ||
         strlen(c->events_pub) > strlen("ipc://") + IPC_PATH_MAX)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "invalid events-pub '%.64s': must be off, or ipc:// and an absolute "
                             "path of at most %d bytes, such as ipc:///run/flynode/events",
                             c->events_pub, IPC_PATH_MAX);
    }
    return FLY_OK;
}

enum fly_status config_take_nng(const struct node_config *c, const struct config_address *rpc,
                                struct config_nng *out, struct fly_error *error)
{
    if (check_transports(c, error) != FLY_OK) {
        return error->status;
    }
    return take("nng", c->nng, CONFIG_NNG_PORT, rpc, out, error);
}

/* An operator who has moved the RPC port may use any port near it for something else. */
static bool default_grpc_port_is_free(const struct node_config *c, const struct config_address *rpc)
{
    const char *const listeners[] = {c->http,        c->nng, c->names, c->names_tls,
                                     c->names_hosts, c->pub, c->status};
    struct config_address address;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(listeners); i++) {
        if (config_address_parse(listeners[i], 0, &address) && address.port == CONFIG_GRPC_PORT) {
            return false;
        }
    }
    return rpc->port == CONFIG_RPC_PORT;
}

enum fly_status config_take_grpc(const struct node_config *c, const struct config_address *rpc,
                                 struct config_nng *out, struct fly_error *error)
{
    bool off = c->grpc[0] == '\0' && !default_grpc_port_is_free(c, rpc);

    return take("grpc", off ? "off" : c->grpc, CONFIG_GRPC_PORT, rpc, out, error);
}

enum fly_status config_check_grpc(const struct node_config *c, const struct config_address *rpc,
                                  bool has_tls, struct fly_error *error)
{
    struct config_nng grpc;
    enum fly_status status = config_take_grpc(c, rpc, &grpc, error);

    if (status == FLY_OK && !has_tls && grpc.on && !grpc.address.loopback) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "grpc '%.64s' is not on loopback: flynode dev runs without TLS",
                             c->grpc);
    }
    return status;
}
