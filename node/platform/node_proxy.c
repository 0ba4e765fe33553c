/* node_proxy - configures the node's HTTP proxy, and starts it once the node knows the apps. */
#include <string.h>

#include "node/platform/apps/records/apps.h"
#include "node/platform/domains/domains.h"
#include "node/platform/parts.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"

enum { PROXY_WAIT_MS = 20000, PROXY_LOOK_MS = 20 };

void node_make_ingress(struct node *n, uint16_t dashboard_port)
{
    struct config_address rpc = {.loopback = true};
    const char *host = n->run != NULL ? n->run->local : "127.0.0.1";
    struct ingress_config config = {.registry = n->platform->registry,
                                    .directory = &n->directory,
                                    .hosts = n->hosts,
                                    .node = n->name,
                                    .apps = node_app_source(n),
                                    .routes = {domains_version, domains_each_port},
                                    .revocations = {node_keys_refuses, n->keys.store},
                                    .lan = n->platform->lan,
                                    .haproxy = {.dir = n->config->state,
                                                .settings = n->config,
                                                .domain_cert = n->config->domain_cert,
                                                .tls = &n->identity.tls,
                                                .cluster = n->identity.record.id}};
    struct config_names *names = &config.haproxy.names;
    struct config_agent agent;
    struct fly_error error;

    FLY_CHECK(config_take_names(n->config, n->run != NULL ? &n->run->rpc : &rpc, names, &error) ==
                  FLY_OK &&
              config_take_agent(n->config, &agent, &error) == FLY_OK);
    names->on = names->on && (n->roles & NODE_ROLE_EDGE) != 0;
    names->hosts = names->hosts && !n->platform->agent.none && strchr(host, ':') == NULL;
    config.haproxy.dashboard = n->http->address;
    config.haproxy.dashboard.port = dashboard_port;
    config.haproxy.dashboard_https = n->http->https;
    config.haproxy.vm_port_min = agent.port_min;
    config.haproxy.vm_port_max = agent.port_max;
    (void)fly_copy_string(config.haproxy.vm_host, sizeof config.haproxy.vm_host,
                          directory_vm_host(host));
    if (n->run != NULL && !n->run->rpc.loopback) {
        (void)fly_copy_string(config.haproxy.lan_host, sizeof config.haproxy.lan_host, host);
    }
    if (names->on || names->hosts) {
        config.access = private_network_add_proxy(n->platform->network, config.haproxy.vm_host);
    }
    if ((names->on || names->hosts) &&
        ingress_create(&n->platform->ingress, &config, &error) != FLY_OK) {
        fly_log_warn(
            "names.refused", F_STR("error", error.text),
            F_STR("effect", "VMs are reachable by address, but not by name through this node"));
    }
    node_make_ports(n, names);
}

/* A new edge would answer 404 for every app and domain that it has not read yet. */
void node_proxy_turn(struct node *n, int64_t now_ms)
{
    if (n->platform->proxy_waits) { /* the rest of this turn gives the domains to the proxy */
        n->platform->proxy_waits = now_ms - n->began_ms < PROXY_WAIT_MS &&
                                   !(apps_synced(n->front) && domains_synced(n->front));
    } else {
        ingress_tick(n->platform->ingress, now_ms);
    }
}

int64_t node_proxy_deadline(const struct node *n)
{
    return n->platform->proxy_waits ? fly_clock_boot_ms() + PROXY_LOOK_MS
                                    : ingress_deadline(n->platform->ingress);
}
