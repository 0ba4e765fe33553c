/*
 * domain_proxy_tls - the HTTPS listener, and the sections that pass TLS through.
 *
 * While a domain has passthrough, a frontend for TCP has the HTTPS port, and reads each
 * connection's server name. It sends that domain's connections to the node
 * (node/platform/net/ports/passthrough.h), and all others to the frontend `names`. A PROXY header
 * tells both the visitor's address.
 */
#include <string.h>

#include "node/platform/net/proxy/domain_proxy_parts.h"

#define HTTPS_SOCKET "unix@https.sock"

static const char defaults[] = "defaults streams\n"
                               "  mode tcp\n"
                               "  timeout connect 3s\n"
                               "  timeout client 1h\n"
                               "  timeout server 1h\n"
                               "  timeout client-fin 10s\n"
                               "  timeout server-fin 10s\n"
                               "  option clitcpka\n"
                               "  clitcpka-idle 60s\n"
                               "  clitcpka-intvl 15s\n"
                               "  clitcpka-cnt 8\n";

#define SET "  tcp-request content set-var"

/* clang-format off */
/* A name finds its domain as in domain_proxy_rules.c. HAProxy does not pause between its attempts
 * at a Unix socket, so Lua waits for a node that restarts (haproxy_backends.c). */
static const char rules[] =
    "  tcp-request inspect-delay 10s\n"
    SET "(txn.host) req.ssl_sni,lower,rtrim(.) if { req.ssl_sni -m found }\n"
    SET "(txn.domain) var(txn.host),map(" DOMAIN_MAP ")\n"
    SET "(txn.pool) var(txn.host),field(1,.),map(names.map) if "
    "{ var(txn.host),field(2,.,0) -m str -f domains }\n"
    SET "(txn.domain) var(txn.host),field(2,.,0),concat(/ANY),map(" DOMAIN_MAP ") if "
    "!{ var(txn.domain) -m found } !{ var(txn.pool) -m found } "
    "!{ var(txn.host),field(1,.),concat(/NODE),map(" DOMAIN_MAP ") -m found }\n"
    "  unique-id-format %[var(txn.domain),field(6,:)]\n"
    "  use_backend passthrough if { var(txn.domain),field(6,:) -m len 1: }\n"
    "  default_backend https\n"
    "backend passthrough from streams\n"
    ".if feature(LUA)\n"
    "  tcp-request inspect-delay " HAPROXY_LEFT_S "s\n"
    "  tcp-request content lua.await_passthrough\n"
    ".endif\n"
    "  server node unix@" DOMAIN_PASSTHROUGH_SOCKET " send-proxy-v2 proxy-v2-options unique-id\n"
    "backend https from streams\n"
    "  server names " HTTPS_SOCKET " send-proxy-v2\n";
/* clang-format on */

void domain_proxy_put_sections(const struct domain_proxy *d, uint32_t connections_max, FILE *file)
{
    const struct node_config *settings = d->config->settings;
    char address[CONFIG_ADDRESS_TEXT_SIZE];

    if (!d->passes_tls) {
        return;
    }
    config_address_format(d->https.host, d->https.port, address);
    (void)fputs(defaults, file);
    /* A visitor of another domain takes a second connection, to `names`. */
    (void)fprintf(file,
                  "frontend tls from streams\n  bind %s\n"
                  "  tcp-request connection reject if { fe_conn gt %u }\n",
                  address, connections_max / 2);
    if (settings->trusted_proxies[0] != '\0' && strcmp(settings->proxy_protocol, "on") == 0) {
        (void)fputs("  tcp-request connection expect-proxy layer4 if " DOMAIN_TRUSTED "\n", file);
    }
    (void)fputs(rules, file);
}

void domain_proxy_put_https(const struct domain_proxy *d, FILE *file)
{
    char address[CONFIG_ADDRESS_TEXT_SIZE];

    if (d->https.port != 0) {
        config_address_format(d->https.host, d->https.port, address);
        (void)fprintf(file, "  bind %s ssl crt-list " DOMAIN_LIST " alpn h2,http/1.1\n",
                      d->passes_tls ? HTTPS_SOCKET " mode 600 accept-proxy" : address);
    }
}
