/*
 * node_post - what the pollers' threads do for a node: post and return (DESIGN 8). Nothing here may
 * wait or look at anything that belongs to the loop. Health, reflection and metrics never get to
 * the loop: the RPC layer answers them (node_builtin.c).
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "node/auth/shared_gate.h"
#include "node/cluster/peers/answer.h"
#include "node/cluster/peers/peer.h"
#include "node/loop/features.h"
#include "node/loop/node_gateways.h"
#include "node/loop/node_parts.h"
#include "node/telemetry/monitor.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/rpc/methods.h"
#include "proto/rpc/server.h"

enum { HANDSHAKE_GRACE_MS = 8000 }; /* a long round trip, and a few lost packets */

static void shed(struct rpc_call *call)
{
    struct refusal r;

    refusal_set(&r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_OVERLOADED, true,
                "try again in a moment",
                "this node has too many calls waiting: nothing was changed");
    refusal_turn_away(call, &r);
}

static void on_call(void *user, struct rpc_call *call)
{
    struct node *n = user;
    unsigned flags = rpc_call_method(call)->flags;

    enum mail_lane lane = (flags & RPC_FINISH) != 0 ? MAIL_FINISH : MAIL_START;
    if (!mailbox_post(&n->mailbox, lane, MAIL_CALL, call)) {
        shed(call);
    }
}

static void on_hello(void *user, struct rpc_hello *hello)
{
    struct node *n = user;

    if (!mailbox_post(&n->mailbox, MAIL_CONTROL, MAIL_HELLO, hello)) {
        rpc_hello_refuse(hello, FLY_RESOURCE_EXHAUSTED, "too many connections are being opened",
                         (struct fly_bytes){.size = 0});
    }
}

static void on_cancel(void *user, struct rpc_call *call)
{
    struct node *n = user;
    const struct front_method *row = node_find_method(rpc_call_method(call));

    if (row != NULL && row->cancel != NULL) { /* a launch goes on to its end */
        rpc_call_hold(call);
        (void)mailbox_post(&n->mailbox, MAIL_CONTROL, MAIL_CANCEL, call);
    }
}

static void on_writable(void *user, struct rpc_call *call)
{
    struct node *n = user;

    rpc_call_hold(call);
    (void)mailbox_post(&n->mailbox, MAIL_CONTROL, MAIL_WRITABLE, call);
}

static void on_ended(void *user, const struct rpc_call *call, enum fly_status status,
                     int64_t taken_us)
{
    front_ended(((struct node *)user)->front, call, status, taken_us);
}

static void on_peer_gone(void *user, void *peer)
{
    struct node *n = user;

    (void)mailbox_post(&n->mailbox, MAIL_CONTROL, MAIL_PEER_GONE, peer);
}

/* Off loopback there is only TLS. */
static void url_of(const struct node *n, char out[static CONFIG_TEXT_SIZE])
{
    char address[CONFIG_ADDRESS_TEXT_SIZE];

    if (n->run == NULL) {
        (void)fly_copy_string(out, CONFIG_TEXT_SIZE, n->config->rpc);
        return;
    }
    config_address_format(n->run->rpc.host, n->run->rpc.port, address);
    (void)snprintf(out, CONFIG_TEXT_SIZE, "%s://%s", n->run->rpc.loopback ? "tcp" : "tls+tcp",
                   address);
}

/* Who may call what the RPC layer answers; the loop asks for the rest (front_call). */
static enum fly_status on_allow(void *user, const struct rpc_call *call, struct fly_error *error)
{
    struct node *n = user;
    const struct peer *peer = rpc_call_peer(call);
    const struct front_method *row = node_find_method(rpc_call_method(call));
    struct gate_refusal why;
    enum fly_status status =
        method_permits_builtin(peer, row, fly_clock_boot_ms() + atomic_load(&n->clock_ms), &why);

    if (status == FLY_OK && !row->open && peer->kind == PEER_USER) {
        status = shared_gate_revoked(n->gate, &peer->user, &why);
    }
    *error = why.error;
    return status;
}

/* The methods of this node's features, but those of services that the RPC layer answers. */
static size_t own_methods(const struct node *n, const struct rpc_method **out)
{
    size_t count = 0;

    FLY_CHECK(rpc_method_count <= METHODS_MAX);
    for (size_t i = 0; i < rpc_method_count; i++) {
        if (!node_builtin_answers(n, rpc_methods[i]) && node_find_method(rpc_methods[i]) != NULL) {
            out[count++] = rpc_methods[i];
        }
    }
    return count;
}

enum fly_status node_listen(struct node *n, struct fly_error *error)
{
    char url[CONFIG_TEXT_SIZE];
    const char *const urls[] = {url, FRONT_INSIDE_URL};
    const struct rpc_tls tls = {.ca_pem = n->identity.tls.ca,
                                .cert_pem = n->identity.tls.certificate,
                                .key_pem = n->identity.tls.key};
    enum fly_status status = node_builtin_make(n, error);

    if (status != FLY_OK) {
        return status;
    }
    struct rpc_server_config config = {
        .urls = urls,
        .url_count = FLY_ARRAY_COUNT(urls),
        .tls = &tls,
        .methods = n->methods,
        .method_count = own_methods(n, n->methods),
        .services = n->builtin.services,
        .service_count = NODE_SERVICES,
        .workers = 1, /* descriptions and metrics may take a while to write down */
        .queue_max = BUILTIN_QUEUE_MAX,
        .tenant_calls_max = TENANT_CALLS_MAX,
        .out_total_max = OUT_TOTAL_MAX,
        .tenant_out_max = TENANT_OUT_MAX,
        .user = n,
        .on_allow = on_allow,
        .on_hello = on_hello,
        .on_call = on_call,
        .on_cancel = on_cancel,
        .on_writable = on_writable,
        .on_peer_gone = on_peer_gone,
        .on_ended = on_ended,
        .connections_max = n->shares.rpc,
        .handshake_grace_ms = HANDSHAKE_GRACE_MS,
    };
    PLATFORM_CALL(n->hooks, configure_server, &config);
    url_of(n, url);
    status = rpc_server_create(&n->server, &config, error);
    if (status == FLY_UNAVAILABLE) {
        const struct fly_error why = *error;
        return fly_error_set(error, status, "%s; choose another port with --rpc ADDR:PORT",
                             why.text);
    }
    if (status == FLY_OK) {
        folder_tell(&n->identity.folder, rpc_server_url(n->server, 0));
        status = front_watch_node(n->front, n->config->status, n->server, error);
    }
    if (status == FLY_OK) { /* last, since their default ports yield to other listeners */
        status = node_gateways_open(n, FRONT_INSIDE_URL, &tls, error);
    }
    return status;
}
