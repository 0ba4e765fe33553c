/*
 * domain_proxy_rules - the lines of HAProxy's frontend for domains and for trusted proxies. They
 * contain no text of users: domain_proxy_file.c puts that into the map and the list of
 * certificates.
 */
#include <string.h>

#include "node/net/proxy/domain_proxy_parts.h"

enum { TRUSTED_HOPS = 4 };

#define TRUSTED "{ src -f trusted }"
#define HAS_DOMAIN "{ var(txn.domain) -m found }"

/* Every edge can answer a challenge, because the answer is the token and the account's thumbprint
 * (RFC 8555, section 8.1). */
static const char route_rules[] =
    "  http-request set-var(txn.domain) var(txn.host),map(" DOMAIN_MAP ")\n"
    "  http-request set-var(txn.domain) var(txn.host),field(2,.,0),concat(/ANY),map(" DOMAIN_MAP
    ") if !" HAS_DOMAIN " !{ var(txn.pool) -m found } "
    "!{ var(txn.host),field(1,.),concat(/NODE),map(" DOMAIN_MAP ") -m found }\n"
    "  http-request set-var(txn.pool) var(txn.domain),field(1,:)\n"
    "  http-request return status 200 content-type text/plain lf-string "
    "\"%[path,field(4,/),url_enc].%[var(txn.domain),field(3,:)]\" if " HAS_DOMAIN
    " { path_beg /.well-known/acme-challenge/ } { var(txn.domain),field(3,:) -m len 1: }\n";

void domain_proxy_put_first(const struct domain_proxy *d, FILE *file)
{
    const struct node_config *settings = d->config->settings;
    char address[CONFIG_ADDRESS_TEXT_SIZE];

    if (d->https.port != 0) {
        config_address_format(d->https.host, d->https.port, address);
        (void)fprintf(file, "  bind %s ssl crt-list " DOMAIN_LIST " alpn h2,http/1.1\n", address);
    }
    if (settings->trusted_proxies[0] == '\0') {
        return;
    }
    if (strcmp(settings->proxy_protocol, "on") == 0) { /* the proxy may not even read the headers */
        (void)fputs("  tcp-request connection expect-proxy layer4 if " TRUSTED "\n", file);
        return;
    }
    (void)fputs("  http-request set-var(txn.secure) bool(1) if " TRUSTED
                " { req.hdr(x-forwarded-proto,-1) -m str -i https }\n",
                file);
    /* Each proxy appends its client, so the last address that is not trusted is the visitor's. */
    for (int hop = 1; hop <= TRUSTED_HOPS; hop++) {
        (void)fprintf(
            file, "  http-request set-src req.hdr_ip(x-forwarded-for,-%d) if " TRUSTED "\n", hop);
    }
}

/* A router may forward the standard ports to other ones, and then the visitor's Host has no port.
 */
static void put_redirects(const struct domain_proxy *d, FILE *file)
{
    static const char rule[] = "  http-request redirect code 308 location "
                               "https://%%[var(txn.host)]%s%%[pathq] if !{ ssl_fc } "
                               "{ var(txn.domain),field(2,:) -m str https } "
                               "!{ var(txn.secure) -m found }%s\n";
    char port[8];

    if (d->https.port != DOMAIN_HTTPS_PORT) {
        (void)snprintf(port, sizeof port, ":%u", d->https.port);
        (void)fprintf(file, rule, port, " { req.hdr(host) -m sub : }");
        (void)fprintf(file, rule, port, " { dst_port 80 }");
    }
    (void)fprintf(file, rule, "", "");
}

void domain_proxy_put_routes(const struct domain_proxy *d, FILE *file)
{
    if (d->has_map) {
        (void)fputs(route_rules, file);
    }
}

void domain_proxy_put_last(const struct domain_proxy *d, FILE *file)
{
    if (d->config->settings->trusted_proxies[0] != '\0') {
        (void)fputs("  http-request set-header x-forwarded-proto https if "
                    "{ var(txn.secure) -m found }\n",
                    file);
    }
    domain_proxy_put_routes(d, file);
    if (d->has_map && d->https.port != 0) {
        put_redirects(d, file);
    }
}
