/* ingress_urls - what users are told about the names of their apps and VMs. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "node/platform/net/lan/lan.h"
#include "node/platform/net/proxy/domain_proxy.h"
#include "node/platform/net/proxy/ingress_parts.h"
#include "node/platform/net/proxy/plan.h"
#include "proto/base/check.h"

static void format_url(char *out, size_t max, bool tls, const char *name, const char *domain,
                       uint16_t port)
{
    char number[8] = "";

    if (port != (tls ? 443 : 80)) {
        (void)snprintf(number, sizeof number, ":%u", port);
    }
    (void)snprintf(out, max, "http%s://%s.%s%s/", tls ? "s" : "", name, domain, number);
}

static void put_url(const struct ingress *i, const char *name, char *out, size_t max)
{
    const struct config_names *names = &i->config.haproxy.names;
    const bool has_domain = names->domain_count > 0;
    const bool tls = names->tls && has_domain;
    const uint16_t lan_port = has_domain ? haproxy_lan_port(i->haproxy) : 0;

    format_url(out, max, tls, name, has_domain ? names->domains[0] : "localhost",
               tls             ? names->tls_address.port
               : lan_port != 0 ? lan_port
                               : names->address.port);
}

void ingress_urls(const struct ingress *i, const char *name, const char *subject,
                  struct ingress_urls *out)
{
    *out = (struct ingress_urls){.url = ""};
    if (i == NULL || !i->config.haproxy.names.on || ingress_other(i, name, subject) != NULL) {
        return;
    }
    const struct config_names *names = &i->config.haproxy.names;
    const enum haproxy_state state = haproxy_state(i->haproxy);
    const int error = haproxy_http_error(i->haproxy);

    if ((state == HAPROXY_STARTS || state == HAPROXY_SERVES || state == HAPROXY_SHARED) &&
        (names->domain_count > 0 || haproxy_is_localhost(&names->address))) {
        put_url(i, name, out->url, sizeof out->url);
    }
    (void)domain_proxy_url(ingress_domains(i), name, subject, out->url, sizeof out->url);
    const enum mdns_state mdns = lan_name(i->config.lan, name);
    const uint16_t lan_port = haproxy_lan_port(i->haproxy);
    if (lan_port != 0 && (mdns == MDNS_ANSWERED || mdns == MDNS_PROBING)) {
        format_url(out->lan_url, sizeof out->lan_url, false, name, "local", lan_port);
    }
    /* a name that has only just got a replica is not yet published */
    const bool soon = state == HAPROXY_STARTS || (lan_port != 0 && ingress_is_outdated(i));
    out->lan_waits =
        i->config.lan != NULL && (mdns == MDNS_PROBING || (mdns == MDNS_ABSENT && soon));
    if (mdns == MDNS_CONFLICT) {
        (void)snprintf(out->warning, sizeof out->warning,
                       "another device on the network has the name %s.local", name);
    } else if (error != 0) {
        (void)snprintf(out->warning, sizeof out->warning,
                       "node %s serves apps on port %u, because %s", i->config.node,
                       names->address.port,
                       error == EADDRINUSE ? "another program is using port 80"
                       : error == EACCES   ? "port 80 requires the capability CAP_NET_BIND_SERVICE"
                                           : "it cannot listen on port 80");
    }
}

void ingress_names(const struct ingress *i, const char *name, const char *subject,
                   void (*each)(void *user, const char *host), void *user)
{
    static const char *const own[] = {"localhost", "local"};
    char host[FLY_NAME_SIZE + CONFIG_DOMAIN_SIZE];

    if (i == NULL || !i->config.haproxy.names.on) {
        return;
    }
    const struct config_names *names = &i->config.haproxy.names;
    const size_t first = FLY_ARRAY_COUNT(own);
    const size_t count = ingress_other(i, name, subject) == NULL ? first + names->domain_count : 0;
    for (size_t k = 0; k < count; k++) {
        (void)snprintf(host, sizeof host, "%s.%s", name,
                       k < first ? own[k] : names->domains[k - first]);
        each(user, host);
    }
    domain_proxy_each(ingress_domains(i), name, subject, each, user);
}

void ingress_find(const struct ingress *i, const struct vm *vm, struct vm_place *out)
{
    char address[CONFIG_ADDRESS_TEXT_SIZE];
    bool runs = vm->state == VM_CREATING || vm->state == VM_STARTED;

    *out = (struct vm_place){.url = ""};
    if (i == NULL || !i->config.haproxy.names.on) {
        return;
    }
    const enum haproxy_state state = haproxy_state(i->haproxy);
    if (!runs || vm->seen.port == 0) {
        out->lingers = !runs && state == HAPROXY_SERVES && haproxy_serves(i->haproxy, vm->id);
        return;
    }
    const struct config_names *names = &i->config.haproxy.names;
    const char *other = ingress_other(i, vm->name, vm->subject);
    if (other != NULL) {
        (void)snprintf(out->lack, sizeof out->lack, "the name %s belongs to %s: use another name",
                       vm->name, other);
        return;
    }
    config_address_format(names->address.host, names->address.port, address);
    if (names->domain_count == 0 && !haproxy_is_localhost(&names->address)) {
        (void)snprintf(
            out->lack, sizeof out->lack,
            "%s serves names at %s: set a domain that resolves to it with `flynode run --domain D`",
            i->config.node, address);
        return;
    }
    switch (state) {
    case HAPROXY_MISSING:
        (void)snprintf(out->lack, sizeof out->lack, "HAProxy is missing on %s: apt install haproxy",
                       i->config.node);
        break;
    case HAPROXY_TAKEN:
        (void)snprintf(
            out->lack, sizeof out->lack,
            "on %s another process is using %s: change it with `flynode run --names ADDR:PORT`",
            i->config.node, address);
        break;
    case HAPROXY_FAILED:
        (void)snprintf(out->lack, sizeof out->lack,
                       "HAProxy is not running on %s: see the node's log", i->config.node);
        break;
    case HAPROXY_STARTS:
    case HAPROXY_SERVES:
    case HAPROXY_SHARED:
    default:
        put_url(i, vm->name, out->url, sizeof out->url);
        out->waits = state != HAPROXY_SHARED && !haproxy_serves(i->haproxy, vm->id);
        if (out->waits && vm->seen.healthy && haproxy_is_full(i->haproxy)) {
            *out = (struct vm_place){.url = ""};
            (void)snprintf(out->lack, sizeof out->lack,
                           "%s has reached its limit of %d names or %d VMs with a port",
                           i->config.node, PLAN_NAMES_MAX, PLAN_COPIES_MAX);
        }
        break;
    }
}
