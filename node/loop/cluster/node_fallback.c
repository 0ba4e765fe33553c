#include "node/loop/node_fallback.h"

#include <stdlib.h>

#include "fly/v1/slice.rpc.h"
#include "gossip/udp_address.h"
#include "gossip/udp_tap.h"
#include "node/cluster/core/fallback.h"
#include "node/cluster/core/mandate.h"
#include "node/loop/cluster/unlisted.h"
#include "node/loop/node_parts.h"
#include "node/server/feature.h"
#include "node/server/forward.h"
#include "node/server/handler.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"

enum { CALL_MS = 2000, REVIEW_MS = 250, DATAGRAMS_MAX = 16, SURVEYED_MAX = 16 };
enum { RECONNECT_MS = 15000 }; /* for the link to a running member that gossip takes for dead */

/* Exists while this node sends copies to the member. */
struct route {
    struct node_id id;
    struct fallback fallback;
    int64_t poll_ms;
    int64_t runs_until_ms; /* the member has answered although gossip doubted it */
    bool logged;
};

struct routes {
    struct route *list;
    size_t count;
    int64_t review_ms;
    bool has_new_loss;
    struct unlisted unlisted;
};

struct pending_call {
    struct node *node;
    struct node_id id;
    bool has_copy;
};

extern const struct feature fallback_feature;

static struct routes *routes_of(const struct node *n)
{
    return feature_state(n->front, &fallback_feature);
}

static const struct gossip_member *find_member(const struct node *n, const struct node_id *id)
{
    const struct gossip_member *listed = directory_member(&n->directory, id);

    return listed != NULL ? listed : unlisted_find(&routes_of(n)->unlisted, id);
}

static struct route *find_route(const struct routes *routes, const struct node_id *id)
{
    for (size_t i = 0; i < routes->count; i++) {
        if (node_id_equal(&routes->list[i].id, id)) {
            return &routes->list[i];
        }
    }
    return NULL;
}

/* May move the other routes. */
static struct route *open_route(struct routes *routes, const struct node_id *id)
{
    struct route *route = find_route(routes, id);

    if (route == NULL) {
        routes->list = reallocarray(routes->list, routes->count + 1, sizeof *route);
        FLY_CHECK(routes->list != NULL);
        route = &routes->list[routes->count++];
        *route = (struct route){.id = *id};
    }
    return route;
}

/* --- sending --- */

static void take_reply(const struct pending_call *call, const struct rpc_reply *reply)
{
    struct node *n = call->node;
    struct route *route = find_route(routes_of(n), &call->id);
    const struct gossip_member *m = find_member(n, &call->id);
    const int64_t now_ms = fly_clock_boot_ms();

    if (route == NULL || m == NULL || n->gossip == NULL) {
        return;
    }
    fallback_note_call(&route->fallback, reply->status == FLY_OK, now_ms);
    if (reply->status == FLY_OK && call->has_copy) {
        const Fly__V1__GossipReply *told = (const Fly__V1__GossipReply *)reply->message;
        fallback_note_copy(&route->fallback, FALLBACK_TO, told->duplicates > 0, now_ms);
    } else if (reply->status == FLY_OK && m->state != GOSSIP_ALIVE) {
        gossip_thread_introduce(n->gossip, &m->meta.address);
        gossip_thread_hint_down(n->gossip, &call->id); /* the probe lets the member refute */
    }
}

static void on_reply(void *user, uint64_t context, struct rpc_reply *reply)
{
    (void)context;
    take_reply(user, reply);
    free(user);
    rpc_reply_fini(reply);
}

/* `copy` NULL: the call only tests the connection. */
static void call_member(struct node *n, struct route *route, const struct gossip_member *m,
                        struct udp_tap_copy *copy, int64_t now_ms)
{
    Fly__V1__GossipRequest request = FLY__V1__GOSSIP_REQUEST__INIT;
    const struct remote_call remote = {
        .to = m, .method = &rpc_slice_gossip, .request = &request.base, .timeout_ms = CALL_MS};
    struct pending_call *call = malloc(sizeof *call);
    char address[GOSSIP_ADDRESS_TEXT_SIZE];
    ProtobufCBinaryData datagram;

    FLY_CHECK(call != NULL);
    *call = (struct pending_call){n, route->id, copy != NULL};
    gossip_address_format(&n->meta.address, address);
    request.address = address;
    request.wants_copies = fallback_is_needed(&route->fallback, m->state == GOSSIP_ALIVE, now_ms);
    if (copy != NULL) {
        datagram = (ProtobufCBinaryData){copy->size, copy->bytes};
        request.datagrams = &datagram;
        request.n_datagrams = 1;
    }
    if (!front_send(n->front, &remote, on_reply, call, 0)) {
        fallback_note_call(&route->fallback, false, now_ms);
        free(call);
    }
}

static void send_copies(struct node *n, int64_t now_ms)
{
    const struct routes *routes = routes_of(n);
    struct udp_tap_copy copy;

    while (udp_tap_take(gossip_thread_tap(n->gossip), &copy)) {
        for (size_t i = 0; i < routes->count; i++) {
            const struct gossip_member *m = find_member(n, &routes->list[i].id);
            if (m != NULL && udp_address_equal(&m->meta.address, &copy.to)) {
                call_member(n, &routes->list[i], m, &copy, now_ms);
            }
        }
    }
}

/* --- the review --- */

static void note_loss(struct routes *routes, struct route *route, const struct gossip_member *m,
                      int64_t now_ms)
{
    if (!route->logged && (fallback_udp_is_lost(&route->fallback, FALLBACK_TO, now_ms) ||
                           fallback_udp_is_lost(&route->fallback, FALLBACK_FROM, now_ms))) {
        route->logged = true;
        routes->has_new_loss = true;
        fly_log_warn("member.udp_lost", F_STR("node", m->credential.name),
                     F_STR("effect", "gossip with that node uses TCP"));
    }
}

static void review_routes(struct node *n, int64_t now_ms)
{
    struct routes *routes = routes_of(n);
    struct udp_tap_target targets[DIRECTORY_MEMBERS_MAX + UNLISTED_MAX];
    size_t kept = 0;

    for (size_t i = 0; i < routes->count; i++) {
        struct route route = routes->list[i];
        const struct gossip_member *m = find_member(n, &route.id);
        if (m == NULL ||
            !fallback_sends_copies(&route.fallback, m->state == GOSSIP_ALIVE, now_ms)) {
            continue;
        }
        if (now_ms >= route.poll_ms) {
            route.poll_ms = now_ms + FALLBACK_POLL_MS;
            call_member(n, &route, m, NULL, now_ms);
        }
        note_loss(routes, &route, m, now_ms);
        targets[kept].address = m->meta.address;
        targets[kept].answers = fallback_answers(&route.fallback, now_ms);
        routes->list[kept++] = route;
    }
    routes->count = kept;
    udp_tap_choose(gossip_thread_tap(n->gossip), kept > 0 ? targets : NULL, kept);
}

/* Each change of the directory closes the links to dead members. An open one therefore proves that
 * the member runs, and a closed one proves nothing for a while. */
static bool answers_unheard(struct node *n, const struct gossip_member *m, int64_t now_ms)
{
    struct route *route = open_route(routes_of(n), &m->credential.id);
    const bool is_dead = m->state == GOSSIP_DEAD;

    if (fallback_answers(&route->fallback, now_ms) ||
        (is_dead && links_open(n->links, &m->credential.id))) {
        route->runs_until_ms = now_ms + RECONNECT_MS;
        return true;
    }
    return is_dead && now_ms < route->runs_until_ms;
}

/* Once one member relays probes over TCP, gossip doubts no other, so their losses would stay hidden
 * from `doctor`. */
static void survey_members(struct node *n, int64_t now_ms)
{
    for (uint32_t i = 0; i < n->directory.member_count && i < SURVEYED_MAX; i++) {
        const struct gossip_member *m = &n->directory.members[i];
        if (!m->self) {
            fallback_begin_test(&open_route(routes_of(n), &m->credential.id)->fallback, now_ms);
        }
    }
}

static void count_member(struct node *n, const struct gossip_member *m,
                         struct mandate_census *census, int64_t now_ms)
{
    struct mandate_peer peer = {.slice = m->credential.slice_tag,
                                .alive = m->self || m->state == GOSSIP_ALIVE,
                                .suspected = m->state == GOSSIP_SUSPECT,
                                .state_age_ms = now_ms - m->since_ms};

    if (!peer.alive) {
        peer.answers = answers_unheard(n, m, now_ms);
    }
    if (m->state != GOSSIP_LEFT && (m->credential.roles & m->meta.roles & NODE_ROLE_PEER) != 0) {
        mandate_count(census, &peer);
    }
}

void node_fallback_review(struct node *n, int64_t now_ms)
{
    struct routes *routes = routes_of(n);
    struct mandate_census census = {0};

    for (uint32_t i = 0; i < n->directory.member_count; i++) {
        count_member(n, &n->directory.members[i], &census, now_ms);
    }
    if (atomic_load(&n->settled)) { /* before, UDP may still find them */
        unlisted_collect(n, &routes->unlisted);
    }
    for (size_t i = 0; i < routes->unlisted.count; i++) {
        links_add_unlisted(n->links, &n->directory, &routes->unlisted.members[i]);
        count_member(n, &routes->unlisted.members[i], &census, now_ms);
    }
    n->directory.in_minority = n->told.shares && mandate_is_minority(&census);
    if (routes->has_new_loss) {
        routes->has_new_loss = false;
        survey_members(n, now_ms);
    }
    routes->review_ms = now_ms + REVIEW_MS;
    review_routes(n, now_ms);
}

void node_fallback_describe(const struct node *n, const struct node_id *id, int64_t now_ms,
                            Fly__V1__Member *out)
{
    const struct route *route = find_route(routes_of(n), id);

    if (route != NULL) {
        out->udp_lost_to = fallback_udp_is_lost(&route->fallback, FALLBACK_TO, now_ms);
        out->udp_lost_from = fallback_udp_is_lost(&route->fallback, FALLBACK_FROM, now_ms);
    }
}

/* --- receiving --- */

/* Gossip authenticates each datagram, as it does those from UDP. */
static void serve_gossip(struct front *f, const struct front_request *in)
{
    struct node *n = f->config.agent_user;
    const Fly__V1__GossipRequest *q = in->message;
    const struct peer *caller = rpc_call_peer(in->call);
    const int64_t now_ms = in->now.boot_ms;
    Fly__V1__GossipReply reply = FLY__V1__GOSSIP_REPLY__INIT;
    struct gossip_address from;

    if (n->gossip == NULL || q->n_datagrams > DATAGRAMS_MAX ||
        !gossip_address_parse(q->address, 0, &from)) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_NONE, false, NULL,
                        "gossip needs a cluster, the caller's address, and at most %d datagrams",
                        DATAGRAMS_MAX);
        return;
    }
    const bool is_new = find_route(routes_of(n), &caller->node.id) == NULL;
    if (q->wants_copies) {
        fallback_note_request(&open_route(routes_of(n), &caller->node.id)->fallback, now_ms);
    }
    if (is_new) {
        review_routes(n, now_ms); /* the answers to these datagrams need the tap already */
    }
    struct route *route = open_route(routes_of(n), &caller->node.id);
    for (size_t i = 0; i < q->n_datagrams; i++) {
        const ProtobufCBinaryData datagram = q->datagrams[i];
        const bool duplicate =
            udp_tap_has_received(gossip_thread_tap(n->gossip), datagram.data, datagram.len);
        fallback_note_copy(&route->fallback, FALLBACK_FROM, duplicate, now_ms);
        if (duplicate) {
            reply.duplicates++;
        } else if (datagram.len > 0) {
            gossip_thread_receive(n->gossip, &from, datagram.data, datagram.len);
        }
    }
    rpc_call_reply(in->call, &reply.base);
}

/* --- the feature --- */

/* It needs no deadline, because the loop of a node with gossip turns twice a second. */
static void tick(struct front *f, struct owner_now now)
{
    struct node *n = f->config.agent_user;

    if (n->gossip == NULL || routes_of(n)->count == 0) {
        return;
    }
    if (now.boot_ms >= routes_of(n)->review_ms) {
        node_fallback_review(n, now.boot_ms);
    }
    send_copies(n, now.boot_ms);
}

static void destroy(struct front *f)
{
    const struct routes *routes = feature_state(f, &fallback_feature);

    free(routes->list);
}

static const struct front_method methods[] = {
    {&rpc_slice_gossip, .roles = NODE_ROLE_ALL, .while_stopping = true, .handle = serve_gossip},
    {.method = NULL},
};

const struct feature fallback_feature = {
    .methods = FEATURE_METHODS(methods),
    .state_size = sizeof(struct routes),
    .tick = tick,
    .destroy = destroy,
};
