/* haproxy_hosts - the frontend through which edges reach the VMs of this host. */
#include "node/net/proxy/haproxy_parts.h"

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

void haproxy_put_hosts(FILE *file, const struct haproxy_config *config)
{
    (void)fprintf(file, hosts, config->vm_port_min, config->vm_port_max, config->vm_host);
}

bool haproxy_write_hosts(int dir)
{
    return haproxy_write_text(dir, "undelivered.http", undelivered);
}
