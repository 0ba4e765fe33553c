/* haproxy_hosts - the frontend through which edges reach the VMs of this host. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/net/proxy/haproxy_parts.h"
#include "node/platform/net/proxy/known_edges.h"
#include "node/platform/runtime/keeper/base/gate.h"
#include "node/platform/runtime/keeper/net/proxy_path.h"

#define ROUTED "{ var(txn.place) -m found }"
#define IN_MAP ",map(" HAPROXY_REPLICAS_MAP ") -m found }"
/* Until the node has written its map, that map leads to no replica either. */
#define UNKNOWN_EDGE "!{ var(sess.edge)" IN_MAP " { str(" KNOWN_EDGES_LISTED ")" IN_MAP
#define HTTP2 "{ req.hdr(x-flylight-copy) -m end -- -h }"

/* The edge sends its name for the server, which contains the VM's host port, or the VM and another
 * port of it. If that port refuses the connection, the edge may safely try another replica. It
 * learns this from `undelivered`. */
static const char hosts[] =
    "  timeout client 1h\n" /* the edge's timeouts decide */
    "  timeout http-keep-alive 1h\n"
    "  option idle-close-on-response\n"
    "  tcp-request session set-var-fmt(sess.edge) " KNOWN_EDGES_PREFIX "%%[ssl_c_s_dn(CN)]\n"
    "  http-request return status 425 hdr x-flylight-undelivered 1 if " UNKNOWN_EDGE "\n"
    "  http-request set-var(txn.key) req.hdr(x-flylight-copy),field(2,-)\n"
    "  http-request set-var(txn.place) var(txn.key),map(" HAPROXY_REPLICAS_MAP ")\n"
    "  http-request return status 425 hdr x-flylight-undelivered 1 if !" ROUTED
    " { var(txn.key) -m sub . }\n"
    "  http-request reject unless " ROUTED " || { var(txn.key),add(0) -m int %u:%u }\n"
    "  use_backend routed_other if " ROUTED " { var(txn.place) -m end other }\n"
    "  use_backend routed_h2 if " ROUTED " " HTTP2 "\n"
    "  use_backend routed if " ROUTED "\n"
    "  use_backend here_h2 if " HTTP2 "\n"
    "  default_backend here\n";

#define VM_DEFAULTS                                                                                \
    "  timeout server 1h\n"                                                                        \
    "  retries 0\n"                                                                                \
    "  http-reuse never\n" /* a connection to a VM closes with the edge's connection */            \
    "  http-error status 502 content-type text/html file 503.html\n"                               \
    "  http-error status 504 content-type text/html file 503.html\n"

static const char host_ports[] =
    "defaults host_ports from all\n" VM_DEFAULTS "  http-request set-dst str(%s)\n"
    "  http-request set-dst-port var(txn.key),add(0)\n"
    "backend here from host_ports\n"
    "  errorfile 503 undelivered.http\n"
    "  server vm 0.0.0.0:0\n"
    "backend here_h2 from host_ports\n"
    "  errorfile 503 undelivered.http\n"
    "  server vm 0.0.0.0:0 proto h2\n";

/* A connection to a sleeping replica stands only when its program has woken. */
static const char router[] = "defaults router from all\n" VM_DEFAULTS "  timeout connect %dms\n"
                             "  http-request set-dst var(txn.place),field(1,:)\n"
                             "  http-request set-dst-port var(txn.place),field(2,:)\n"
                             "backend routed from router\n"
                             "  errorfile 503 undelivered.http\n"
                             "  server vm 0.0.0.0:0 source " PROXY_WEB_SOURCE "\n"
                             "backend routed_h2 from router\n"
                             "  errorfile 503 undelivered.http\n"
                             "  server vm 0.0.0.0:0 source " PROXY_WEB_SOURCE " proto h2\n"
                             "backend routed_other from router\n"
                             "  errorfile 503 undelivered.http\n"
                             "  server vm 0.0.0.0:0 source " PROXY_OTHER_SOURCE "\n";

/* Of the statuses on which HAProxy can retry, 425 says that the request was not processed. */
static const char undelivered[] = "HTTP/1.1 425 Too Early\r\n"
                                  "x-flylight-undelivered: 1\r\n"
                                  "content-length: 0\r\n"
                                  "connection: close\r\n\r\n";

void haproxy_put_hosts(FILE *file, const struct haproxy_config *config)
{
    (void)fprintf(file, hosts, config->vm_port_min, config->vm_port_max);
    (void)fprintf(file, host_ports, config->vm_host);
    (void)fprintf(file, router, GATE_WAIT_MS);
}

bool haproxy_write_hosts(int dir, const struct haproxy_layout *layout)
{
    const char *replicas = layout->replicas;
    /* Edges go on using the previous map's ports while this node learns of its replicas. */
    const bool keeps = replicas == NULL && layout->takes_over &&
                       faccessat(dir, HAPROXY_REPLICAS_MAP, R_OK, 0) == 0;

    return haproxy_write_text(dir, "undelivered.http", undelivered) &&
           (keeps ||
            haproxy_write_text(dir, HAPROXY_REPLICAS_MAP, replicas != NULL ? replicas : ""));
}

bool haproxy_tell_hosts(int dir, const struct haproxy_layout *layout)
{
    if (layout->hosts.count == 0) {
        return true;
    }
    if (!haproxy_write_text(dir, HAPROXY_REPLICAS_MAP, layout->replicas)) {
        (void)unlinkat(dir, HAPROXY_REPLICAS_MAP, 0); /* the next node must not read a part */
    }
    return haproxy_replace_map(dir, HAPROXY_REPLICAS_MAP, layout->replicas);
}
