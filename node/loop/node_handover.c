#include "node/loop/node_handover.h"

#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "node/ledger/ledger_sync.h"
#include "node/loop/node_parts.h"
#include "node/server/handler.h"

enum {
    HANDOVER_MS = 15000, /* calls wait at most so long for one stop or start */
    GOSSIP_MS = 2000,    /* until an edge has heard of a stop */
    ANSWER_MS = 1000,    /* of a call's time remain, for an answer that names the absent peer */
    RETRY_MS = 100,
};

static char repeat_mark;

static bool has_flag(const struct gossip_member *m, unsigned flag)
{
    return (m->meta.store_flags & flag) != 0;
}

void node_handover_tell(const struct node *n, struct gossip_meta *meta)
{
    if (meta->logs_together) {
        meta->store_flags |=
            GOSSIP_STORE_HANDS_OVER | (n->phase != SERVING ? GOSSIP_STORE_IN_TRANSIT : 0);
    }
}

void node_handover_look(struct node *n, int64_t now_ms)
{
    struct node_handover *h = &n->handover;
    uint64_t transits = 0;

    for (uint32_t i = 0; i < n->directory.member_count; i++) {
        const struct gossip_member *m = &n->directory.members[i];
        if (m->state == GOSSIP_ALIVE && has_flag(m, GOSSIP_STORE_IN_TRANSIT)) {
            transits += fly_load_u64(m->credential.id.bytes) + m->generation + n->directory.moves;
        }
    }
    if (transits != h->transits && transits != 0) {
        h->until_ms = now_ms + HANDOVER_MS;
    }
    h->transits = transits;
}

static bool has_listed_machine(const struct node *n, uint32_t slice)
{
    struct catalog_machine m;

    for (uint64_t at = 0; catalog_machine_next(n->catalog, slice, &at, &m);) {
        if ((ledger_flags(front_ledger(n->front), slice, m.name) & LEDGER_OF_CLUSTER) != 0) {
            return true;
        }
    }
    return false;
}

/* Whether a peer that announces its stops should be leading the slice, or is handing it over. */
static bool is_expected(const struct node *n, uint32_t slice, int64_t now_ms)
{
    const struct gossip_member *owner = directory_owner(&n->directory, slice);

    return owner != NULL && has_flag(owner, GOSSIP_STORE_HANDS_OVER) &&
           (owner->state == GOSSIP_ALIVE ||
            (owner->state == GOSSIP_LEFT && now_ms - owner->since_ms < HANDOVER_MS));
}

static bool is_in_flux(const struct node *n, const struct stream *st, bool has_majority,
                       int64_t now_ms)
{
    const struct gossip_member *leader = directory_leader(&n->directory, st->tag);
    struct catalog_slice_state state = {.placeable = false};

    if (st->forgotten || !is_expected(n, st->tag, now_ms)) {
        return false;
    }
    (void)catalog_slice_read(n->catalog, st->tag, &state);
    if (leader == NULL || !leader->meta.serving || state.changing) {
        return true;
    }
    /* A stand-in offers only the file's machines, and only once most peers have confirmed it. */
    return !catalog_slice_reachable(n->catalog, st->tag) &&
           (leader->credential.slice_tag == st->tag ||
            (has_majority && has_listed_machine(n, st->tag)));
}

/* The peers that announce their stops, and those of them that serve. */
static uint32_t count_peers(const struct directory *d, uint32_t *serving)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < d->member_count; i++) {
        if (has_flag(&d->members[i], GOSSIP_STORE_HANDS_OVER)) {
            count++;
            *serving += directory_serves(&d->members[i]);
        }
    }
    return count;
}

/* Only the users' calls about machines and VMs wait, and never for all of their time. */
static bool may_wait(const struct node *n, const struct rpc_call *call, int64_t now_ms)
{
    static const char service[] = "fly.v1.Edge/";
    const struct rpc_method *method = rpc_call_method(call);
    const struct peer *peer = rpc_call_peer(call);
    const int64_t deadline_ms = rpc_call_deadline_ms(call);

    return n->phase == SERVING && peer != NULL && peer->kind == PEER_USER &&
           (method->flags & (RPC_STREAM | RPC_CLIENT_STREAM)) == 0 &&
           strncmp(method->name, service, sizeof service - 1) == 0 &&
           (deadline_ms == 0 || now_ms < deadline_ms - ANSWER_MS);
}

bool node_handover_delays(const struct node *n, const struct rpc_call *call, int64_t now_ms)
{
    uint32_t serving = 0;

    /* A lease must not run out because of another slice. */
    if (now_ms >= n->handover.until_ms || !may_wait(n, call, now_ms) ||
        rpc_call_method(call) == &rpc_edge_lease) {
        return false;
    }
    const uint32_t peers = count_peers(&n->directory, &serving);
    for (uint32_t i = 0; serving > 0 && i < streams_count(n->streams); i++) {
        if (is_in_flux(n, streams_at(n->streams, i), serving > 1 && 2 * serving > peers, now_ms)) {
            return true;
        }
    }
    return false;
}

/* All logs move at about the same time. Only new calls wait for that: a read that is under way can
 * find this node's log closed, or give up on another node's. */
static bool met_move(const struct node *n, const struct rpc_call *call, uint32_t slice)
{
    const struct gossip_member *owner = directory_owner(&n->directory, slice);

    return (rpc_call_method(call)->flags & RPC_READ_ONLY) != 0 && n->host != NULL &&
           host_is_moving(n->host) &&
           (slice == n->tag || (owner != NULL && directory_serves(owner)));
}

static bool repeat_later(struct node *n, struct rpc_call *call, int64_t now_ms)
{
    rpc_call_set_user(call, &repeat_mark);
    return deferred_add(&n->deferred, call, now_ms + RETRY_MS);
}

bool node_handover_retries(void *user, struct rpc_call *call, uint32_t slice)
{
    struct node *n = user;
    struct node_handover *h = &n->handover;
    const int64_t now_ms = host_now().boot_ms;

    if (may_wait(n, call, now_ms) && met_move(n, call, slice)) {
        return repeat_later(n, call, now_ms);
    }
    if (slice == 0 ? !node_handover_delays(n, call, now_ms)
                   : !may_wait(n, call, now_ms) || !is_expected(n, slice, now_ms)) {
        return false;
    }
    /* A peer refuses calls before gossip has told of its stop. */
    if (now_ms >= h->until_ms && now_ms >= h->doubt_until_ms + HANDOVER_MS) {
        h->doubt_until_ms = now_ms + GOSSIP_MS;
    }
    if (now_ms >= h->until_ms && now_ms >= h->doubt_until_ms) {
        return false;
    }
    return repeat_later(n, call, now_ms);
}

bool node_handover_repeats(const struct rpc_call *call)
{
    return rpc_call_user(call) == &repeat_mark;
}
