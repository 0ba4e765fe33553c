/*
 * haproxy_file - what a new HAProxy reads: its configuration, two pages, and the certificate.
 * haproxy_backends.c and haproxy_hosts.c add their sections.
 *
 * Regular expressions are not used: a service without writable and executable memory cannot have
 * them.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/net/proxy/domain_proxy_hooks.h"
#include "node/platform/net/proxy/haproxy_parts.h"
#include "node/platform/runtime/keeper/net/lan_clients.h"
#include "proto/base/small_file.h"

enum { PEM_MAX = 32 * 1024, THREADS_MAX = 8, FILES_MAX = 65536 };

/* Behind "global" and the runtime socket. Left to themselves HAProxy and OpenSSL agree on P-384,
 * which costs ten times as much. */
static const char general[] =
    "  fd-hard-limit %d\n"
    "  noreuseport\n" /* or two of them would share an address */
    "  hard-stop-after 1h\n"
    "  tune.bufsize 32768\n" /* a head must fit: cookies and tokens get large */
    "  tune.http.maxhdr 256\n"
    "  ssl-default-bind-curves X25519:P-256\n"
    "  nbthread %u\n"
    ".if feature(LUA)\n"
    "  lua-load-per-thread " HAPROXY_SCRIPT "\n"
    ".endif\n"
    "defaults all\n"
    "  mode http\n"
    "  balance roundrobin\n"
    "  timeout connect 3s\n"
    "  timeout client 60s\n"
    "  timeout server 60s\n"
    "  timeout http-request 10s\n"
    "  timeout tunnel 1h\n"
    "  timeout client-fin 10s\n"
    "  timeout server-fin 10s\n"
    "  option http-no-delay\n" /* or small parts of a stream wait 200 ms */
    "  option abortonclose\n"  /* a request ends when its visitor closes the connection */
    "  option clitcpka\n"      /* or disappears */
    "  clitcpka-idle 60s\n"
    "  clitcpka-intvl 15s\n"
    "  clitcpka-cnt 8\n"
    "  retries 3\n"
    "  option redispatch 1\n"
    "backend files from all\n" /* "add server" takes only files that are loaded */
    "  server none 127.0.0.1:1 disabled ssl crt node.pem ca-file ca.pem\n";

#define SET_HOST "  http-request set-var(txn.host) req.hdr(host),host_only,lower,rtrim(.)\n"
#define SET_POOL                                                                                   \
    "  http-request set-var(txn.pool) var(txn.host),field(1,.),map(names.map) if "                 \
    "{ var(txn.host),field(2,.,0) -m str -f domains }\n"
#define USE_POOL                                                                                   \
    "  use_backend %%[var(txn.pool)] if { var(txn.pool) -m found }\n"                              \
    "  default_backend nobody\n"

/* Names that only this machine and the LAN may use. Another proxy on the LAN hides its client's
 * address, so a public address in a forwarding header counts too, even if that proxy is not
 * trusted. A client that forges the header only excludes itself. */
#define LAN_NAME "{ var(txn.host) -m end .local .localhost }"
#define NOT_FOUND_IF "  http-request return status 404 content-type text/html lf-file 404.html if "
#define IS_PUBLIC(address) " { " address ",map_ip(lan.map,public) -m str public }"
#define LAN_RULES                                                                                  \
    NOT_FOUND_IF LAN_NAME IS_PUBLIC("src") " !{ src_is_local }\n" NOT_FOUND_IF LAN_NAME            \
        IS_PUBLIC("req.hdr_ip(x-forwarded-for)") "\n" NOT_FOUND_IF LAN_NAME IS_PUBLIC(             \
            "req.hdr_ip(x-real-ip)") "\n"

/* Behind "frontend names" and its addresses. Each rule here costs every request something: what is
 * for a name that nobody has stands in a backend of its own. */
static const char names_rules[] =
    "  option idle-close-on-response\n" /* a reload fails no request on an idle connection */
    "  timeout client 1h\n" /* a gRPC stream may be idle while its request is still open */
    /* flysite cannot omit a length of 0, which a cache might apply to its stored copy */
    "  http-response del-header content-length if { status 304 }\n"
    "  http-response return status 503 content-type text/html file 503.html if "
    "{ status 425 } { res.hdr(x-flylight-undelivered) -m found }\n" SET_HOST LAN_RULES
    "  http-request del-header x-forwarded -m beg\n"
    "  http-request del-header x_forwarded -m beg\n" /* the same to many programs */
    "  http-request del-header forwarded\n"
    /* gunicorn lets a trusted proxy change the path, which would bypass a route's password */
    "  http-request del-header script_name\n"
    "  http-request del-header path_info\n"
    "  http-request set-header x-real-ip %%[src]\n"
    "  option forwardfor\n"
    "  http-request set-header x-forwarded-proto %%[ssl_fc,iif(https,http)]\n"
    "  http-request set-header x-forwarded-host %%[req.hdr(host)]\n" SET_POOL;

#define INNER_SOCKET "gzip.sock"

/* Follows the rules for the domains of apps, which may also set txn.pool.
 *
 * If a program closes its connection without a response, HAProxy tells an HTTP/2 client that the
 * request was not processed (REFUSED_STREAM), and the client repeats it. HAProxy sends 502 only for
 * the first request of an HTTP/1 connection, so the backend `once` gives each request that may
 * change something a new connection to the inner frontend, while connections are plentiful. */
static const char names_routes[] =
    "  use_backend once if { fc_http_major 2 } !{ method GET HEAD OPTIONS } "
    "{ var(txn.pool) -m found } !{ req.hdr(content-type) -m beg application/grpc } "
    "{ fe_conn lt %u } { be_conn(once) lt %u }\n" USE_POOL "backend nobody from all\n"
    "  http-request return status 200 content-type text/plain string %s if "
    "{ var(txn.host) -m str " HAPROXY_OWN_NAME " }\n"
    "  http-request return status 404 content-type text/html lf-file 404.html\n";

static const char once_backend[] =
    "backend once from all\n"
    "  timeout server 1h\n" HAPROXY_ERROR_PAGES "  option http-server-close\n"
    "  server inner unix@" INNER_SOCKET " pool-max-conn 0\n";

/* It looks the host up again, because the request may come from the HAProxy of an earlier node,
 * whose backends have other numbers. The rules for domains and USE_POOL follow. */
static const char inner_frontend[] = "frontend inner from all\n"
                                     "  bind unix@" INNER_SOCKET " mode 600\n"
                                     "  timeout client 1h\n"
                                     "  timeout http-keep-alive 1h\n"
                                     "  option idle-close-on-response\n" SET_HOST SET_POOL;

#define PAGE(title, text)                                                                          \
    "<!doctype html>\n<html lang=\"en\"><meta charset=\"utf-8\">"                                  \
    "<meta name=\"viewport\" content=\"width=device-width\">"                                      \
    "<meta name=\"color-scheme\" content=\"light dark\"><title>" title "</title>\n"                \
    "<style>body{font:1.1rem/1.5 system-ui,sans-serif;max-width:36rem;margin:15vh auto;"           \
    "padding:0 1rem}</style>\n<h1>" title "</h1>\n" text "\n</html>\n"

/* url_enc: the name is anybody's text. */
static const char not_found[] = PAGE(
    "App not found",
    "<p>No app or VM is running at <b>%[var(txn.host),url_enc]</b>. The app may be scaled to 0. "
    "Run <code>flyrpc apps</code> or <code>flyrpc list</code> to see what is running. Names "
    "consist of the letters a to z, digits and hyphens. Names that end in .local or .localhost "
    "work only on the LAN.</p>");

static const char not_healthy[] =
    PAGE("The app is not responding",
         "<p>An app or VM with this name exists, but its program is starting, "
         "is stopped or did not respond. Run <code>flyrpc status "
         "NAME</code> and <code>flyrpc logs NAME</code> for details.</p>");

static bool write_domains(const struct config_names *names, int dir)
{
    FILE *file = haproxy_begin_file(dir, "domains");

    if (file != NULL) {
        (void)fputs("localhost\nlocal\n", file);
        for (uint32_t i = 0; i < names->domain_count; i++) {
            (void)fprintf(file, "%s\n", names->domains[i]);
        }
    }
    return haproxy_end_file(file);
}

/* `setting` is lan-networks. */
static bool write_lan_map(const char *setting, int dir)
{
    const char *lists[] = {LAN_RANGES, setting[0] != '\0' ? setting : NULL};
    FILE *file = haproxy_begin_file(dir, "lan.map");
    char network[CONFIG_ADDRESS_TEXT_SIZE];
    bool fits = false;

    for (size_t i = 0; i < sizeof lists / sizeof lists[0] && file != NULL; i++) {
        while (config_next_part(&lists[i], network, sizeof network, &fits)) {
            (void)fprintf(file, "%s lan\n", network);
        }
    }
    return haproxy_end_file(file);
}

static void write_bind(FILE *file, const struct config_address *at, const char *more)
{
    char address[CONFIG_ADDRESS_TEXT_SIZE];

    config_address_format(at->host, at->port, address);
    (void)fprintf(file, "  bind %s%s\n", address, more);
}

bool haproxy_was_bound(int dir, const struct config_address *at)
{
    const int fd = openat(dir, "haproxy.cfg", O_RDONLY | O_CLOEXEC);
    FILE *file = fd >= 0 ? fdopen(fd, "r") : NULL;
    char address[CONFIG_ADDRESS_TEXT_SIZE];
    char line[512];
    char word[CONFIG_ADDRESS_TEXT_SIZE + 64];
    bool found = false;

    config_address_format(at->host, at->port, address);
    while (file != NULL && !found && fgets(line, sizeof line, file) != NULL) {
        found = sscanf(line, " bind %63s", word) == 1 && strchr(word, ':') != NULL &&
                strcmp(at->host[0] != '\0' ? word : strrchr(word, ':'), address) == 0;
    }
    if (file != NULL) {
        (void)fclose(file);
    } else if (fd >= 0) {
        (void)close(fd);
    }
    return found;
}

/* Half of the processors: the others are for the programs that answer. */
static unsigned thread_count(void)
{
    long count = (sysconf(_SC_NPROCESSORS_ONLN) + 1) / 2;

    return count < 1 ? 1 : count > THREADS_MAX ? THREADS_MAX : (unsigned)count;
}

static uint32_t files_max(void)
{
    struct rlimit limit;

    return getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_max < FILES_MAX
               ? (uint32_t)limit.rlim_max
               : FILES_MAX;
}

/* Connections that visitors cannot use: HAProxy's own, and those to the inner frontends. */
static uint32_t spare_connections(void)
{
    return files_max() < 4096 ? files_max() / 16 : 256;
}

/* A little below the maxconn that HAProxy derives from its limit of open files. At maxconn it would
 * leave visitors waiting without an answer. */
uint32_t haproxy_connections_max(void)
{
    return files_max() / 2 - spare_connections();
}

static void begin_frontend(FILE *file, const char *name)
{
    (void)fprintf(file,
                  "frontend %s from all\n  tcp-request connection reject if { fe_conn gt %u }\n",
                  name, haproxy_connections_max());
}

static bool write_configuration(const struct haproxy_config *c, int dir, const struct plan *plan,
                                const struct haproxy_layout *layout)
{
    FILE *file = haproxy_begin_file(dir, "haproxy.cfg");

    if (file == NULL) {
        return false;
    }
    (void)fprintf(file, "global\n  stats socket unix@%s mode 600 level admin expose-fd listeners\n",
                  layout->socket);
    (void)fprintf(file, general, FILES_MAX, thread_count());
    if (layout->hosts.count > 0) {
        begin_frontend(file, "hosts");
        for (size_t i = 0; i < layout->hosts.count; i++) {
            write_bind(file, &layout->hosts.addresses[i],
                       " ssl crt node.pem ca-file ca.pem verify required alpn h2,http/1.1");
        }
        haproxy_put_hosts(file, c);
    }
    if (c->names.on) {
        domain_proxy_put_sections(layout->domains, haproxy_connections_max(), file);
        begin_frontend(file, "names");
        for (size_t i = 0; i < layout->listeners.count; i++) {
            write_bind(file, &layout->listeners.addresses[i], "");
        }
        domain_proxy_put_first(layout->domains, file);
        (void)fprintf(file, names_rules);
        domain_proxy_put_last(layout->domains, file);
        (void)fprintf(file, names_routes, haproxy_connections_max() / 2,
                      haproxy_connections_max() / 4, c->cluster);
        (void)fputs(once_backend, file);
        (void)fputs(inner_frontend, file);
        domain_proxy_put_routes(layout->domains, file);
        (void)fprintf(file, USE_POOL);
        haproxy_put_backends(file, plan, layout);
    }
    return haproxy_end_file(file);
}

/* Certificates with their keys. A person's may have been renewed since the last time. */
static enum fly_status write_certificates(const struct haproxy_config *c, int dir,
                                          struct fly_error *error)
{
    char own[X509_CERT_TEXT_SIZE + X509_KEY_TEXT_SIZE];
    char text[PEM_MAX];
    bool domain = c->names.tls && c->domain_cert[0] != '\0';
    enum fly_status status = FLY_OK;

    (void)snprintf(own, sizeof own, "%s%s", c->tls->certificate, c->tls->key);
    if (domain) {
        status = small_file_read_pem(c->domain_cert, SMALL_FILE_GROUP, text, sizeof text, error);
    }
    if (status == FLY_OK && !(haproxy_write_text(dir, "node.pem", own) &&
                              haproxy_write_text(dir, "ca.pem", c->tls->ca) &&
                              haproxy_write_text(dir, "names.pem", domain ? text : own))) {
        status = fly_error_set(error, FLY_INTERNAL, "%s/names: %s", c->dir, strerror(errno));
    }
    explicit_bzero(own, sizeof own);
    explicit_bzero(text, sizeof text);
    return status;
}

enum fly_status haproxy_write(const struct haproxy_config *config, int dir, const struct plan *plan,
                              const struct haproxy_layout *layout, struct fly_error *error)
{
    enum fly_status status = write_certificates(config, dir, error);

    if (status == FLY_OK &&
        !(haproxy_write_text(dir, "404.html", not_found) &&
          haproxy_write_text(dir, "503.html", not_healthy) && haproxy_write_hosts(dir, layout) &&
          write_domains(&config->names, dir) &&
          write_lan_map(config->settings->lan_networks, dir) && haproxy_write_backends(dir, plan) &&
          write_configuration(config, dir, plan, layout))) {
        status = fly_error_set(error, FLY_INTERNAL, "%s/names: %s", config->dir, strerror(errno));
    }
    return status;
}

int haproxy_open_directory(const char *dir)
{
    int state = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int fd = -1;

    if (state >= 0 && (mkdirat(state, "names", 0700) == 0 || errno == EEXIST)) {
        fd = openat(state, "names", O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    }
    if (state >= 0) {
        (void)close(state);
    }
    return fd;
}
