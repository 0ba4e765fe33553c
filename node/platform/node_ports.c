/* node_ports - sets up the listeners for the ports of apps. */
#include "node/admin/front_settings.h"
#include "node/platform/apps/records/app_guard.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/parts.h"

struct app_source node_app_source(const struct node *n)
{
    return (struct app_source){.front = &n->front,
                               .count = apps_count,
                               .at = apps_at,
                               .find = apps_find,
                               .version = apps_version,
                               .lan_only = front_lan_only,
                               .is_guarded = app_guard_closes_address};
}

void node_make_ports(struct node *n, const struct config_names *names)
{
    struct ports_config config = {.loop = &n->loop,
                                  .tunnels = n->platform->tunnels,
                                  .links = n->links,
                                  .registry = n->platform->registry,
                                  .directory = &n->directory,
                                  .ingress = n->platform->ingress,
                                  .apps = node_app_source(n),
                                  .node = n->name,
                                  .address = n->run != NULL ? n->run->advertise : "127.0.0.1",
                                  .local = n->run != NULL ? n->run->local : "127.0.0.1",
                                  .loopback = n->run == NULL || n->run->rpc.loopback,
                                  .floating = n->config->floating_address,
                                  .lan_networks = n->config->lan_networks,
                                  .stable = names->on,
                                  .proxy_ports = {names->on ? names->address.port : 0,
                                                  names->tls ? names->tls_address.port : 0,
                                                  names->hosts ? names->hosts_address.port : 0}};

    config.reserves_https = names->on && n->config->names_tls[0] == '\0';
    if ((n->roles & NODE_ROLE_EDGE) != 0) {
        n->platform->ports = ports_create(&config);
    }
}
