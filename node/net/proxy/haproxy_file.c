/*
 * haproxy_file - what a new HAProxy reads: its configuration with all copies and names of now, the
 * map of names, two pages, and the certificate.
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

#include "node/net/proxy/domain_proxy_hooks.h"
#include "node/net/proxy/haproxy_parts.h"
#include "node/runtime/keeper/net/lan_clients.h"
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

/* Follows "frontend hosts" and its addresses. The edge sends its name for the server, which
 * contains the VM's port. If that port refuses the connection, the edge may safely try another
 * replica. It learns this from `undelivered`; an edge before 0.13.0 expects an empty response
 * instead. */
static const char hosts[] =
    "  timeout client 1h\n" /* the edge's timeouts decide */
    "  timeout http-keep-alive 1h\n"
    "  option idle-close-on-response\n"
    "  http-request set-var(txn.port) req.hdr(x-flylight-copy),field(2,-),add(0)\n"
    "  http-request reject unless { var(txn.port) -m int %u:%u }\n"
    "  http-request set-dst str(%s)\n"
    "  http-request set-dst-port var(txn.port)\n"
    "  use_backend here_h2 if { req.hdr(x-flylight-copy) -m end -- -h }\n"
    "  use_backend here if { req.hdr(x-flylight-copy) -m end -- -r }\n"
    "  default_backend here_for_old_edges\n"
    "defaults vms from all\n"
    "  timeout server 1h\n"
    "  retries 0\n"
    "  http-reuse never\n" /* a connection to a VM closes with the edge's connection */
    "  http-error status 502 content-type text/html file 503.html\n"
    "  http-error status 504 content-type text/html file 503.html\n"
    "backend here from vms\n"
    "  errorfile 503 undelivered.http\n"
    "  server vm 0.0.0.0:0\n"
    "backend here_h2 from vms\n"
    "  errorfile 503 undelivered.http\n"
    "  server vm 0.0.0.0:0 proto h2\n"
    "backend here_for_old_edges from vms\n"
    "  errorfile 503 /dev/null\n"
    "  server vm 0.0.0.0:0\n";

/* Of the statuses on which HAProxy can retry, 425 says that the request was not processed. */
static const char undelivered[] = "HTTP/1.1 425 Too Early\r\n"
                                  "x-flylight-undelivered: 1\r\n"
                                  "content-length: 0\r\n"
                                  "connection: close\r\n\r\n";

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
    "  http-response return status 503 content-type text/html file 503.html if "
    "{ status 425 } { res.hdr(x-flylight-undelivered) -m found }\n" SET_HOST LAN_RULES
    "  http-request del-header x-forwarded -m beg\n"
    "  http-request del-header x_forwarded -m beg\n" /* the same to many programs */
    "  http-request del-header forwarded\n"
    "  http-request set-header x-real-ip %%[src]\n"
    "  option forwardfor\n"
    "  http-request set-header x-forwarded-proto %%[ssl_fc,iif(https,http)]\n"
    "  http-request set-header x-forwarded-host %%[req.hdr(host)]\n" SET_POOL;

/* Follows the rules for the domains of apps, which may also set txn.pool.
 *
 * If a program closes its connection without a response, HAProxy tells an HTTP/2 client that the
 * request was not processed (REFUSED_STREAM), and the client repeats it. HAProxy sends 502 only for
 * the first request of an HTTP/1 connection, so the backend `once` gives each request that may
 * change something a new connection to the inner frontend, while connections are plentiful. */
static const char names_routes[] =
    "  use_backend once if { fc_http_major 2 } !{ method GET HEAD OPTIONS } "
    "{ var(txn.pool) -m found } !{ req.hdr(content-type) -m beg application/grpc } "
    "{ fe_conn lt %u } { be_conn(once) lt %u }\n"
    "  use_backend gzip if { req.hdr(accept-encoding) -m beg gzip } { var(txn.pool) -m found } "
    "!{ req.hdr(upgrade) -m found } !{ req.hdr(content-type) -m beg application/grpc } "
    "!{ req.hdr(accept) -m beg text/event-stream } { be_conn(gzip) lt %u }\n" USE_POOL
    "backend nobody from all\n"
    "  http-request return status 200 content-type text/plain string %s if "
    "{ var(txn.host) -m str " HAPROXY_OWN_NAME " }\n"
    "  http-request return status 404 content-type text/html lf-file 404.html\n";

/* HAProxy 2.6 holds back the end of each part that it compresses, and decides to compress before
 * any response rule runs. So these requests pass a second frontend, which marks responses of
 * unknown length as already encoded. */
static const char inner_backend[] =
    "backend %s from all\n"
    "  timeout server 1h\n"
    "  compression algo gzip\n"
    "  compression type text/html text/css text/plain text/javascript application/javascript "
    "application/json image/svg+xml\n"
    "  http-response del-header content-encoding if { res.hdr(content-encoding) -m str streamed }\n"
    "  http-error status 502 content-type text/html file 503.html\n"
    "  http-error status 503 content-type text/html file 503.html\n"
    "  http-error status 504 content-type text/html file 503.html\n"
    "  %s\n"
    "  server inner unix@gzip.sock pool-max-conn %u pool-purge-delay 1s\n";

/* It looks the host up again, because the request may come from the HAProxy of an earlier node,
 * whose backends have other numbers. The rules for domains and USE_POOL follow. */
static const char inner_frontend[] =
    "frontend gzip_inner from all\n"
    "  bind unix@gzip.sock mode 600\n"
    "  timeout client 1h\n"
    "  timeout http-keep-alive 1h\n"
    "  option idle-close-on-response\n"
    "  http-response set-header content-encoding streamed unless "
    "{ res.hdr(content-length) -m found } || { res.hdr(content-encoding) -m found }\n" SET_HOST
        SET_POOL;

/* Precedes the backends of the names. */
static const char copies[] =
    "defaults copies from all\n"
    "  timeout connect %dms\n"
    "  timeout server 1h\n"         /* exports take their time, and streams of events rest */
    "  retry-on conn-failure 425\n" /* not on an empty response: the request may have crashed it */
    /* Retrying on 425 copies every request, and only another host's proxy needs it. */
    "  http-request disable-l7-retry unless { be_name,map(remote.map) -m found }\n"
    "  http-send-name-header x-flylight-copy\n"
    "  http-error status 502 content-type text/html file 503.html\n"
    "  http-error status 503 content-type text/html file 503.html\n"
    "  http-error status 504 content-type text/html file 503.html\n";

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

static FILE *begin(int dir, const char *name)
{
    int fd = openat(dir, name, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    FILE *file = fd >= 0 ? fdopen(fd, "w") : NULL;

    if (file == NULL && fd >= 0) {
        (void)close(fd);
    }
    return file;
}

/* Whether all of it was taken. */
static bool end(FILE *file)
{
    bool written = file != NULL && ferror(file) == 0;

    return file != NULL && fclose(file) == 0 && written;
}

static bool write_text(int dir, const char *name, const char *text)
{
    FILE *file = begin(dir, name);

    if (file != NULL) {
        (void)fputs(text, file);
    }
    return end(file);
}

static bool write_domains(const struct config_names *names, int dir)
{
    FILE *file = begin(dir, "domains");

    if (file != NULL) {
        (void)fputs("localhost\nlocal\n", file);
        for (uint32_t i = 0; i < names->domain_count; i++) {
            (void)fprintf(file, "%s\n", names->domains[i]);
        }
    }
    return end(file);
}

/* `setting` is lan-networks. */
static bool write_lan_map(const char *setting, int dir)
{
    const char *lists[] = {LAN_RANGES, setting[0] != '\0' ? setting : NULL};
    FILE *file = begin(dir, "lan.map");
    char network[CONFIG_ADDRESS_TEXT_SIZE];
    bool fits = false;

    for (size_t i = 0; i < sizeof lists / sizeof lists[0] && file != NULL; i++) {
        while (config_next_part(&lists[i], network, sizeof network, &fits)) {
            (void)fprintf(file, "%s lan\n", network);
        }
    }
    return end(file);
}

static bool write_map(int dir, const struct plan *plan)
{
    FILE *file = begin(dir, "names.map");

    for (uint32_t i = 0; i < plan->backend_count && file != NULL; i++) {
        if (plan->backends[i].mapped) {
            (void)fprintf(file, "%s b%u\n", plan->backends[i].name, i);
        }
    }
    return end(file);
}

static bool write_remote_map(int dir, const struct plan *plan)
{
    FILE *file = begin(dir, "remote.map");
    uint32_t count = 0;
    const struct plan_entry *entries = plan_entries(plan, &count);
    uint32_t last = PLAN_NAMES_MAX;

    for (uint32_t i = 0; i < count && file != NULL; i++) {
        if (entries[i].copy.tls_port != 0 && entries[i].backend != last) {
            last = entries[i].backend;
            (void)fprintf(file, "b%u 1\n", last);
        }
    }
    return end(file);
}

static void write_backend(FILE *file, uint32_t number, const struct plan_entry *entries,
                          uint32_t count)
{
    char name[HAPROXY_SERVER_NAME_SIZE];
    char server[HAPROXY_SERVER_SIZE];

    (void)fprintf(file, "backend b%u from copies\n", number);
    for (uint32_t i = 0; i < count && entries[i].backend == number; i++) {
        if (entries[i].told == PLAN_SERVES) {
            haproxy_server_name(entries[i].server, &entries[i].copy, name);
            haproxy_server(&entries[i].copy, server);
            (void)fprintf(file, "  server %s %s\n", name, server);
        }
    }
}

/* After plan_begin, the entries of one backend are adjacent, and exactly those backends are
 * mapped. */
static void write_backends(FILE *file, const struct plan *plan, uint32_t backends)
{
    uint32_t count = 0;
    const struct plan_entry *entries = plan_entries(plan, &count);

    (void)fprintf(file, copies, HAPROXY_CONNECT_MS);
    for (uint32_t i = 0; i < count; i++) {
        if (i == 0 || entries[i].backend != entries[i - 1].backend) {
            write_backend(file, entries[i].backend, entries + i, count - i);
        }
    }
    for (uint32_t i = 0; i < backends; i++) {
        if (!plan->backends[i].mapped) {
            write_backend(file, i, NULL, 0);
        }
    }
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

/* Connections that visitors cannot use: HAProxy's own, and those to the frontend gzip_inner. */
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
    FILE *file = begin(dir, "haproxy.cfg");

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
        (void)fprintf(file, hosts, c->vm_port_min, c->vm_port_max, c->vm_host);
    }
    if (c->names.on) {
        begin_frontend(file, "names");
        for (size_t i = 0; i < layout->listeners.count; i++) {
            write_bind(file, &layout->listeners.addresses[i], "");
        }
        domain_proxy_put_first(layout->domains, file);
        (void)fprintf(file, names_rules);
        domain_proxy_put_last(layout->domains, file);
        (void)fprintf(file, names_routes, haproxy_connections_max() / 2,
                      haproxy_connections_max() / 4, spare_connections() / 2, c->cluster);
        (void)fprintf(file, inner_backend, "gzip", "http-reuse safe", spare_connections() / 4);
        (void)fprintf(file, inner_backend, "once", "option http-server-close", 0U);
        (void)fputs(inner_frontend, file);
        domain_proxy_put_routes(layout->domains, file);
        (void)fprintf(file, USE_POOL);
        write_backends(file, plan, layout->backends);
    }
    return end(file);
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
    if (status == FLY_OK &&
        !(write_text(dir, "node.pem", own) && write_text(dir, "ca.pem", c->tls->ca) &&
          write_text(dir, "names.pem", domain ? text : own))) {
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
        !(write_text(dir, "404.html", not_found) && write_text(dir, "503.html", not_healthy) &&
          write_text(dir, "undelivered.http", undelivered) && write_domains(&config->names, dir) &&
          write_lan_map(config->settings->lan_networks, dir) && write_map(dir, plan) &&
          write_remote_map(dir, plan) && write_configuration(config, dir, plan, layout))) {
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
