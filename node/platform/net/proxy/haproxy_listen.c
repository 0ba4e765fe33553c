/*
 * haproxy_listen - chooses the addresses on which HAProxy serves HTTP.
 *
 * By default an edge on a LAN listens on all its addresses, at port 80 and at the fallback port.
 * HAProxy does not start if one address is unavailable, so each optional address is tried first.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "node/platform/net/proxy/haproxy_parts.h"
#include "proto/base/bytes.h"
#include "proto/base/log.h"

enum {
    HTTP_PORT = 80,
    SPARE_STEP = 3, /* 7409 for 7406: the ports in between belong to the node */
};

static bool is_wildcard(const char *host)
{
    return strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0;
}

/* Returns 0, or the errno of the failed attempt. */
static int add(struct haproxy_listeners *out, int dir, bool takes_over, const char *host,
               uint16_t port)
{
    struct config_address at = {.port = port};

    (void)fly_copy_string(at.host, sizeof at.host, host);
    const int error = haproxy_try_bind(&at);
    if (error != 0 && !(error == EADDRINUSE && takes_over && haproxy_was_bound(dir, &at))) {
        return error;
    }
    out->addresses[out->count++] = at;
    return 0;
}

/* HAProxy would pause all sockets of its predecessor to get this address, including those that it
 * has just taken over. */
static bool overlaps(int dir, const char *host, uint16_t port)
{
    struct config_address at = {.port = port};
    const bool had_port = haproxy_was_bound(dir, &at);

    (void)fly_copy_string(at.host, sizeof at.host, host);
    return had_port && !haproxy_was_bound(dir, &at) && haproxy_try_bind(&at) == EADDRINUSE;
}

void haproxy_choose_listeners(const struct haproxy_config *config, int dir, bool takes_over,
                              struct haproxy_listeners *out)
{
    const struct config_address *own = &config->names.address;
    const char *lan = config->lan_host;
    const char *any = strchr(lan, ':') != NULL ? "::" : "0.0.0.0";

    *out = (struct haproxy_listeners){.count = 0};
    if (lan[0] == '\0' || config->names.told) {
        out->addresses[out->count++] = *own;
        out->overlaps = takes_over && overlaps(dir, own->host, own->port);
        out->lan_port = lan[0] != '\0' && (is_wildcard(own->host) || strcmp(own->host, lan) == 0)
                            ? own->port
                            : 0;
        return;
    }
    int error = add(out, dir, takes_over, any, own->port);
    if (error != 0) { /* the previous HAProxy may have only the loopback address */
        out->addresses[out->count++] = *own;
        error = add(out, dir, takes_over, lan, own->port);
    }
    out->overlaps = takes_over && overlaps(dir, any, HTTP_PORT);
    out->http_error = add(out, dir, takes_over, any, HTTP_PORT);
    out->lan_port = out->http_error == 0 ? HTTP_PORT : error == 0 ? own->port : 0;
}

static struct config_address spare_address(const struct haproxy_config *config)
{
    struct config_address at = config->names.hosts_address;

    at.port = (uint16_t)(at.port <= UINT16_MAX - SPARE_STEP ? at.port + SPARE_STEP
                                                            : at.port - SPARE_STEP);
    return at;
}

void haproxy_choose_hosts(const struct haproxy_config *config, int dir, bool takes_over,
                          struct haproxy_listeners *out)
{
    const struct config_address *own = &config->names.hosts_address;
    const struct config_address spare = spare_address(config);
    const struct haproxy_listeners before = *out;

    *out = (struct haproxy_listeners){.count = 0};
    if (!config->names.hosts) {
        return;
    }
    out->http_error = add(out, dir, takes_over, own->host, own->port);
    /* Edges use the spare port until gossip tells them of the configured one. */
    if (out->http_error != 0 || (takes_over && haproxy_was_bound(dir, &spare))) {
        (void)add(out, dir, takes_over, spare.host, spare.port);
    }
    if (out->http_error != 0 && (before.http_error == 0 || before.count != out->count)) {
        fly_log_warn("names.hosts_refused", F_U64("port", own->port),
                     F_STR("error", strerror(out->http_error)), F_U64("spare_port", spare.port),
                     F_STR("effect", out->count > 0
                                         ? "other nodes use TLS on the spare port"
                                         : "other nodes connect to this host's VMs without TLS"));
    }
}

uint16_t haproxy_bound_hosts_port(const struct haproxy_config *config, int dir)
{
    const struct config_address spare = spare_address(config);

    if (haproxy_was_bound(dir, &config->names.hosts_address)) {
        return config->names.hosts_address.port;
    }
    return haproxy_was_bound(dir, &spare) ? spare.port : 0;
}

bool haproxy_can_improve_hosts(const struct haproxy_config *config,
                               const struct haproxy_listeners *chosen)
{
    const struct config_address spare = spare_address(config);

    return chosen->http_error != 0 && (haproxy_try_bind(&config->names.hosts_address) == 0 ||
                                       (chosen->count == 0 && haproxy_try_bind(&spare) == 0));
}
