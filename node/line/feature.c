/* feature - the line of launches that wait for room, which the edge with the lowest id keeps. */
#include <stdlib.h>

#include "fly/v1/line.rpc.h"
#include "fly/v1/line_nodes.rpc.h"
#include "node/line/acting.h"
#include "node/line/feature_state.h"
#include "node/line/launches.h"
#include "node/line/waits.h"
#include "node/server/forward.h"
#include "node/server/version_gate.h"
#include "node/slice/host.h"
#include "proto/base/check.h"

enum {
    FORWARD_MS = 3000,
    WAITER_SCOPES = TOKEN_SCOPE_LAUNCH | TOKEN_SCOPE_RUN,
    LIST_SCOPES = WAITER_SCOPES | TOKEN_SCOPE_READ,
};

static bool may_keep_line(const struct gossip_member *m, const void *unused)
{
    (void)unused;
    return (m->meta.roles & m->credential.roles & NODE_ROLE_EDGE) != 0 && directory_serves(m) &&
           !m->meta.hands_over;
}

static void follow_directory(struct front *f, int64_t now_ms)
{
    const struct directory *d = f->config.directory;
    struct line_state *s = line_state(f);

    if (!f->open || f->stopping ||
        (s->location != LINE_NOWHERE && s->directory_updates == d->updates &&
         s->was_in_minority == d->in_minority)) {
        return;
    }
    const struct gossip_member *m = directory_acting(d, may_keep_line, NULL);
    const bool is_here = f->config.links == NULL || (m != NULL && m->self);

    s->directory_updates = d->updates;
    s->was_in_minority = d->in_minority;
    if (is_here ? s->location == LINE_HERE
        : m != NULL
            ? s->location == LINE_ELSEWHERE && node_id_equal(&m->credential.id, &s->acting_id)
            : s->location == LINE_NOWHERE) {
        return;
    }
    const uint32_t awaited_term = presence_term(f, now_ms);

    acting_destroy(s->acting);
    s->acting = is_here ? acting_create(f, &s->occupancy, now_ms) : NULL;
    if (is_here && awaited_term != 0) {
        line_expect_waiters(acting_line(s->acting), awaited_term);
    }
    s->location = is_here ? LINE_HERE : m != NULL ? LINE_ELSEWHERE : LINE_NOWHERE;
    if (s->location == LINE_ELSEWHERE) {
        s->acting_id = m->credential.id;
    }
    waits_ask_all(f);
}

/* --- calls of users --- */

static void serve_wait(struct front *f, const struct front_request *in)
{
    follow_directory(f, in->now.boot_ms);
    waits_begin(f, in);
}

static void ask_for_launch(struct front *f, struct line_question *question, struct owner_now now)
{
    follow_directory(f, now.boot_ms);
    launches_begin(f, question, now);
}

static bool has_waiters(struct front *f, struct owner_now now)
{
    return presence_term(f, now.boot_ms) != 0;
}

static bool find_awaited(struct front *f, const Fly__V1__AwaitedRequest *q, int64_t *until_ms,
                         const struct gossip_member **keeper)
{
    const int64_t now_ms = host_now().boot_ms;

    follow_directory(f, now_ms);
    *keeper = line_remote_node(f);
    if (line_state(f)->location == LINE_HERE) {
        acting_find_awaited(line_state(f)->acting, q, now_ms, until_ms);
    }
    return line_state(f)->location == LINE_HERE;
}

static void relay(struct front *f, struct rpc_call *call, const struct rpc_reply *reply)
{
    if (reply->status != FLY_OK && reply->detail.size == 0) {
        line_refuse_unreachable(call);
    } else {
        front_relay(f, call, reply);
    }
}

/* True: this node keeps the line, and the caller must answer. */
static bool is_served_here(struct front *f, const struct front_request *in,
                           const struct rpc_method *method)
{
    follow_directory(f, in->now.boot_ms);
    const struct remote_call remote = {.to = line_remote_node(f),
                                       .method = method,
                                       .request = in->message,
                                       .timeout_ms = FORWARD_MS};

    if (line_state(f)->location == LINE_HERE) {
        return true;
    }
    if (!front_forward(f, in->call, remote, relay)) {
        line_refuse_unreachable(in->call);
    }
    return false;
}

static void serve_leave(struct front *f, const struct front_request *in)
{
    if (is_served_here(f, in, &rpc_line_nodes_leave)) {
        acting_leave(line_state(f)->acting, in);
    }
}

static void serve_list(struct front *f, const struct front_request *in)
{
    const Fly__V1__ListWaitersRequest *q = in->message;

    if ((q->n_machines == 0 || front_requires(f, in->call, CHANGE_WAITERS_OF_MACHINES)) &&
        is_served_here(f, in, &rpc_line_nodes_list)) {
        acting_list(line_state(f)->acting, in);
    }
}

/* --- calls of edges --- */

/* Makes `in` the user's own request. False: the call has been refused. */
static bool unwrap(struct front *f, struct front_request *in, const void *request,
                   ProtobufCBinaryData token_hash, uint32_t scopes)
{
    if (request == NULL) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_NONE, false, NULL,
                        "the field `request` is missing");
        return false;
    }
    in->message = request;
    in->user = front_presented(f, in->call, scopes, token_hash, in->now);
    follow_directory(f, in->now.boot_ms);
    if (in->user != NULL && line_state(f)->location != LINE_HERE) {
        line_refuse_unreachable(in->call);
        return false;
    }
    return in->user != NULL;
}

static void serve_forwarded_wait(struct front *f, const struct front_request *forwarded)
{
    const Fly__V1__NodeWaitRequest *q = forwarded->message;
    const struct peer *edge = rpc_call_peer(forwarded->call);
    struct front_request in = *forwarded;
    struct acting_answer answer;

    if (!unwrap(f, &in, q->request, q->token_hash, WAITER_SCOPES)) {
        return;
    }
    struct acting *acting = line_state(f)->acting;

    if (q->awaited_term != 0) {
        line_expect_waiters(acting_line(acting), q->awaited_term);
    }
    if (q->launching ? acting_judge(acting, &in, &answer)
                     : acting_wait(acting, &in, &edge->node.id, &answer)) {
        answer.pb.state = presence_state(f, in.now.boot_ms);
        links_want(f->config.links, &edge->node.id, in.now.boot_ms); /* to wake it */
        rpc_call_reply(in.call, &answer.pb.base);
    }
}

static void serve_forwarded_leave(struct front *f, const struct front_request *forwarded)
{
    const Fly__V1__NodeLeaveLineRequest *q = forwarded->message;
    struct front_request in = *forwarded;

    if (unwrap(f, &in, q->request, q->token_hash, WAITER_SCOPES)) {
        acting_leave(line_state(f)->acting, &in);
    }
}

static void serve_forwarded_list(struct front *f, const struct front_request *forwarded)
{
    const Fly__V1__NodeListWaitersRequest *q = forwarded->message;
    struct front_request in = *forwarded;

    if (unwrap(f, &in, q->request, q->token_hash, LIST_SCOPES)) {
        acting_list(line_state(f)->acting, &in);
    }
}

static void serve_awaited(struct front *f, const struct front_request *in)
{
    const Fly__V1__AwaitedRequest *q = in->message;
    Fly__V1__AwaitedReply reply = FLY__V1__AWAITED_REPLY__INIT;
    const struct gossip_member *keeper = NULL;

    reply.n_until_ms = q->n_machines;
    reply.until_ms = calloc(q->n_machines + 1, sizeof *reply.until_ms);
    FLY_CHECK(reply.until_ms != NULL);
    if (find_awaited(f, q, reply.until_ms, &keeper)) {
        rpc_call_reply(in->call, &reply.base);
    } else {
        line_refuse_unreachable(in->call);
    }
    free(reply.until_ms);
}

static void serve_wake(struct front *f, const struct front_request *in)
{
    const Fly__V1__WakeRequest *q = in->message;
    const Fly__V1__WakeReply reply = FLY__V1__WAKE_REPLY__INIT;

    if (q->state != NULL) {
        presence_hear(f, q->state, in->now.boot_ms);
    }
    for (size_t i = 0; i < q->n_places && i < LINE_PLACES_MAX; i++) {
        waits_wake(f, q->places[i]);
    }
    rpc_call_reply(in->call, &reply.base);
}

static const struct front_method line_methods[] = {
    {&rpc_line_wait, .scope = WAITER_SCOPES, .route = ROUTE_EDGE, .handle = serve_wait},
    {&rpc_line_leave, .scope = WAITER_SCOPES, .route = ROUTE_EDGE, .handle = serve_leave,
     .unmetered = true},
    {&rpc_line_list, .scope = LIST_SCOPES, .route = ROUTE_EDGE, .handle = serve_list},
    {&rpc_line_nodes_wait, .roles = NODE_ROLE_EDGE, .handle = serve_forwarded_wait},
    {&rpc_line_nodes_leave, .roles = NODE_ROLE_EDGE, .handle = serve_forwarded_leave},
    {&rpc_line_nodes_list, .roles = NODE_ROLE_EDGE, .handle = serve_forwarded_list},
    {&rpc_line_nodes_awaited, .roles = NODE_ROLE_EDGE, .handle = serve_awaited},
    {&rpc_line_nodes_wake, .roles = NODE_ROLE_EDGE, .handle = serve_wake},
    {.method = NULL},
};

/* --- hooks --- */

static void create(struct front *f)
{
    occupancy_init(&line_state(f)->occupancy, f);
    fly_list_init(&line_state(f)->waits);
    line_state(f)->waits_due_ms = INT64_MAX;
    fly_list_init(&line_state(f)->launches);
    line_state(f)->launches_due_ms = INT64_MAX;
    front_line_attach(f, (struct front_line){ask_for_launch, has_waiters, find_awaited});
}

static void tick(struct front *f, struct owner_now now)
{
    follow_directory(f, now.boot_ms);
    if (line_state(f)->acting != NULL) {
        acting_tick(line_state(f)->acting, now, waits_wake);
    }
    waits_tick(f, now);
    launches_tick(f, now);
    presence_tick(f, now.boot_ms);
}

static int64_t deadline(const struct front *f)
{
    const struct line_state *s = line_state(f);

    return earlier_ms(
        earlier_ms(earlier_ms(s->waits_due_ms, s->launches_due_ms), presence_deadline(f)),
        s->acting != NULL ? acting_deadline(s->acting) : INT64_MAX);
}

static void stop(struct front *f)
{
    struct line_state *s = line_state(f);

    waits_stop(f);
    launches_stop(f);
    acting_destroy(s->acting);
    s->acting = NULL;
    s->location = LINE_NOWHERE;
}

static void abandon(struct front *f, struct owner_now now)
{
    (void)now;
    stop(f);
}

const struct feature line_feature = {
    .methods = FEATURE_METHODS(line_methods),
    .state_size = sizeof(struct line_state),
    .create = create,
    .tick = tick,
    .deadline = deadline,
    .stop = stop,
    .abandon = abandon,
    .destroy = stop,
};
