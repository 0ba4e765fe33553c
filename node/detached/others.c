/*
 * others - what this edge last heard of the other edges' waiters.
 *
 * It is a hint without tokens, and nobody acts on it. It lets an answer name a waiter whose edge is
 * down, and the removal of a dead edge name what it loses.
 */
#include <string.h>

#include "fly/v1/line_nodes.rpc.h"
#include "node/detached/waiter.h"
#include "node/server/forward.h"
#include "node/server/pool.h"
#include "node/server/version_gate.h"
#include "proto/base/fnv.h"

enum { CALL_MS = 5000, PAUSE_MS = 200, RETRY_MS = 5000 };

static bool is_outdated(const Fly__V1__EdgeWaiters *edge, int64_t wall_ms)
{
    for (size_t i = 0; i < edge->n_waiters; i++) {
        const Fly__V1__Demand *demand = edge->waiters[i]->demand;
        if (demand != NULL && demand->detached != NULL &&
            demand->detached->until_ms > wall_ms - DETACHED_KEPT_MS) {
            return false;
        }
    }
    return true;
}

void others_hear(struct front *f, const struct front_request *in)
{
    const struct peer *caller = rpc_call_peer(in->call);
    const Fly__V1__AnnounceReply reply = FLY__V1__ANNOUNCE_REPLY__INIT;
    Fly__V1__EdgeWaiters edge = *(const Fly__V1__EdgeWaiters *)in->message;
    struct detached_state *s = detached_state(f);
    const size_t before = s->other_count;

    edge.node = (char *)(uintptr_t)caller->node.name;
    s->other_count = 0;
    for (size_t i = 0; i < before; i++) {
        if (strcmp(s->others[i]->node, edge.node) == 0 ||
            is_outdated(s->others[i], front_wall_ms(f, in->now))) {
            message_free(s->others[i]);
        } else {
            s->others[s->other_count++] = s->others[i];
        }
    }
    s->has_changed |= s->other_count != before || edge.n_waiters > 0;
    others_add(f, &edge);
    waiters_save(f);
    rpc_call_reply(in->call, &reply.base);
}

static void on_announced(void *front, uint64_t unused, struct rpc_reply *reply)
{
    struct detached_state *s = detached_state(front);

    (void)unused;
    if (reply->status != FLY_OK && !s->has_news) {
        s->has_news = true;
        s->announce_ms = host_now().boot_ms + RETRY_MS;
    }
    rpc_reply_fini(reply);
}

static bool listens(const struct gossip_member *m)
{
    return is_other_edge(m) && directory_serves(m);
}

/* An edge that has joined or restarted may not know this one's waiters. */
static uint64_t digest_listeners(const struct directory *d)
{
    uint64_t digest = 1;

    for (uint32_t i = 0; i < d->member_count; i++) {
        digest = listens(&d->members[i]) ? digest * FLY_FNV64_PRIME + d->members[i].generation + i
                                         : digest;
    }
    return digest;
}

static void announce(struct front *f)
{
    const struct directory *d = f->config.directory;
    struct detached_state *s = detached_state(f);
    Fly__V1__DetachedWaiter *waiters[DETACHED_KEPT_MAX];
    Fly__V1__EdgeWaiters request = FLY__V1__EDGE_WAITERS__INIT;

    request.waiters = waiters;
    for (size_t i = 0; i < s->count; i++) {
        if (waiter_waits(s->all[i])) {
            waiters[request.n_waiters++] = s->all[i]->pb;
        }
    }
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct remote_call remote = {.to = &d->members[i],
                                           .method = &rpc_line_nodes_announce,
                                           .request = &request.base,
                                           .timeout_ms = CALL_MS};
        if (listens(remote.to) && !front_send(f, &remote, on_announced, f, 0)) {
            s->has_news = true;
            s->announce_ms = host_now().boot_ms + RETRY_MS;
        }
    }
}

void others_tick(struct front *f, int64_t now_ms)
{
    const struct directory *d = f->config.directory;
    struct detached_state *s = detached_state(f);

    if (s->count > 0 && s->directory_updates != d->updates) {
        const uint64_t listeners = digest_listeners(d);
        s->directory_updates = d->updates;
        s->has_news |= listeners != s->listeners;
        s->listeners = listeners;
    }
    if (now_ms >= others_deadline(f)) {
        s->has_news = false;
        s->announce_ms = now_ms + PAUSE_MS;
        announce(f);
    }
}

int64_t others_deadline(const struct front *f)
{
    const struct detached_state *s = detached_state(f);

    return s->has_news && !s->has_left && front_allows(f, CHANGE_WAITERS_OF_EDGES) ? s->announce_ms
                                                                                   : INT64_MAX;
}
