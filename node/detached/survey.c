/* survey - lists or withdraws detached waiters, at all edges. */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/line_nodes.rpc.h"
#include "node/detached/waiter.h"
#include "node/placement/front_key.h"
#include "node/server/forward.h"
#include "node/server/front_timers.h"
#include "node/server/pool.h"
#include "proto/base/check.h"

enum {
    POLL_MS = 20,
    END_MS = 3000, /* for a withdrawn waiter to end */
    LIST_MS = 2000,
    FOUND_MAX = 4096,
    OF_EDGE_MAX = 2 * DETACHED_OF_USER_MAX,
};

struct survey {
    struct fanout fan;
    struct front_timer timer;
    struct rpc_call *call;
    int64_t until_ms;
    char owner[TOKEN_SUBJECT_SIZE];
    bool of_all;      /* users, and only those that wait */
    bool is_for_user; /* and not for another edge */
    bool absent_only;
    bool has_key;
    struct fly_key key;
    struct pool pool;
    Fly__V1__DetachedWaiter *found[FOUND_MAX];
    size_t found_count;
    char *edges[DETACHED_EDGES_MAX]; /* NULL: it has answered */
    size_t edge_count;
};

static bool is_complete(const Fly__V1__DetachedWaiter *pb)
{
    return pb->demand != NULL && pb->demand->launch != NULL && pb->demand->detached != NULL;
}

static bool has_found(const struct survey *s, const Fly__V1__DetachedWaiter *pb, bool in_any_state)
{
    for (size_t i = 0; i < s->found_count; i++) {
        if (strcmp(s->found[i]->demand->detached->key, pb->demand->detached->key) == 0 &&
            strcmp(s->found[i]->subject, pb->subject) == 0 &&
            (in_any_state || s->found[i]->state == pb->state)) {
            return true;
        }
    }
    return false;
}

/* A client that has lost an answer may have given its request to two edges. */
static void add(struct survey *s, const Fly__V1__DetachedWaiter *pb)
{
    if (!is_complete(pb) || has_found(s, pb, false)) {
        return;
    }
    if (s->found_count < FOUND_MAX) {
        s->found[s->found_count++] = message_copy(&pb->base);
    }
}

static void on_edge(struct fanout *fan, uint64_t index, const struct rpc_reply *reply)
{
    struct survey *s = FLY_CONTAINER(fan, struct survey, fan);
    const Fly__V1__ListDetachedReply *list = (const Fly__V1__ListDetachedReply *)reply->message;

    if (reply->status == FLY_OK) {
        s->edges[index] = NULL;
        for (size_t i = 0; i < list->n_waiters; i++) {
            add(s, list->waiters[i]);
        }
    }
}

static int by_arrival(const void *a, const void *b)
{
    const int64_t x = (*(Fly__V1__DetachedWaiter *const *)a)->arrived_at_ms;
    const int64_t y = (*(Fly__V1__DetachedWaiter *const *)b)->arrived_at_ms;

    return (x > y) - (x < y);
}

static bool is_silent(const struct survey *s, const char *edge)
{
    for (size_t i = 0; i < s->edge_count; i++) {
        if (s->edges[i] != NULL && strcmp(s->edges[i], edge) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_listed(const struct directory *d, const char *node)
{
    for (uint32_t i = 0; i < d->member_count; i++) {
        if (strcmp(d->members[i].credential.name, node) == 0) {
            return true;
        }
    }
    return false;
}

/* The waiters of an edge that is down return with it. Those of a removed one are lost. */
static void add_last_heard(const struct front *f, struct survey *s,
                           const Fly__V1__EdgeWaiters *edge)
{
    const int64_t wall_ms = front_wall_ms(f, host_now());
    const bool is_lost = !is_silent(s, edge->node);
    Fly__V1__Refusal loss = FLY__V1__REFUSAL__INIT;

    if (is_lost && (s->of_all || s->absent_only || is_listed(f->config.directory, edge->node))) {
        return;
    }
    loss.message = pool_text(&s->pool, "its edge was removed, so ask again");
    for (size_t i = 0; i < edge->n_waiters; i++) {
        Fly__V1__DetachedWaiter pb = *edge->waiters[i];
        pb.position = 0;
        pb.state = is_lost ? DETACHED(FAILED) : DETACHED(WAITING);
        pb.refusal = is_lost ? &loss : NULL;
        if (is_complete(&pb) && (s->of_all || strcmp(pb.subject, s->owner) == 0) &&
            pb.demand->detached->until_ms > wall_ms - (is_lost ? DETACHED_KEPT_MS : 0) &&
            !has_found(s, &pb, true)) {
            add(s, &pb);
        }
    }
}

static void finish(struct fanout *fan)
{
    struct survey *s = FLY_CONTAINER(fan, struct survey, fan);
    Fly__V1__ListDetachedReply reply = FLY__V1__LIST_DETACHED_REPLY__INIT;
    const struct detached_state *state = detached_state(fan->front);

    for (size_t i = 0; s->is_for_user && !s->has_key && i < state->other_count; i++) {
        add_last_heard(fan->front, s, state->others[i]);
    }
    qsort((void *)s->found, s->found_count, sizeof(void *), by_arrival);
    reply.waiters = s->found;
    reply.n_waiters = s->found_count;
    reply.unreachable = s->edges;
    for (size_t i = 0; i < s->edge_count; i++) {
        if (s->edges[i] != NULL) {
            s->edges[reply.n_unreachable++] = s->edges[i];
        }
    }
    rpc_call_reply(s->call, &reply.base);
    for (size_t i = 0; i < s->found_count; i++) {
        message_free(s->found[i]);
    }
    pool_free(&s->pool);
    free(s);
}

/* All that wait, and the latest of the others. */
static void add_own(const struct front *f, struct survey *s)
{
    const struct detached_state *state = detached_state(f);
    size_t ended = 0;

    for (size_t i = state->count; i-- > 0;) {
        const struct waiter *w = state->all[i];
        if (s->of_all ? waiter_waits(w)
                      : strcmp(w->pb->subject, s->owner) == 0 &&
                            (waiter_waits(w) || ++ended <= OF_EDGE_MAX - DETACHED_OF_USER_MAX)) {
            add(s, w->pb);
        }
    }
}

static void await_end(struct front *f, struct front_timer *timer)
{
    struct survey *s = FLY_CONTAINER(timer, struct survey, timer);
    const struct waiter *w = waiter_find(f, s->owner, &s->key);

    if (w != NULL && (w->step != STEP_DONE || !waiter_is_stored(f, w)) && !f->stopping &&
        host_now().boot_ms < s->until_ms) {
        front_timer_set(f, timer, POLL_MS, await_end);
        return;
    }
    if (w != NULL) {
        add(s, w->pb);
    }
    fanout_release(&s->fan);
}

/* After a restart, gossip lists only the members that this node has heard of since. */
static void note_missing(const struct front *f, struct survey *s)
{
    for (uint32_t i = 0; f->config.peers != NULL && i < peers_count(f->config.peers); i++) {
        const struct peers_member *m = peers_at(f->config.peers, i);
        if (s->edge_count < DETACHED_EDGES_MAX && f->config.is_missing(f->config.agent_user, m) &&
            !is_silent(s, m->name)) {
            s->edges[s->edge_count++] = pool_text(&s->pool, m->name);
        }
    }
}

static void ask_others(struct front *f, struct survey *s, const Fly__V1__WithdrawRequest *q)
{
    const struct directory *d = f->config.directory;
    Fly__V1__NodeDetachedRequest request = FLY__V1__NODE_DETACHED_REQUEST__INIT;

    request.request = (Fly__V1__WithdrawRequest *)(uintptr_t)q;
    request.all = s->of_all;
    for (uint32_t i = 0; i < d->member_count && s->edge_count < DETACHED_EDGES_MAX; i++) {
        const struct gossip_member *m = &d->members[i];
        const struct remote_call remote = {.to = m,
                                           .method = &rpc_line_nodes_detached,
                                           .request = &request.base,
                                           .parent = s->call,
                                           .timeout_ms = LIST_MS + (s->has_key ? END_MS : 0),
                                           .as_user = true};
        if (!is_other_edge(m) || (s->absent_only && directory_serves(m))) {
            continue;
        }
        const size_t index = s->edge_count++;
        s->edges[index] = pool_text(&s->pool, m->credential.name);
        if (directory_may_serve(m) && !s->absent_only) {
            (void)fanout_send(&s->fan, &remote, index);
        }
    }
    note_missing(f, s);
}

struct survey_order {
    bool is_for_user;
    bool all;
    bool absent_only;
};

static void begin(struct front *f, const struct front_request *in,
                  const Fly__V1__WithdrawRequest *q, struct survey_order order)
{
    const char *owner = q->owner[0] != '\0' ? q->owner : in->user->subject;
    const ProtobufCBinaryData text = {strlen(q->key), (uint8_t *)q->key};
    struct fly_key key = {{0}};

    if (strcmp(owner, in->user->subject) != 0 &&
        !front_scope(f, in->call, in->user, TOKEN_SCOPE_ADMIN, in->now)) {
        return;
    }
    if (text.len > 0 && !front_key_parse(text, &key)) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_KEY_INVALID, false,
                        "`flyrpc list --waiting` shows the keys", "this is not a key");
        return;
    }
    struct survey *s = calloc(1, sizeof *s);

    FLY_CHECK(s != NULL);
    s->fan = fanout_begin(f, on_edge, finish);
    s->call = in->call;
    s->until_ms = in->now.boot_ms + END_MS;
    s->has_key = text.len > 0;
    s->key = key;
    (void)fly_copy_string(s->owner, sizeof s->owner, owner);
    s->of_all = order.all && (in->user->scopes & TOKEN_SCOPE_READ) != 0;
    s->is_for_user = order.is_for_user;
    s->absent_only = order.absent_only;
    if (order.is_for_user) {
        ask_others(f, s, q);
    }
    if (!s->has_key) {
        if (!order.absent_only) {
            add_own(f, s);
        }
        fanout_release(&s->fan);
        return;
    }
    struct waiter *w = waiter_find(f, s->owner, &key);

    if (w != NULL) {
        waiter_withdraw(f, w, in->user->subject);
    }
    await_end(f, &s->timer);
}

void detached_list(struct front *f, const struct front_request *in)
{
    Fly__V1__WithdrawRequest q = FLY__V1__WITHDRAW_REQUEST__INIT;
    const Fly__V1__ListDetachedRequest *list = in->message;

    q.owner = list->owner;
    begin(f, in, &q, (struct survey_order){true, list->all, list->absent_only});
}

void detached_withdraw(struct front *f, const struct front_request *in)
{
    const Fly__V1__WithdrawRequest *q = in->message;

    if (q->key[0] == '\0') {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_KEY_INVALID, false,
                        "`flyrpc list --waiting` shows the keys", "the field `key` is missing");
        return;
    }
    begin(f, in, q, (struct survey_order){.is_for_user = true});
}

void detached_serve_edge(struct front *f, const struct front_request *forwarded)
{
    const Fly__V1__NodeDetachedRequest *q = forwarded->message;
    const Fly__V1__WithdrawRequest plain = FLY__V1__WITHDRAW_REQUEST__INIT;
    const Fly__V1__WithdrawRequest *request = q->request != NULL ? q->request : &plain;
    struct front_request in = *forwarded;

    in.user = front_presented(f, in.call,
                              TOKEN_SCOPE_LAUNCH | (request->key[0] == '\0' ? TOKEN_SCOPE_READ : 0),
                              q->token_hash, in.now);
    if (in.user != NULL) {
        begin(f, &in, request, (struct survey_order){.all = q->all});
    }
}
