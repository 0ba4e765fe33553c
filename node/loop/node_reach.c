/*
 * node_reach - Admin.Reach: a node probes the ports of a machine that is about to join.
 */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/admin.rpc.h"
#include "node/loop/node_parts.h"
#include "node/server/forward.h"
#include "node/server/front_timers.h"
#include "node/server/handler.h"
#include "proto/base/check.h"
#include "proto/rpc/port_probe.h"

enum { REACH_PORTS_MAX = 8, FORWARD_MS = 2 * PORT_PROBE_MS };

struct reach {
    struct front_timer timer;
    uint64_t cookie; /* of the call, in front.served */
    unsigned polls;
    size_t count;
    struct port_probe probes[REACH_PORTS_MAX];
};

static void refuse(struct rpc_call *call, enum fly_status status, const char *message)
{
    front_turn_away(call, status, FLY__V1__REASON__REASON_NONE, status == FLY_UNAVAILABLE, NULL,
                    "%s", message);
}

static void answer(struct front *f, struct reach *reach, struct rpc_call *call)
{
    const struct node *n = f->config.agent_user;
    Fly__V1__ReachReply reply = FLY__V1__REACH_REPLY__INIT;
    Fly__V1__PortResult results[REACH_PORTS_MAX];
    Fly__V1__PortResult *pointers[REACH_PORTS_MAX];
    struct gossip_thread_counters counters = {0};

    for (size_t i = 0; i < reach->count; i++) {
        fly__v1__port_result__init(&results[i]);
        results[i].state = reach->probes[i].state;
        results[i].source = reach->probes[i].source;
        pointers[i] = &results[i];
    }
    if (n->gossip != NULL) {
        gossip_thread_counters(n->gossip, &counters);
    }
    reply.n_results = reach->count;
    reply.results = pointers;
    reply.foreign_datagrams = counters.gossip.refused_seal;
    reply.wall_ms = host_now().wall_ms;
    rpc_call_reply(call, &reply.base);
}

static void poll_probes(struct front *f, struct front_timer *timer)
{
    struct reach *reach = FLY_CONTAINER(timer, struct reach, timer);
    bool ended = true;

    for (size_t i = 0; i < reach->count; i++) {
        ended = port_probe_poll(&reach->probes[i]) && ended;
    }
    if (!ended && !f->stopping && ++reach->polls < PORT_PROBE_MS / PORT_PROBE_POLL_MS) {
        front_timer_set(f, timer, PORT_PROBE_POLL_MS, poll_probes);
        return;
    }
    struct rpc_call *call = front_slot_give(&f->served, reach->cookie);
    if (call != NULL && f->stopping) {
        front_refuse_away(call);
    } else if (call != NULL) {
        answer(f, reach, call);
    }
    for (size_t i = 0; i < reach->count; i++) {
        port_probe_stop(&reach->probes[i]);
    }
    free(reach);
}

static bool is_valid(const Fly__V1__ReachRequest *q)
{
    struct sockaddr_storage address;
    socklen_t size = 0;

    for (size_t i = 0; i < q->n_ports; i++) {
        if (q->ports[i]->port == 0 || q->ports[i]->port > UINT16_MAX) {
            return false;
        }
    }
    return q->n_ports <= REACH_PORTS_MAX && strlen(q->nonce) <= PORT_PROBE_NONCE_MAX &&
           strspn(q->nonce, "0123456789abcdef") == strlen(q->nonce) &&
           (q->n_ports == 0 || port_probe_address(q->address, 0, &address, &size));
}

static void start_probes(struct front *f, struct rpc_call *call, const Fly__V1__ReachRequest *q)
{
    const uint64_t cookie = front_slot_take(&f->served, call);

    if (cookie == 0) {
        front_refuse_overloaded(call, "calls");
        return;
    }
    struct reach *reach = calloc(1, sizeof *reach);
    FLY_CHECK(reach != NULL);
    reach->cookie = cookie;
    reach->count = q->n_ports;
    for (size_t i = 0; i < q->n_ports; i++) {
        port_probe_start(&reach->probes[i], q->address, (uint16_t)q->ports[i]->port,
                         q->ports[i]->udp, q->nonce);
    }
    front_timer_set(f, &reach->timer, 0, poll_probes);
}

static const struct gossip_member *alive_member(const struct directory *d, const char *name)
{
    for (uint32_t i = 0; i < d->member_count; i++) {
        if (d->members[i].state == GOSSIP_ALIVE &&
            strcmp(d->members[i].credential.name, name) == 0) {
            return &d->members[i];
        }
    }
    return NULL;
}

static void serve_reach(struct front *f, const struct front_request *in)
{
    const Fly__V1__ReachRequest *q = in->message;
    const struct peer *peer = rpc_call_peer(in->call);
    const bool forwarded = peer->kind == PEER_NODE;
    const struct gossip_member *node = alive_member(f->config.directory, q->node);
    const struct remote_call remote = {
        .to = node, .method = &rpc_admin_reach, .request = &q->base, .timeout_ms = FORWARD_MS};

    if (forwarded &&
        front_presented(f, in->call, TOKEN_SCOPE_ADMIN, q->token_hash, in->now) == NULL) {
        return;
    }
    if (!is_valid(q)) {
        refuse(
            in->call, FLY_INVALID_ARGUMENT,
            "a probe needs an IP address, at most 8 ports, and a nonce of at most 32 hex digits");
    } else if (forwarded || q->node[0] == '\0' || (node != NULL && node->self)) {
        start_probes(f, in->call, q);
    } else if (node == NULL) {
        refuse(in->call, FLY_NOT_FOUND, "no node of that name is alive");
    } else if (!front_forward(f, in->call, remote, front_relay)) {
        refuse(in->call, FLY_UNAVAILABLE, "that node is unreachable");
    }
}

const struct front_method reach_methods[] = {
    {&rpc_admin_reach, .scope = TOKEN_SCOPE_ADMIN, .roles = NODE_ROLE_EDGE, .handle = serve_reach},
    {.method = NULL},
};
