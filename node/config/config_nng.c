/*
 * config_nng - where this node answers nng's REQ sockets. Left out: on rpc's address, four ports
 * above rpc's, and the node goes without it if that one is taken.
 */
#include <string.h>

#include "node/config/config.h"

enum { NNG_STEP = 4 }; /* from rpc's port */

enum fly_status config_take_nng(const struct node_config *c, const struct config_address *rpc,
                                struct config_nng *out, struct fly_error *error)
{
    bool room = rpc->port != 0 && rpc->port <= UINT16_MAX - NNG_STEP;

    *out = (struct config_nng){.on = strcmp(c->nng, "off") != 0, .told = c->nng[0] != '\0'};
    if (!out->on) {
        return FLY_OK;
    }
    if (!out->told) {
        out->address = *rpc;
        out->address.port = room ? (uint16_t)(rpc->port + NNG_STEP) : 0;
        return FLY_OK;
    }
    if (strstr(c->nng, "://") != NULL ||
        !config_address_parse(c->nng, CONFIG_NNG_PORT, &out->address)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "invalid nng '%.64s': must be off, ADDR or ADDR:PORT with an IP "
                             "address of this host, such as 10.0.0.5:7405",
                             c->nng);
    }
    return FLY_OK;
}
