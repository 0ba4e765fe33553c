/*
 * front_trace - Trace: what one request led to at each node, and how long that took.
 *
 * Each node remembers the calls that ended there (steps.h). An edge asks all that live, and puts
 * their answers together; who is silent is named.
 */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "fly/v1/slice.rpc.h"
#include "node/server/forward.h"
#include "node/server/handler.h"
#include "node/server/steps.h"
#include "node/telemetry/monitor.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"

enum { NODE_MS = 1500, ALL_MAX = 1024, SILENT_MAX = DIRECTORY_MEMBERS_MAX };

struct found_step {
    Fly__V1__TraceStep pb;
    char node[NODE_NAME_SIZE];
    char method[96];
};

struct gathering {
    struct front *front;
    uint64_t cookie;
    struct fanout fan;
    size_t count;
    struct found_step steps[ALL_MAX];
    size_t silent_count;
    char silent[SILENT_MAX][NODE_NAME_SIZE];
    size_t trace_count;
    uint8_t traces[STEPS_TRACES_MAX][16];
};

void front_ended(struct front *f, const struct rpc_call *call, enum fly_status status,
                 int64_t taken_us)
{
    const struct peer *peer = rpc_call_peer(call);
    const struct step_taken step = {.trace = *rpc_call_trace(call),
                                    .method = rpc_call_method(call)->name,
                                    .status = status,
                                    .begun_us = fly_clock_wall_ms() * 1000 - taken_us,
                                    .taken_us = taken_us};

    steps_put(f->steps, &step);
    if (f->config.log_requests) {
        const char *who = peer == NULL              ? ""
                          : peer->kind == PEER_USER ? peer->user.subject
                                                    : peer->node.name;
        const struct fly_field fields[] = {
            F_STR("method", step.method), F_STR("status", fly_status_name(status)),
            F_I64("us", taken_us), F_STR("by", who), F_STR("remote", rpc_call_remote(call))};
        call_log(FLY_LOG_INFO, "request", fields, FLY_ARRAY_COUNT(fields), call);
    }
}

/* --- one node --- */

static void point_at(uint8_t (*ids)[16], size_t count, ProtobufCBinaryData *out)
{
    for (size_t i = 0; i < count; i++) {
        out[i] = (ProtobufCBinaryData){sizeof ids[i], ids[i]};
    }
}

static void here(struct front *f, struct rpc_call *call, ProtobufCBinaryData trace, uint64_t vm)
{
    uint8_t ids[STEPS_TRACES_MAX][16];
    ProtobufCBinaryData traces[STEPS_TRACES_MAX];
    static struct step_taken taken[STEPS_FOUND_MAX]; /* the loop's thread only */
    static Fly__V1__TraceStep steps[STEPS_FOUND_MAX];
    Fly__V1__TraceStep *pointers[STEPS_FOUND_MAX];
    Fly__V1__TraceReply reply = FLY__V1__TRACE_REPLY__INIT;

    reply.n_steps = trace.len == 16 ? steps_find(f->steps, trace.data, taken) : 0;
    for (size_t i = 0; i < reply.n_steps; i++) {
        steps[i] = (Fly__V1__TraceStep)FLY__V1__TRACE_STEP__INIT;
        steps[i].node = (char *)(uintptr_t)f->config.node_name;
        steps[i].method = (char *)(uintptr_t)taken[i].method;
        steps[i].status = (uint32_t)taken[i].status;
        steps[i].begun_at_us = taken[i].begun_us;
        steps[i].taken_us = taken[i].taken_us;
        pointers[i] = &steps[i];
    }
    reply.steps = pointers;
    reply.n_traces = steps_find_vm(f->steps, vm, ids);
    reply.traces = traces;
    point_at(ids, reply.n_traces, traces);
    rpc_call_reply(call, &reply.base);
}

/* --- all of them --- */

static void add(struct gathering *g, const char *node, const char *method, uint32_t status,
                int64_t begun_us, int64_t taken_us)
{
    if (g->count == ALL_MAX) {
        return;
    }
    struct found_step *s = &g->steps[g->count++];
    s->pb = (Fly__V1__TraceStep)FLY__V1__TRACE_STEP__INIT;
    (void)snprintf(s->node, sizeof s->node, "%s", node);
    (void)snprintf(s->method, sizeof s->method, "%s", method);
    s->pb.status = status;
    s->pb.begun_at_us = begun_us;
    s->pb.taken_us = taken_us;
}

static int in_time(const void *a, const void *b)
{
    const struct found_step *x = a;
    const struct found_step *y = b;

    return x->pb.begun_at_us < y->pb.begun_at_us ? -1 : x->pb.begun_at_us > y->pb.begun_at_us;
}

static void on_all_replies(struct fanout *fan)
{
    struct gathering *g = FLY_CONTAINER(fan, struct gathering, fan);
    Fly__V1__TraceReply reply = FLY__V1__TRACE_REPLY__INIT;
    Fly__V1__TraceStep *steps[ALL_MAX];
    char *silent[SILENT_MAX];
    ProtobufCBinaryData traces[STEPS_TRACES_MAX];

    struct rpc_call *call = front_slot_give(&g->front->served, g->cookie);
    qsort(g->steps, g->count, sizeof *g->steps, in_time);
    for (size_t i = 0; i < g->count; i++) {
        g->steps[i].pb.node = g->steps[i].node;
        g->steps[i].pb.method = g->steps[i].method;
        steps[i] = &g->steps[i].pb;
    }
    for (size_t i = 0; i < g->silent_count; i++) {
        silent[i] = g->silent[i];
    }
    reply.steps = steps;
    reply.n_steps = g->count;
    reply.silent = silent;
    reply.n_silent = g->silent_count;
    reply.traces = traces;
    reply.n_traces = g->trace_count;
    point_at(g->traces, g->trace_count, traces);
    if (call != NULL) {
        rpc_call_reply(call, &reply.base);
    }
    free(g);
}

static void add_silent(struct gathering *g, const char *node)
{
    if (g->silent_count < SILENT_MAX) {
        (void)snprintf(g->silent[g->silent_count++], NODE_NAME_SIZE, "%s", node);
    }
}

static void on_reply(struct fanout *fan, uint64_t context, const struct rpc_reply *reply)
{
    struct gathering *g = FLY_CONTAINER(fan, struct gathering, fan);
    const struct directory *d = g->front->config.directory;

    if (reply->status == FLY_OK) {
        const Fly__V1__TraceReply *r = (const Fly__V1__TraceReply *)reply->message;
        for (size_t i = 0; i < r->n_steps; i++) {
            const Fly__V1__TraceStep *s = r->steps[i];
            add(g, s->node, s->method, s->status, s->begun_at_us, s->taken_us);
        }
        for (size_t i = 0; i < r->n_traces && g->trace_count < STEPS_TRACES_MAX; i++) {
            if (r->traces[i].len == sizeof g->traces[0]) {
                memcpy(g->traces[g->trace_count++], r->traces[i].data, sizeof g->traces[0]);
            }
        }
    } else {
        add_silent(g, context < d->member_count ? d->members[context].credential.name : "a node");
    }
}

static void everywhere(struct front *f, struct rpc_call *call, const Fly__V1__TraceRequest *q,
                       uint64_t vm)
{
    static struct step_taken taken[STEPS_FOUND_MAX]; /* the loop's thread only */
    const struct directory *d = f->config.directory;
    uint64_t cookie = front_slot_take(&f->served, call);
    struct gathering *g = cookie != 0 ? calloc(1, sizeof *g) : NULL;

    if (cookie == 0) {
        front_refuse_overloaded(call, "calls");
        return;
    }
    FLY_CHECK(g != NULL);
    g->front = f;
    g->cookie = cookie;
    g->fan = fanout_begin(f, on_reply, on_all_replies);
    g->trace_count = steps_find_vm(f->steps, vm, g->traces);
    size_t own = vm == 0 ? steps_find(f->steps, q->trace.data, taken) : 0;
    for (size_t i = 0; i < own; i++) {
        add(g, f->config.node_name, taken[i].method, (uint32_t)taken[i].status, taken[i].begun_us,
            taken[i].taken_us);
    }
    for (uint32_t i = 0; f->config.links != NULL && i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if (m->self || m->state != GOSSIP_ALIVE) {
            continue;
        }
        const struct remote_call remote = {
            .to = m, .method = &rpc_slice_trace, .request = &q->base, .timeout_ms = NODE_MS};
        if (!fanout_send(&g->fan, &remote, i)) {
            add_silent(g, m->credential.name);
        }
    }
    fanout_release(&g->fan);
}

static void trace_node(struct front *f, const struct front_request *in)
{
    const Fly__V1__TraceRequest *q = in->message;
    uint64_t vm = 0;

    (void)vmid_parse(q->vm, &vm);
    here(f, in->call, q->trace, vm);
}

static void trace_cluster(struct front *f, const struct front_request *in)
{
    const Fly__V1__TraceRequest *q = in->message;
    uint64_t vm = 0;

    (void)vmid_parse(q->vm, &vm);
    if (q->trace.len != (vm == 0 ? 16 : 0)) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                        NULL, "a 16-byte trace id or a VM id is required");
    } else {
        everywhere(f, in->call, q, vm);
    }
}

const struct front_method trace_methods[] = {
    {&rpc_edge_trace, .scope = TOKEN_SCOPE_READ, .route = ROUTE_EDGE, .handle = trace_cluster},
    {&rpc_slice_trace, .roles = NODE_ROLE_EDGE, .handle = trace_node},
    {.method = NULL},
};
