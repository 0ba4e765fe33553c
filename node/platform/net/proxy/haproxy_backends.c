/* haproxy_backends - the backend of each name with its replicas, and how it compresses. */
#include "node/platform/net/proxy/domain_proxy_hooks.h"
#include "node/platform/net/proxy/haproxy_parts.h"
#include "node/platform/net/proxy/targets.h"

/* Precedes the backends of the names. */
static const char copies[] =
    "defaults copies from all\n"
    "  timeout connect %dms\n"
    "  timeout server 1h\n"         /* exports take their time, and streams of events rest */
    "  retry-on conn-failure 425\n" /* not on an empty response: the request may have crashed it */
    /* Retrying on 425 copies every request, and only another host's proxy needs it. */
    "  http-request disable-l7-retry unless { be_name,map(remote.map) -m found }\n"
    "  http-send-name-header x-flylight-copy\n" HAPROXY_ERROR_PAGES;

/* The way to the node's sockets (targets.h). Each is a server that only its name selects. HAProxy
 * does not pause between its attempts at a Unix socket, so Lua waits for a node that restarts. */
static const char node_sockets[] = "listen node from all\n"
                                   "  bind unix@" HAPROXY_NODE_SOCKET " mode 600\n"
                                   "  timeout client 1h\n"
                                   "  timeout server 1h\n"
                                   ".if feature(LUA)\n"
                                   "  http-request lua.await_node\n"
                                   ".endif\n"
                                   "  option http-server-close\n"
                                   "  option idle-close-on-response\n" HAPROXY_ERROR_PAGES
                                   "  use-server %[req.hdr(x-flylight-copy),field(2,-)] if TRUE\n";

#define COMPRESSED_TYPES(separator)                                                                \
    "text/html" separator "text/css" separator "text/plain" separator "text/javascript" separator  \
    "application/javascript" separator "application/json" separator "image/svg+xml\n"

/* HAProxy 2.6 holds back the end of each part that it compresses, so a response of unknown length
 * must not be compressed. HAProxy decides that before any http-response rule runs. Only
 * tcp-response rules run earlier, and there only Lua can mark the response as already encoded. */
static const char compression[] =
    ".if feature(LUA)\n"
    "  compression algo gzip\n"
    "  compression type " COMPRESSED_TYPES(" ") "  tcp-response inspect-delay 1h\n"
                                                "  http-response del-header content-encoding if { "
                                                "res.hdr(content-encoding) -m str streamed }\n"
                                                ".endif\n";

static const char script[] =
    "core.register_action('mark_stream', {'tcp-res'}, function(txn)\n"
    "  txn.http:res_set_header('content-encoding', 'streamed')\n"
    "  return act.CONTINUE\n"
    "end)\n"
    "core.register_action('await_response', {'tcp-res'}, function(txn)\n"
    "  if txn.res:input() == 0 and txn.res:may_recv() then return act.YIELD end\n"
    "  return act.CONTINUE\n" /* without a result, HAProxy reads the previous one again */
    "end)\n"
    "local function await(socket)\n"
    "  return function()\n"
    "    for _ = 1, 240 do\n"
    "      local probe = core.tcp()\n"
    "      local listens = probe:connect('unix@' .. socket)\n"
    "      probe:close()\n"
    "      if listens then return end\n"
    "      core.msleep(250)\n"
    "    end\n"
    "  end\n"
    "end\n"
    "core.register_action('await_node', {'http-req'}, await('" PROXY_TARGETS_PROBE "'))\n"
    "core.register_action('await_passthrough', {'tcp-req'}, "
    "await('" DOMAIN_PASSTHROUGH_SOCKET "'))\n";

/* Version 2.6 ignores these rules in a defaults section. While a condition waits for the response,
 * a server's close reaches the visitor, even if the request is retried. So where a 425 may arrive,
 * an action waits instead. mark_stream crashes HAProxy if no response has arrived, which the
 * condition on the type rules out. */
static const char stream_rule[] =
    ".if feature(LUA)\n"
    "  tcp-response content lua.await_response if { be_name,map(remote.map) -m found }\n"
    "  tcp-response content lua.mark_stream if !{ res.hdr(content-length) -m found } "
    "{ res.hdr(content-type) -i -m beg -f compressed } !{ res.hdr(content-encoding) -m found }\n"
    ".endif\n";

static bool write_map(int dir, const struct plan *plan)
{
    FILE *file = haproxy_begin_file(dir, "names.map");

    for (uint32_t i = 0; i < plan->backend_count && file != NULL; i++) {
        if (plan->backends[i].mapped) {
            (void)fprintf(file, "%s b%u\n", plan->backends[i].name, i);
        }
    }
    return haproxy_end_file(file);
}

static bool write_remote_map(int dir, const struct plan *plan)
{
    FILE *file = haproxy_begin_file(dir, "remote.map");
    uint32_t count = 0;
    const struct plan_entry *entries = plan_entries(plan, &count);
    uint32_t last = PLAN_NAMES_MAX;

    for (uint32_t i = 0; i < count && file != NULL; i++) {
        if (entries[i].copy.tls_port != 0 && entries[i].backend != last) {
            last = entries[i].backend;
            (void)fprintf(file, "b%u 1\n", last);
        }
    }
    return haproxy_end_file(file);
}

bool haproxy_write_backends(int dir, const struct plan *plan)
{
    return write_map(dir, plan) && write_remote_map(dir, plan) &&
           haproxy_write_text(dir, "compressed", COMPRESSED_TYPES("\n")) &&
           haproxy_write_text(dir, HAPROXY_SCRIPT, script);
}

static void write_backend(FILE *file, const struct domain_proxy *domains, uint32_t number,
                          const struct plan_entry *entries, uint32_t count)
{
    char name[HAPROXY_SERVER_NAME_SIZE];
    char server[HAPROXY_SERVER_SIZE];

    (void)fprintf(file, "backend b%u from copies\n", number);
    (void)fputs(stream_rule, file);
    domain_proxy_put_backend(domains, file);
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
void haproxy_put_backends(FILE *file, const struct plan *plan, const struct haproxy_layout *layout)
{
    uint32_t count = 0;
    const struct plan_entry *entries = plan_entries(plan, &count);

    (void)fputs(node_sockets, file);
    for (uint32_t i = 0; i < count; i++) {
        const struct plan_copy *copy = &entries[i].copy;
        if (copy->way == PLAN_SOCKET) {
            (void)fprintf(file, "  server %s unix@%s weight 0\n", copy->name, copy->name);
        }
    }
    (void)fprintf(file, copies, HAPROXY_CONNECT_MS);
    (void)fputs(compression, file);
    domain_proxy_put_backend_defaults(layout->domains, file);
    for (uint32_t i = 0; i < count; i++) {
        if (i == 0 || entries[i].backend != entries[i - 1].backend) {
            write_backend(file, layout->domains, entries[i].backend, entries + i, count - i);
        }
    }
    for (uint32_t i = 0; i < layout->backends; i++) {
        if (!plan->backends[i].mapped) {
            write_backend(file, layout->domains, i, NULL, 0);
        }
    }
}
