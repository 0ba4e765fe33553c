/*
 * config_run - the settings of `flynode run` looked at together and taken apart.
 *
 * Left out: rpc is the advertised address (or 127.0.0.1), port 7401; gossip and pub are on rpc's
 * address, on the ports beside rpc's: one flag moves all three.
 */
#include <string.h>

#include "node/config/config.h"

#include "node/config/config_domains.h"
#include "node/config/config_gateway.h"
#include "node/config/stored_inventory.h"
#include "node/etcd/etcd.h"
#include "proto/auth/credential.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/time.h"
#include "proto/model/machine_labels.h"

enum {
    GOSSIP_PORT = 7400,
    FLUSH_MAX_MS = 10000,
    CORES_MAX = 4096,
    RATE_MAX = 1000000,
};

/* --- addresses --- */

static enum fly_status bad_address(const char *key, const char *text, struct fly_error *error)
{
    return fly_error_set(
        error, FLY_INVALID_ARGUMENT,
        "invalid %s '%.64s': must be ADDR or ADDR:PORT with an IP address or host name that "
        "other nodes can reach, such as 10.0.0.5:7401 or [fd00::5]:7401",
        key, text);
}

/* The address beside rpc's port when none was told. */
static enum fly_status take_beside(const char *key, const char *text,
                                   const struct config_address *rpc, int step,
                                   struct config_address *out, struct fly_error *error)
{
    int port = rpc->port == 0 ? 0 : rpc->port + step;

    if (port > UINT16_MAX || (port == 0 && rpc->port != 0)) {
        if (text[0] == '\0') {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "rpc port %u has no valid adjacent port: set --%s too", rpc->port,
                                 key);
        }
        port = CONFIG_RPC_PORT + step;
    }
    if (text[0] == '\0') {
        *out = *rpc;
        out->port = (uint16_t)port;
        return FLY_OK;
    }
    return config_address_parse(text, (uint16_t)port, out) ? FLY_OK : bad_address(key, text, error);
}

static enum fly_status take_advertise(const struct node_config *c, struct config_address *out,
                                      struct fly_error *error)
{
    if (c->advertise[0] == '\0') {
        return FLY_OK;
    }
    if (!config_host_parse(c->advertise, out) || out->any) {
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT,
            "invalid advertise '%.64s': must be an IP address or host name that other "
            "nodes can reach, without a port, such as 10.0.0.5 or fd00::5",
            c->advertise);
    }
    return FLY_OK;
}

/* What others dial must be where this node listens. */
static enum fly_status check_reach(const struct config_address *told, struct config_run *out,
                                   struct fly_error *error)
{
    const struct config_address *const all[] = {&out->rpc, &out->gossip, &out->pub};
    static const char *const keys[] = {"rpc", "gossip", "pub"};
    char has[CONFIG_ADDRESS_TEXT_SIZE];

    for (size_t i = 0; i < FLY_ARRAY_COUNT(all); i++) {
        config_address_format(all[i]->host, all[i]->port, has);
        if (told->host[0] == '\0' && all[i]->any) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "%s %s is a wildcard address: set the address for other nodes "
                                 "with --advertise ADDR",
                                 keys[i], has);
        }
        if (told->host[0] != '\0' && all[i]->loopback && !told->loopback) {
            return fly_error_set(
                error, FLY_INVALID_ARGUMENT,
                "%s %s is on loopback: other nodes cannot reach it at the advertised address %s",
                keys[i], has, told->host);
        }
        if (told->host[0] != '\0' && strchr(told->host, ':') != NULL &&
            strchr(all[i]->host, ':') == NULL) {
            return fly_error_set(
                error, FLY_INVALID_ARGUMENT,
                "%s %s is IPv4 and advertise %s is IPv6: both must use the same address family",
                keys[i], has, told->host);
        }
        if (told->host[0] == '\0' && strcmp(all[i]->host, out->rpc.host) != 0) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "%s %s is not on rpc's address %s: a node advertises only one "
                                 "address; use the same address, or set --advertise ADDR",
                                 keys[i], has, out->rpc.host);
        }
    }
    (void)fly_copy_string(out->advertise, sizeof out->advertise,
                          told->host[0] != '\0' ? told->host : out->rpc.host);
    memcpy(out->local, out->advertise, sizeof out->local);
    out->loopback = out->rpc.loopback && out->gossip.loopback && out->pub.loopback;
    return FLY_OK;
}

static enum fly_status take_addresses(const struct node_config *c, struct config_run *out,
                                      struct fly_error *error)
{
    struct config_address told = {.host = ""};
    enum fly_status status = take_advertise(c, &told, error);

    if (status != FLY_OK) {
        return status;
    }
    const char *rpc = c->rpc[0] != '\0' ? c->rpc : told.host[0] != '\0' ? told.host : "127.0.0.1";
    if (!config_address_parse(rpc, CONFIG_RPC_PORT, &out->rpc)) {
        return bad_address("rpc", rpc, error);
    }
    status = take_beside("gossip", c->gossip, &out->rpc, GOSSIP_PORT - CONFIG_RPC_PORT,
                         &out->gossip, error);
    if (status == FLY_OK) {
        status = take_beside("pub", c->pub, &out->rpc, 1, &out->pub, error);
    }
    if (status == FLY_OK && out->rpc.port != 0 && out->rpc.port == out->pub.port) {
        status = fly_error_set(error, FLY_INVALID_ARGUMENT, "rpc and pub have the same port %u",
                               out->rpc.port);
    }
    return status == FLY_OK ? check_reach(&told, out, error) : status;
}

/* --- lists --- */

static enum fly_status take_joins(const struct node_config *c, struct config_run *out,
                                  struct fly_error *error)
{
    const char *list = c->join[0] != '\0' ? c->join : NULL;
    char part[CONFIG_TEXT_SIZE];
    bool fits = false;

    while (config_next_part(&list, part, sizeof part, &fits)) {
        struct config_address *a = &out->joins[out->join_count];
        if (out->join_count == CONFIG_JOIN_MAX) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT, "join has more than %d addresses",
                                 CONFIG_JOIN_MAX);
        }
        if (!fits || !config_address_parse(part, GOSSIP_PORT, a) || a->any || a->port == 0) {
            return fly_error_set(
                error, FLY_INVALID_ARGUMENT,
                "invalid join '%.64s': must be ADDR or ADDR:PORT with the gossip "
                "IP address or host name of another node, such as 10.0.0.5 or [fd00::5]:7400",
                fits ? part : c->join);
        }
        out->join_count++;
    }
    return FLY_OK;
}

static enum fly_status take_regions(const struct node_config *c, struct config_run *out,
                                    struct fly_error *error)
{
    const char *list = c->regions[0] != '\0' ? c->regions : NULL;
    char part[CONFIG_TEXT_SIZE];
    bool fits = false;

    if (c->region[0] != '\0' && !config_take_code(c->region, out->region)) {
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT,
            "invalid region '%.32s': must be 2 to 8 letters or digits, such as SIN", c->region);
    }
    while (config_next_part(&list, part, sizeof part, &fits)) {
        char code[16] = "";
        if (!fits || !config_take_code(part, code)) {
            return fly_error_set(
                error, FLY_INVALID_ARGUMENT,
                "invalid regions '%.64s': must be a list of region codes, such as SIN,NRT",
                c->regions);
        }
        for (uint32_t i = 0; i < out->region_count; i++) {
            if (strcmp(out->regions[i], code) == 0) {
                return fly_error_set(error, FLY_INVALID_ARGUMENT, "regions lists %s twice", code);
            }
        }
        if (out->region_count == CONFIG_REGIONS_MAX) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT, "regions has more than %d codes",
                                 CONFIG_REGIONS_MAX);
        }
        memcpy(out->regions[out->region_count++], code, sizeof code);
    }
    return FLY_OK;
}

/* --- what the node brings --- */

static enum fly_status take_share(const struct node_config *c, struct config_run *out,
                                  struct fly_error *error)
{
    const char *slash = strchr(c->share, '/');

    out->share = 1;
    out->shares = 1;
    if (c->share[0] == '\0') {
        return FLY_OK;
    }
    if (slash == NULL ||
        !config_parse_number(c->share, (size_t)(slash - c->share), CONFIG_SHARES_MAX,
                             &out->share) ||
        !config_parse_number(slash + 1, strlen(slash + 1), CONFIG_SHARES_MAX, &out->shares) ||
        out->share == 0 || out->share > out->shares) {
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT,
            "invalid share '%.32s': must be K/N with 1 <= K <= N <= %d, such as 1/3", c->share,
            CONFIG_SHARES_MAX);
    }
    return FLY_OK;
}

enum fly_status config_take_host_cores(const struct node_config *c, uint32_t *out,
                                       struct fly_error *error)
{
    if (c->host_cores[0] != '\0' &&
        (!config_parse_number(c->host_cores, strlen(c->host_cores), CORES_MAX, out) || *out == 0)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "invalid host-cores '%.32s': must be a number from 1 to %d",
                             c->host_cores, CORES_MAX);
    }
    return FLY_OK;
}

enum fly_status config_take_host_labels(const struct node_config *c, struct config_run *out,
                                        struct fly_error *error)
{
    const char *problem = machine_labels_parse(c->host_labels, out->host_labels);

    return problem == NULL
               ? FLY_OK
               : fly_error_set(error, FLY_INVALID_ARGUMENT, "invalid host-labels '%.32s': %s",
                               c->host_labels, problem);
}

static enum fly_status take_reserve(const struct node_config *c, struct config_run *out,
                                    struct fly_error *error)
{
    const char *slash = strchr(c->host_reserve, '/');

    if (c->host_reserve[0] == '\0') {
        return FLY_OK;
    }
    out->reserve_told = true;
    if (slash == NULL ||
        !config_parse_number(c->host_reserve, (size_t)(slash - c->host_reserve), CORES_MAX,
                             &out->reserve_cores) ||
        (strcmp(slash + 1, "0") != 0 && !fly_size_parse(slash + 1, &out->reserve_memory_bytes))) {
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT,
            "invalid host-reserve '%.32s': must be CORES/MEMORY, such as 1/1GB or 0/0",
            c->host_reserve);
    }
    return FLY_OK;
}

static enum fly_status take_brought(const struct node_config *c, struct config_run *out,
                                    struct fly_error *error)
{
    static const char *const needs =
        "%s needs --machines FILE: the setting selects part of that file";
    enum fly_status status = take_share(c, out, error);

    out->host = strcmp(c->host, "on") == 0;
    if (status == FLY_OK && c->share[0] != '\0' && c->machines[0] == '\0') {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, needs, "share");
    }
    if (status == FLY_OK && c->regions[0] != '\0' && c->machines[0] == '\0') {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, needs, "regions");
    }
    if (status == FLY_OK && c->host_reserve[0] != '\0' && !out->host) {
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT,
            "host-reserve needs --host: the setting reserves capacity on this host");
    }
    if (status == FLY_OK && c->host_cores[0] != '\0' && !out->host) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "host-cores needs --host: the setting applies to this host");
    }
    if (status == FLY_OK && c->host_labels[0] != '\0' && !out->host) {
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT,
            "host-labels needs --host: other machines get their labels from the machines file");
    }
    status = status == FLY_OK ? config_take_host_labels(c, out, error) : status;
    status = status == FLY_OK ? config_take_host_cores(c, &out->host_cores, error) : status;
    return status == FLY_OK ? take_reserve(c, out, error) : status;
}

enum fly_status config_take_inventory(const struct node_config *c, struct config_run *out,
                                      struct fly_error *error)
{
    *out = (struct config_run){.host = false};
    return take_regions(c, out, error) == FLY_OK ? take_brought(c, out, error) : error->status;
}

static enum fly_status needs_role(const char *what, const char *role, uint32_t roles,
                                  struct fly_error *error)
{
    char text[NODE_ROLES_TEXT_SIZE];

    node_roles_format(roles, ',', text);
    return fly_error_set(error, FLY_INVALID_ARGUMENT,
                         "%s needs the role %s, and the roles of this node are '%s'", what, role,
                         text);
}

enum fly_status config_check_roles(const struct node_config *c, uint32_t roles,
                                   struct fly_error *error)
{
    bool host = strcmp(c->host, "on") == 0;

    if ((roles & NODE_ROLE_PEER) == 0 && (c->machines[0] != '\0' || host)) {
        char text[NODE_ROLES_TEXT_SIZE];
        node_roles_format(roles, ',', text);
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "%s needs the role peer: only a peer owns machines, and the roles of "
                             "this node are '%s'",
                             c->machines[0] != '\0' ? "machines" : "host", text);
    }
    if ((roles & NODE_ROLE_DASH) == 0 && c->http[0] != '\0' && strcmp(c->http, "off") != 0) {
        return needs_role("http", "dash", roles, error);
    }
    if ((roles & NODE_ROLE_PEER) == 0 && c->etcd[0] != '\0') {
        return needs_role("etcd", "peer", roles, error);
    }
    if ((roles & NODE_ROLE_EDGE) == 0 && c->grpc[0] != '\0' && strcmp(c->grpc, "off") != 0) {
        return needs_role("grpc", "edge", roles, error);
    }
    if ((roles & NODE_ROLE_EDGE) == 0 && c->nng[0] != '\0' && strcmp(c->nng, "off") != 0) {
        return needs_role("nng", "edge", roles, error);
    }
    if ((roles & NODE_ROLE_EDGE) == 0 && strcmp(c->events_pub, "off") != 0) {
        return needs_role("events-pub", "edge", roles, error);
    }
    if ((roles & NODE_ROLE_EDGE) == 0 && c->names[0] != '\0' && strcmp(c->names, "off") != 0) {
        return needs_role("names", "edge", roles, error);
    }
    return FLY_OK;
}

static enum fly_status take_dashboard(const struct node_config *c, struct config_run *out,
                                      struct fly_error *error)
{
    const struct config_http *http = &out->http;
    enum fly_status status = config_take_http(c, &out->rpc, &out->http, error);

    if (status == FLY_OK && http->told && http->address.port != 0 &&
        (http->address.port == out->rpc.port || http->address.port == out->pub.port)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "http and %s have the same port %u",
                             http->address.port == out->rpc.port ? "rpc" : "pub",
                             http->address.port);
    }
    return status;
}

static enum fly_status take_who(const struct node_config *c, struct config_run *out,
                                struct fly_error *error)
{
    if (c->roles[0] != '\0' && !node_roles_parse(c->roles, &out->roles)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "invalid roles '%.64s': must be a list of peer, edge, dash, admit",
                             c->roles);
    }
    if (c->name[0] != '\0') {
        if (!fly_name_ok(c->name)) {
            return fly_error_set(
                error, FLY_INVALID_ARGUMENT,
                "invalid name '%.64s': must be 1 to 63 characters from a-z, 0-9 and -", c->name);
        }
        (void)fly_copy_string(out->name, sizeof out->name, c->name);
    }
    return out->roles != 0 ? config_check_roles(c, out->roles, error) : FLY_OK;
}

static enum fly_status take_rates(const struct node_config *c, struct config_run *out,
                                  struct fly_error *error)
{
    const struct {
        const char *key;
        const char *text;
        uint32_t *to;
    } rates[] = {{"reads-per-second", c->reads_per_second, &out->reads_per_s},
                 {"changes-per-second", c->changes_per_second, &out->changes_per_s}};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(rates); i++) {
        if (!config_parse_number(rates[i].text, strlen(rates[i].text), RATE_MAX, rates[i].to)) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT, "invalid %s '%.32s': must be 0 to %d",
                                 rates[i].key, rates[i].text, RATE_MAX);
        }
    }
    return FLY_OK;
}

enum fly_status config_check_run(const struct node_config *c, struct config_run *out,
                                 struct fly_error *error)
{
    static enum fly_status (*const steps[])(const struct node_config *c, struct config_run *out,
                                            struct fly_error *error) = {
        take_who, take_regions, take_addresses, take_joins, take_brought, take_dashboard};
    enum fly_status status = config_check_log(c, error);
    struct config_agent agent;
    uint64_t memory = 0;
    struct config_names names;
    struct config_nng nng;
    struct etcd_config etcd;

    *out = (struct config_run){.beacon = strcmp(c->beacon, "on") == 0,
                               .strict = strcmp(c->revocation, "strict") == 0};
    for (size_t i = 0; status == FLY_OK && i < FLY_ARRAY_COUNT(steps); i++) {
        status = steps[i](c, out, error);
    }
    if (status == FLY_OK &&
        (!fly_duration_parse_stored(c->flush_interval, &out->flush_interval_ms) ||
         out->flush_interval_ms > FLUSH_MAX_MS)) {
        status =
            fly_error_set(error, FLY_INVALID_ARGUMENT,
                          "invalid flush-interval '%.32s': must be from 1ms to 10s, such as 50ms",
                          c->flush_interval);
    }
    status = status == FLY_OK ? config_take_slice_memory(c, &memory, error) : status;
    status = status == FLY_OK ? config_take_agent(c, &agent, error) : status;
    status = status == FLY_OK ? config_take_names(c, &out->rpc, &names, error) : status;
    status = status == FLY_OK ? config_check_domains(c, error) : status;
    status = status == FLY_OK ? config_check_grpc(c, &out->rpc, true, error) : status;
    status = status == FLY_OK ? config_take_nng(c, &out->rpc, &nng, error) : status;
    status = status == FLY_OK ? config_take_etcd(c, &etcd, error) : status;
    if (status == FLY_OK && c->state[0] == '\0') {
        status = fly_error_set(error, FLY_INVALID_ARGUMENT, "state is empty");
    }
    status = status == FLY_OK ? take_rates(c, out, error) : status;
    struct config_address watched;
    if (status == FLY_OK && strcmp(c->status, "off") != 0 &&
        (!config_address_parse(c->status, 0, &watched) || watched.port == 0)) {
        status = fly_error_set(error, FLY_INVALID_ARGUMENT,
                               "invalid status '%.64s': must be off or ADDR:PORT with an IP "
                               "address of this host, such as 127.0.0.1:7407",
                               c->status);
    }
    if (status == FLY_OK && c->revocation[0] != '\0' && !out->strict) {
        status = fly_error_set(error, FLY_INVALID_ARGUMENT,
                               "invalid revocation '%.32s': the only valid value is strict",
                               c->revocation);
    }
    return status;
}
