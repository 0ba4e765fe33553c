/*
 * config_names - where VMs are reached by their names, and as part of which domains.
 */
#include <ctype.h>
#include <string.h>

#include "node/config/config.h"
#include "proto/base/bytes.h"

enum { HOSTS_STEP = 5 }; /* from rpc's port */

static enum fly_status take_address(const char *key, const char *text, uint16_t port,
                                    struct config_address *out, struct fly_error *error)
{
    if (strstr(text, "://") != NULL || !config_address_parse(text, port, out) || out->port == 0) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "invalid %s '%.64s': must be off, ADDR or ADDR:PORT with an IP "
                             "address of this host, such as 127.0.0.1:%u",
                             key, text, port);
    }
    return FLY_OK;
}

/* "Example.LAN." and ".example.lan" are example.lan. */
static bool take_domain(const char *text, char out[static CONFIG_DOMAIN_SIZE])
{
    size_t label = 0;

    text += text[0] == '.';
    if (!fly_copy_string(out, CONFIG_DOMAIN_SIZE, text)) {
        return false;
    }
    size_t size = strlen(out);
    if (size > 0 && out[size - 1] == '.') {
        out[--size] = '\0';
    }
    for (char *at = out; *at != '\0'; at++) {
        *at = (char)tolower((unsigned char)*at);
        label = *at == '.' ? 0 : label + 1;
        bool fits = *at == '.' ? at > out && at[-1] != '.' && at[1] != '\0'
                               : label <= 63 &&
                                     strchr("abcdefghijklmnopqrstuvwxyz0123456789-", *at) != NULL;
        if (!fits) {
            return false;
        }
    }
    return size > 0;
}

static enum fly_status take_domains(const struct node_config *c, struct config_names *out,
                                    struct fly_error *error)
{
    const char *list = c->domain[0] != '\0' ? c->domain : NULL;
    char part[CONFIG_TEXT_SIZE];
    bool fits = false;

    while (config_next_part(&list, part, sizeof part, &fits)) {
        if (out->domain_count == CONFIG_DOMAINS_MAX) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT, "domain has more than %d entries",
                                 CONFIG_DOMAINS_MAX);
        }
        if (!fits || !take_domain(part, out->domains[out->domain_count++])) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "invalid domain '%.64s': must be a name such as example.lan "
                                 "(letters, digits and -; international names as xn--…)",
                                 fits ? part : c->domain);
        }
    }
    return FLY_OK;
}

/* Left out: on rpc's address, five ports above rpc's; what stays on the machine needs no TLS. */
static enum fly_status take_hosts(const struct node_config *c, const struct config_address *rpc,
                                  struct config_names *out, struct fly_error *error)
{
    bool told = c->names_hosts[0] != '\0';
    bool room = rpc->port != 0 && rpc->port <= UINT16_MAX - HOSTS_STEP;

    out->hosts = told ? strcmp(c->names_hosts, "off") != 0 : room && !rpc->loopback;
    if (!out->hosts || told) {
        return out->hosts ? take_address("names-hosts", c->names_hosts, CONFIG_NAMES_HOSTS_PORT,
                                         &out->hosts_address, error)
                          : FLY_OK;
    }
    out->hosts_address = *rpc;
    out->hosts_address.port = (uint16_t)(rpc->port + HOSTS_STEP);
    return FLY_OK;
}

enum fly_status config_take_names(const struct node_config *c, const struct config_address *rpc,
                                  struct config_names *out, struct fly_error *error)
{
    static const char *const needs = "%s requires %s";

    *out =
        (struct config_names){.on = strcmp(c->names, "off") != 0,
                              .told = c->names[0] != '\0',
                              .tls = c->names_tls[0] != '\0' && strcmp(c->names_tls, "off") != 0};
    enum fly_status status = take_hosts(c, rpc, out, error);
    if (status != FLY_OK) {
        return status;
    }
    if (!out->on) {
        return out->tls || c->domain[0] != '\0'
                   ? fly_error_set(error, FLY_INVALID_ARGUMENT, needs,
                                   out->tls ? "names-tls" : "domain", "names")
                   : FLY_OK;
    }
    if (!out->tls && c->domain_cert[0] != '\0') {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, needs, "domain-cert", "names-tls");
    }
    status = take_address("names", out->told ? c->names : "127.0.0.1", CONFIG_NAMES_PORT,
                          &out->address, error);
    if (status == FLY_OK && out->tls) {
        status = take_address("names-tls", c->names_tls, CONFIG_NAMES_TLS_PORT, &out->tls_address,
                              error);
    }
    return status == FLY_OK ? take_domains(c, out, error) : status;
}
