/*
 * rescue - `flyrpc cluster store rescue`: a new era begins from the newest copy on a running peer.
 *
 * Gossip cannot tell whether a rescue is needed, because a node that was off may still announce a
 * seat that etcd has removed. The store itself is therefore asked, while the peers report their
 * copies.
 */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/council.rpc.h"
#include "kv.pb-c.h"
#include "node/cluster/managed_etcd/seating_parts.h"
#include "proto/base/check.h"
#include "proto/base/log.h"

enum {
    PROBE_MS = 1200,     /* for the store to answer; a client's first attempt lasts longer */
    LED_PROBE_MS = 4000, /* the same while a peer says that it leads a slice there */
    TELL_MS = 10000,
};

#define REFUSE(call, hint, ...)                                                                    \
    do {                                                                                           \
        struct refusal refusal;                                                                    \
        refusal_set(&refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false, hint,  \
                    __VA_ARGS__);                                                                  \
        refusal_turn_away(call, &refusal);                                                         \
    } while (0)

struct census {
    size_t up;         /* members that run */
    size_t silent;     /* members that are dead or fail */
    bool misses_peers; /* with or without a seat */
    bool is_stalled;   /* a peer has asked for a rescue */
    bool is_led;
};

/* Adds the nodes whose members would be lost to `lost`, which may be NULL. */
static struct census count_members(const struct directory *d, char *lost)
{
    const struct council_store store = seats_store(d);
    struct census c = {.up = 0};

    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        const bool sits = seats_sits_in(m, store);
        const bool runs = seats_lives(m) && !m->meta.member_fails;
        c.up += sits && runs;
        c.silent += sits && !runs && m->state != GOSSIP_LEFT;
        c.is_led |=
            seats_lives(m) && m->meta.shares && !m->meta.log_at_home && m->meta.slice_count > 0;
        c.misses_peers |= seats_count(m) && !seats_lives(m);
        c.is_stalled |= seats_lives(m) && (m->meta.store_flags & GOSSIP_STORE_NEEDS_RESCUE) != 0;
        if (lost != NULL && ((sits && !runs) || (seats_count(m) && !seats_lives(m)))) {
            replicas_add_name(lost, m->credential.name);
        }
    }
    return c;
}

static void refuse_needless(struct rpc_call *call, const struct census *c)
{
    REFUSE(call, NULL, "%zu of %zu etcd members are up: no rescue is needed", c->up,
           c->up + c->silent);
}

static const char *name_of(const struct seating *s, size_t place)
{
    const struct gossip_member *m =
        directory_member(s->config.directory, &s->rescue.canvass.peers[place].node);

    return m != NULL ? m->credential.name : "";
}

static struct rpc_call *take_call(struct seating *s)
{
    struct rpc_call *call = s->rescue.call;

    s->rescue.call = NULL;
    return call;
}

/* --- the new era --- */

enum fly_status rescue_here(struct seating *s, uint32_t seat, uint16_t mark, bool is_empty,
                            struct fly_error *error)
{
    if (council_era(seat) <= s->store.era ||
        council_era(seat) <= council_era(member_seat(s->member))) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION, "another rescue has just begun");
    }
    fly_log_warn("council.rescue", F_U64("era", council_era(seat)),
                 F_STR("from", is_empty ? "an empty store" : "this node's copy"));
    s->listed_ms = INT64_MIN;
    s->member_count = 0;
    const enum fly_status status =
        is_empty ? chair_found(s, seat, error) : member_rescue(s->member, seat, error);
    if (status == FLY_OK) {
        eras_begin(s, seat, mark);
    }
    return status;
}

static void reply_rescued(struct seating *s)
{
    struct rescue *r = &s->rescue;
    Fly__V1__RescueReply reply = FLY__V1__RESCUE_REPLY__INIT;

    reply.lost = r->lost;
    reply.node = (char *)name_of(s, r->chosen);
    reply.written_at_ms = r->is_empty ? 0 : r->canvass.peers[r->chosen].written_ms;
    rpc_call_reply(take_call(s), &reply.base);
}

static void on_told(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct seating *s = user;
    struct refusal r;

    (void)context;
    if (s->rescue.call != NULL && reply->status == FLY_OK) {
        reply_rescued(s);
    } else if (s->rescue.call != NULL) {
        refusal_set(&r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                    "see `flyrpc cluster store`, and repeat the command if it is still needed",
                    "%s has the newest copy, and did not confirm the rescue: %s",
                    name_of(s, s->rescue.chosen), reply->text);
        refusal_send(take_call(s), &r);
    }
    rpc_reply_fini(reply);
}

static void begin_era(struct seating *s, size_t place, int64_t now_ms)
{
    struct rescue *r = &s->rescue;
    Fly__V1__SitRequest q = FLY__V1__SIT_REQUEST__INIT;
    struct fly_error error;

    r->chosen = place;
    q.seat = council_first_seat(r->canvass.copies, r->canvass.count, 1);
    q.store = council_rank((struct council_store){council_era(q.seat), r->canvass.mark});
    q.rescue = r->is_empty ? FLY__V1__RESCUE_FROM__RESCUE_FROM_NOTHING
                           : FLY__V1__RESCUE_FROM__RESCUE_FROM_COPY;
    if (q.seat == 0) {
        REFUSE(take_call(s), "restore a backup in a new cluster",
               "this store has been rescued too many times");
    } else if (place != 0) {
        if (links_call(s->config.links, &r->canvass.peers[place].node, &rpc_council_sit, &q.base,
                       &(struct rpc_call_options){.timeout_ms = TELL_MS}, now_ms, on_told, s,
                       0) != FLY_OK) {
            REFUSE(take_call(s), "try again", "%s has the newest copy, and is unreachable",
                   name_of(s, place));
        }
    } else if (rescue_here(s, q.seat, r->canvass.mark, r->is_empty, &error) == FLY_OK) {
        reply_rescued(s);
    } else {
        REFUSE(take_call(s), NULL, "%s", error.text);
    }
}

static void note_members(const struct directory *d, struct canvass *c)
{
    const struct council_store store = seats_store(d);

    for (size_t i = 0; i < c->count; i++) {
        const struct gossip_member *m = directory_host(d, c->peers[i].slice);
        if (m != NULL && m->state == GOSSIP_ALIVE && !m->meta.member_fails &&
            seats_sits_in(m, store)) {
            c->copies[i].is_member = true;
            c->peers[i].node = m->credential.id;
        }
    }
}

static void decide(struct seating *s, int64_t now_ms)
{
    struct rescue *r = &s->rescue;
    const struct canvass *c = &r->canvass;
    const struct census census = count_members(s->config.directory, r->lost);
    const size_t newest = council_newest_copy(c->copies, c->count);
    const size_t heir = council_empty_heir(c->copies, c->count);

    if (r->store_answers) {
        refuse_needless(take_call(s), &census);
        return;
    }
    for (size_t i = 0; i < c->count; i++) {
        if (c->peers[i].is_silent) {
            REFUSE(take_call(s), "try again, or stop that node",
                   "%s may have the newest copy of the store, and did not answer", name_of(s, i));
            return;
        }
    }
    note_members(s->config.directory, &r->canvass);
    const size_t unasked = council_unasked_member(c->copies, c->count, newest);
    if (unasked < c->count) {
        REFUSE(take_call(s), "pass that node's address with --addr, or upgrade it first",
               "%s may have the newest copy of the store, and its release cannot report that",
               name_of(s, unasked));
        return;
    }
    r->is_empty = heir < c->count && council_all_local(c->copies, c->count) &&
                  (newest < c->count || census.is_stalled);
    if (r->is_empty || newest < c->count) {
        begin_era(s, r->is_empty ? heir : newest, now_ms);
    } else {
        REFUSE(take_call(s), "start a peer that has had an etcd member",
               "this node is not an etcd member, and no running peer has a copy of the store");
    }
}

/* --- the question to the store --- */

static void on_probed(void *user, uint64_t id, struct fly_bytes reply)
{
    struct rescue *r = user;

    (void)id;
    (void)reply;
    r->store_answers = true;
}

/* A read that is not serializable needs a quorum. */
static void probe(struct seating *s)
{
    static uint8_t key[] = "flylight/";
    Etcdserverpb__RangeRequest range = ETCDSERVERPB__RANGE_REQUEST__INIT;
    Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT;
    Etcdserverpb__RequestOp *ops[] = {&op};
    Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;

    range.key = (ProtobufCBinaryData){sizeof key - 1, key};
    op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
    op.request_range = &range;
    txn.n_success = 1;
    txn.success = ops;
    uint8_t *data = malloc(protobuf_c_message_get_packed_size(&txn.base));
    FLY_CHECK(data != NULL);
    const struct fly_bytes request = {data, protobuf_c_message_pack(&txn.base, data)};
    etcd_txn(s->etcd, request, 1, on_probed, &s->rescue);
}

void rescue_turn(struct seating *s, int64_t now_ms)
{
    struct rescue *r = &s->rescue;

    if (r->call == NULL || r->chosen != SIZE_MAX || r->canvass.pending > 0) {
        return;
    }
    if (!r->store_answers && now_ms < r->probe_until_ms) {
        etcd_doubt(s->etcd, r, 1);
        return;
    }
    etcd_drop(s->etcd, r);
    if (s->leaves || rpc_call_cancelled(r->call)) {
        rescue_abandon(s);
    } else {
        decide(s, now_ms);
    }
}

void rescue_abandon(struct seating *s)
{
    if (s->rescue.call != NULL) {
        rpc_call_fail(take_call(s), FLY_UNAVAILABLE, "the rescue was interrupted",
                      (struct fly_bytes){.size = 0});
    }
}

void rescue_begin(struct seating *s, const struct seating_cluster *cluster, struct rpc_call *call)
{
    const int64_t now_ms = host_now().boot_ms;

    if (s == NULL || s->member == NULL) {
        REFUSE(call, "`flyrpc members` lists the peers: pass the address of one with --addr",
               "this node is not an etcd member");
        return;
    }
    struct rescue *r = &s->rescue;
    if (r->call != NULL || r->canvass.pending > 0) {
        REFUSE(call, NULL, "another rescue is in progress");
        return;
    }
    if (!s->config.knows_members(s->config.user)) {
        REFUSE(call, "try again in a moment", "this node is still discovering the cluster");
        return;
    }
    (void)fly_copy_string(r->lost, sizeof r->lost, cluster->missing);
    const struct census c = count_members(s->config.directory, NULL);
    if (c.up >= COUNCIL_LEAST && c.up > c.silent && !c.misses_peers && !c.is_stalled &&
        cluster->missing[0] == '\0') {
        refuse_needless(call, &c);
        return;
    }
    r->call = call;
    r->chosen = SIZE_MAX;
    r->store_answers = false;
    /* The question to the store waits until this node may use one. */
    const int64_t asks_ms = s->has_heard ? now_ms : s->began_ms + COUNCIL_HEARING_MS;
    r->probe_until_ms = (asks_ms > now_ms ? asks_ms : now_ms) +
                        (c.is_led ? LED_PROBE_MS : PROBE_MS) +
                        directory_peer_allowance_ms(s->config.directory) +
                        (int64_t)COUNCIL_SYNCS * council_sync_ms(s->nodes, seats_gather(s));
    probe(s);
    canvass_begin(s, &r->canvass, now_ms);
}
