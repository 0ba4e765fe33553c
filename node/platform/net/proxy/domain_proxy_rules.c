/*
 * domain_proxy_rules - the lines of HAProxy's frontend for domains and for trusted proxies. They
 * contain no text of users: that is only in the map (domain_proxy_map.c) and the list of
 * certificates.
 */
#include <string.h>

#include "node/platform/net/proxy/domain_proxy_parts.h"
#include "node/platform/net/proxy/sticky.h"

enum { TRUSTED_HOPS = 4, WRONG_PASSWORDS_MAX = 30 /* in a minute */ };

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

#define SET "  http-request set-var"
#define HAS(name) " { var(txn." name ") -m found }"
#define ROUTE(number) "var(txn.route),field(" #number ",:)"
#define REFUSE(status, text)                                                                       \
    "  http-request return status " #status " content-type text/plain string \"" text "\\n\""
#define AMBIGUOUS REFUSE(400, "The path is ambiguous.") " if" HAS("key")

/* clang-format off */
static const char root_rules[] =
    SET "(txn.site) var(txn.domain),field(4,:) if { var(txn.domain),field(4,:) -m len 1: }\n"
    SET "(txn.route) str(S),concat(,txn.site),map(" DOMAIN_MAP ") if" HAS("site") "\n"
    SET "(txn.key) str(S),concat(,txn.site) if { var(txn.domain),field(5,:) -m str paths }\n";

/* Follows the search for txn.loose. */
static const char ambiguity_rules[] =
    AMBIGUOUS " !{ var(txn.plain) -m beg / }\n"
    AMBIGUOUS " { var(txn.plain) -m sub /./ /../ /; /.; /..; '\\' }\n"
    AMBIGUOUS " { var(txn.plain) -m end /. /.. }\n"
    AMBIGUOUS " { path -m sub %00 }\n"
    AMBIGUOUS HAS("loose") " !{ var(txn.route),strcmp(txn.loose) eq 0 }\n";

/* Below an exempt path, a request needs no password, so nothing in it may lead a program out of
 * that path: no dots after a slash, no escape that is left after decoding twice, no character that
 * URL parsers drop, no overlong UTF-8, and no header that replaces the path. */
static const char exempt_rules[] =
    SET "(txn.exempt) bool(1) if { " ROUTE(7) " -m len 1: }\n"
    AMBIGUOUS HAS("exempt")
    " { var(txn.plain) -m sub /.. %25 %2e %2f %5c \\t \\r \\n \\xc0 \\xc1 }\n"
    "  http-request del-header x-original-url if" HAS("exempt") "\n"
    "  http-request del-header x-rewrite-url if" HAS("exempt") "\n";

static const char guarded_name_rule[] =
    REFUSE(403, "This app has a password, so it answers only at its domains.")
    " if !" HAS_DOMAIN HAS("pool")
    " { var(txn.host),field(1,.),concat(/GUARD),map(" DOMAIN_MAP ") -m found }\n";

/* A browser may reuse another domain's connection, if that certificate has this name too. */
static const char passthrough_rules[] =
    REFUSE(421, "This domain needs a connection of its own.")
    " if { ssl_fc } { var(txn.domain),field(6,:) -m len 1: }\n";

/* A domain that awaits its certificate must not ask for a password. Wrong passwords are counted for
 * each visitor and password. A visitor with IPv6 owns a whole /64. */
static const char password_rules[] =
    REFUSE(503, "This address needs HTTPS, which is not available yet.")
    " if { " ROUTE(4) " -m str tls } !{ ssl_fc } !{ var(txn.secure) -m found }\n"
    SET "(txn.salt) " ROUTE(5) " if { " ROUTE(5) " -m len 1: }\n"
    SET "(txn.hash) " ROUTE(6) " if" HAS("salt") "\n"
    "  stick-table type string len 80 size 10k expire 2m store gpc0_rate(1m)\n"
    "  http-request track-sc0 src,ipmask(32,64),concat(/,txn.salt) if" HAS("salt") "\n"
    SET "(txn.wrong) bool(1) if" HAS("salt")
    " !{ req.fhdr(authorization,1),bytes(6),b64dec,hmac(sha256,txn.salt),hex,lower,"
    "strcmp(txn.hash) eq 0 }\n";

static const char attempts_rule[] =
    REFUSE(429, "Too many wrong passwords: try again in a minute.")
    " hdr retry-after 60 if" HAS("salt") " { sc0_gpc0_rate ge %d }\n";

/* The realm is the path. */
static const char login_rules[] =
    "  http-request sc-inc-gpc0(0) if" HAS("wrong") " { req.fhdr(authorization,1) -m found }\n"
    REFUSE(401, "This address needs a password.")
    " hdr www-authenticate 'Basic realm=\"%[" ROUTE(1) "]\", charset=\"UTF-8\"' if" HAS("wrong") "\n"
    "  http-request del-header authorization if" HAS("salt") "\n"
    SET "(txn.to) var(txn.route),field(10,:,0) if { " ROUTE(10) " -m len 1: }\n";

/* Follows the rules that set txn.rest. A page at a stripped prefix needs the final slash for its
 * relative links. Browsers would keep a permanent redirect for ever. */
static const char redirect_rules[] =
    SET "(txn.to) var(txn.to),rtrim(/),concat(/,txn.rest) if { var(txn.rest) -m len 1: }\n"
    SET "(txn.path) path if" HAS("key") "\n"
    SET "(txn.to) path,concat(/) if" HAS("key") " { " ROUTE(8) ",strcmp(txn.path) eq 0 } METH_GET"
    " !{ req.hdr(upgrade) -m found }\n"
    SET "(txn.query) query if" HAS("to") "\n"
    SET "(txn.to) var(txn.to),concat(?,txn.query) if" HAS("query") "\n"
    "  http-request return status 308 hdr location %[var(txn.to)] hdr cache-control max-age=3600 "
    "if" HAS("to") "\n";

static const char prefix_rules[] =
    SET "(txn.prefix) " ROUTE(8) " if { " ROUTE(8) " -m len 1: }\n"
    "  http-request set-header x-forwarded-prefix %[var(txn.prefix)] if" HAS("prefix") "\n";

static const char strip_rule[] =
    "  http-request set-path /%%[path,field(%d,/,0)] if" HAS("prefix") " { " ROUTE(9) " -m str %d }\n";
/* clang-format on */

/* Sets txn.route to the route whose path the request's path begins with, byte for byte. A look-up
 * that fails leaves the variable as it is, so the longest path wins. */
static void put_strict_search(FILE *file)
{
    (void)fputs(root_rules, file);
    for (int depth = 1; depth <= ROUTE_DEPTH_MAX; depth++) {
        (void)fprintf(file,
                      SET "(txn.key) path,field(%d,/),concat(/,txn.key) if" HAS(
                          "key") "\n" SET "(txn.route) var(txn.key),map(" DOMAIN_MAP
                                 ") if" HAS("key") "\n",
                      depth + 1);
    }
    (void)fputs(SET "(txn.pool) " ROUTE(2) " if" HAS("route") "\n", file);
}

/* The proxy passes the path on unchanged, and cannot know how the app reads it. So it searches
 * again as the most lenient server would: decoded twice, in lower case, and without empty segments
 * and parameters. The two searches must agree. */
static void put_loose_search(FILE *file)
{
    (void)fputs(SET "(txn.plain) path,url_dec,lower if" HAS(
                    "key") "\n" SET
                           "(txn.plain) var(txn.plain),url_dec,lower if" HAS(
                               "key") "\n" SET
                                      "(txn.key) str(L),concat(,txn.site) if" HAS("key") "\n",
                file);
    for (int depth = 1; depth <= ROUTE_DEPTH_MAX; depth++) {
        (void)fprintf(
            file,
            SET "(txn.key) 'var(txn.plain),word(%d,/),field(1,;?#),concat(/,txn.key)' if" HAS(
                "key") "\n" SET "(txn.loose) var(txn.key),map(" DOMAIN_MAP ") if" HAS("key") "\n",
            depth);
    }
}

static void put_route_guards(FILE *file)
{
    (void)fputs(guarded_name_rule, file);
    put_loose_search(file);
    (void)fputs(ambiguity_rules, file);
    (void)fputs(exempt_rules, file);
    (void)fputs(password_rules, file);
    (void)fprintf(file, attempts_rule, WRONG_PASSWORDS_MAX);
    (void)fputs(login_rules, file);
    for (int depth = 0; depth <= ROUTE_DEPTH_MAX; depth++) {
        (void)fprintf(
            file, SET "(txn.rest) path,field(%d,/,0) if" HAS("to") " { " ROUTE(3) " -m str %d }\n",
            depth + 2, depth);
    }
    (void)fputs(redirect_rules, file);
}

void domain_proxy_put_first(const struct domain_proxy *d, FILE *file)
{
    const struct node_config *settings = d->config->settings;

    domain_proxy_put_https(d, file);
    if (settings->trusted_proxies[0] == '\0') {
        return;
    }
    if (strcmp(settings->proxy_protocol, "on") == 0) { /* the proxy may not even read the headers */
        (void)fputs("  tcp-request connection expect-proxy layer4 if " DOMAIN_TRUSTED "\n", file);
        return;
    }
    (void)fputs("  http-request set-var(txn.secure) bool(1) if " DOMAIN_TRUSTED
                " { req.hdr(x-forwarded-proto,-1) -m str -i https }\n",
                file);
    /* Each proxy appends its client, so the last address that is not trusted is the visitor's. */
    for (int hop = 1; hop <= TRUSTED_HOPS; hop++) {
        (void)fprintf(
            file, "  http-request set-src req.hdr_ip(x-forwarded-for,-%d) if " DOMAIN_TRUSTED "\n",
            hop);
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
        put_strict_search(file);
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
        (void)fputs(passthrough_rules, file);
    }
    if (d->has_map) {
        put_route_guards(file);
    }
}

/* Only the last hop strips a prefix, because every frontend finds the route by the whole path. */
static void put_stripping(FILE *file)
{
    (void)fputs(prefix_rules, file);
    for (int depth = 1; depth <= ROUTE_DEPTH_MAX; depth++) {
        (void)fprintf(file, strip_rule, depth + 2, depth);
    }
}

void domain_proxy_put_backend_defaults(const struct domain_proxy *d, FILE *file)
{
    if (d->has_map) {
        put_stripping(file);
    }
    if (d->sticky_map != NULL) {
        sticky_put_rules(file);
    }
}

void domain_proxy_put_backend(const struct domain_proxy *d, FILE *file)
{
    if (d->sticky_map != NULL) {
        sticky_put_choice(file);
    }
}
