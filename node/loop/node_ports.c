/* node_ports - sets up the listeners for the ports of apps. */
#include "node/front/apps/apps.h"
#include "node/loop/node_parts.h"

struct app_source node_app_source(const struct node *n)
{
    return (struct app_source){.front = &n->front,
                               .count = apps_count,
                               .at = apps_at,
                               .find = apps_find,
                               .version = apps_version};
}

static void add_own(struct ports_config *config, bool used, uint16_t port, bool udp)
{
    size_t count = 0;

    while (config->own[count].port != 0) {
        count++;
    }
    FLY_CHECK(count + 1 < PORTS_OWN_MAX);
    config->own[count] = (struct app_claim){.port = used ? port : 0, .udp = udp};
}

void node_make_ports(struct node *n, const struct config_names *names)
{
    struct ports_config config = {.loop = &n->loop,
                                  .tunnels = n->tunnels,
                                  .registry = n->registry,
                                  .directory = &n->directory,
                                  .ingress = n->ingress,
                                  .apps = node_app_source(n),
                                  .node = n->name,
                                  .address = n->run != NULL ? n->run->advertise : "127.0.0.1",
                                  .loopback = n->run == NULL || n->run->rpc.loopback,
                                  .stable = names->on};

    if ((n->roles & NODE_ROLE_EDGE) == 0) {
        return;
    }
    add_own(&config, names->on, names->address.port, false);
    add_own(&config, names->tls, names->tls_address.port, false);
    add_own(&config, names->hosts, names->hosts_address.port, false);
    add_own(&config, n->http->on, n->http->address.port, false);
    if (n->run != NULL) {
        add_own(&config, true, n->run->rpc.port, false);
        add_own(&config, true, n->run->pub.port, false);
        add_own(&config, true, n->run->gossip.port, true);
    }
    n->ports = ports_create(&config);
}
