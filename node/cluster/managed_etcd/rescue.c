/*
 * rescue - `flyrpc cluster store rescue`: a new era begins from the newest copy on a running peer.
 *
 * Gossip cannot tell whether a rescue is needed, because a node that was off may still announce a
 * seat that etcd has removed. The store itself is therefore asked first. Only then do the peers
 * prepare their copies, which pauses their members.
 *
 * Of two stores that have met, the admin keeps one by rescuing it. Its side still has a quorum, and
 * lists the other side's peers as dead, so that those are not asked.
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
    TELL_MS = 30000,
    SERVE_MS = 60000, /* for the slices, after the restore */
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

static void await_slices(struct seating *s)
{
    struct rescue *r = &s->rescue;

    r->phase = RESCUE_AWAITS_SLICES;
    r->until_ms = host_now().boot_ms + SERVE_MS;
    r->store_answers = false;
    r->has_asked = false;
    r->served_ms = 0;
    r->date = (struct rescue_date){.next = 0};
}

/* `call`: the Sit of another peer's rescue; NULL: the rescue is this node's. */
static void confirm(struct seating *s, struct rpc_call *call, const struct fly_error *error)
{
    const Fly__V1__SitReply reply = FLY__V1__SIT_REPLY__INIT;

    if (error != NULL && (call != NULL || s->rescue.call != NULL)) {
        REFUSE(call != NULL ? call : take_call(s), NULL, "%s", error->text);
    } else if (call != NULL) {
        rpc_call_reply(call, &reply.base);
    } else {
        await_slices(s);
    }
}

static bool is_overtaken(const struct seating *s, uint32_t seat, struct fly_error *error)
{
    (void)fly_error_set(error, FLY_FAILED_PRECONDITION, "another rescue has just begun");
    return council_era(seat) <= s->store.era ||
           council_era(seat) <= council_era(member_seat(s->member));
}

static void enter(struct seating *s, struct restoring next, bool is_empty)
{
    struct fly_error error;

    if (is_overtaken(s, next.seat, &error) ||
        (is_empty ? chair_found(s, next.seat, &error)
                  : member_rescue(s->member, next.seat, &error)) != FLY_OK) {
        confirm(s, next.call, &error);
        return;
    }
    fly_log_warn("council.rescue", F_U64("era", council_era(next.seat)),
                 F_STR("from", is_empty ? "an empty store" : "this node's copy"));
    s->listed_ms = INT64_MIN;
    s->member_count = 0;
    eras_begin(s, next.seat, next.mark);
    confirm(s, next.call, NULL);
}

/* Only the copy that was prepared for this rescue, or for a later one, is restored. */
static void rescue_here(struct seating *s, struct restoring next, bool is_empty)
{
    const struct copy_report *copy = member_copy_report(s->member);
    const struct council_store store = {council_era(next.seat), next.mark};
    struct fly_error error;

    if (is_overtaken(s, next.seat, &error) || s->restoring.seat != 0 ||
        (!is_empty && (copy == NULL || s->waiters.has_begun))) {
        confirm(s, next.call, &error);
    } else if (is_empty) {
        enter(s, next, true);
    } else if (copy->revision == 0 || !council_was_asked(&s->asked, store, host_now().boot_ms)) {
        (void)fly_error_set(&error, FLY_FAILED_PRECONDITION, "its copy is no longer prepared");
        confirm(s, next.call, &error);
    } else {
        s->restoring = next;
        member_restore(s->member, next.seat);
    }
}

static void finish_restore(struct seating *s)
{
    const struct restoring next = s->restoring;
    const struct copy_report *copy = member_copy_report(s->member);

    if (next.seat == 0 || copy == NULL) {
        return;
    }
    s->restoring = (struct restoring){.seat = 0};
    if (copy->error.status != FLY_OK) {
        confirm(s, next.call, &copy->error);
    } else {
        enter(s, next, false);
    }
}

void rescue_serve(struct seating *s, struct rpc_call *call)
{
    const Fly__V1__SitRequest *q = (const Fly__V1__SitRequest *)rpc_call_request(call);

    rescue_here(s, (struct restoring){q->seat, council_store_of_rank(q->store).mark, call},
                q->rescue == FLY__V1__RESCUE_FROM__RESCUE_FROM_NOTHING);
}

static void on_told(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct seating *s = user;
    struct refusal r;

    (void)context;
    if (s->rescue.call != NULL && reply->status == FLY_OK) {
        await_slices(s);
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

    r->phase = RESCUE_RESTORES;
    r->chosen = place;
    q.seat = council_first_seat(r->canvass.copies, r->canvass.count, 1);
    r->store = (struct council_store){council_era(q.seat), r->canvass.mark};
    q.store = council_rank(r->store);
    q.rescue = r->is_empty ? FLY__V1__RESCUE_FROM__RESCUE_FROM_NOTHING
                           : FLY__V1__RESCUE_FROM__RESCUE_FROM_COPY;
    if (q.seat == 0) {
        REFUSE(take_call(s), "restore a backup in a new cluster",
               "this store has been rescued too many times");
    } else if (place == 0) {
        rescue_here(s, (struct restoring){q.seat, r->canvass.mark, NULL}, r->is_empty);
    } else if (links_call(s->config.links, &r->canvass.peers[place].node, &rpc_council_sit, &q.base,
                          &(struct rpc_call_options){.timeout_ms = TELL_MS}, now_ms, on_told, s,
                          0) != FLY_OK) {
        REFUSE(take_call(s), "try again", "%s has the newest copy, and is unreachable",
               name_of(s, place));
    }
}

/* Refuses the call if a running peer may have a newer copy than the answers show. */
static bool are_comparable(struct seating *s)
{
    const struct canvass *c = &s->rescue.canvass;

    for (size_t i = 0; i < c->count; i++) {
        if (c->peers[i].is_silent) {
            REFUSE(take_call(s), "try again, or stop that node",
                   "%s may have the newest copy of the store, and did not answer", name_of(s, i));
            return false;
        }
        if (c->copies[i].era > s->rescue.era) {
            REFUSE(take_call(s), "see `flyrpc cluster store`", "another rescue has just begun");
            return false;
        }
    }
    if (c->obstacle[0] != '\0' && !s->rescue.is_empty) {
        REFUSE(take_call(s), "repair that node, or stop it",
               "%s may have the newest copy of the store, but %.160s", name_of(s, c->hindered),
               c->obstacle);
        return false;
    }
    return true;
}

static void decide(struct seating *s, int64_t now_ms)
{
    struct rescue *r = &s->rescue;
    const struct canvass *c = &r->canvass;
    const struct census census = count_members(s->config.directory, r->lost);
    const size_t newest = council_newest_copy(c->copies, c->count);
    const size_t heir = council_empty_heir(c->copies, c->count);
    bool had_store = census.is_stalled;

    for (size_t i = 0; i < c->count; i++) {
        had_store |= c->copies[i].seat != 0;
    }
    r->is_empty = had_store && heir < c->count && council_all_local(c->copies, c->count);
    if (!are_comparable(s)) {
        return;
    }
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

/* The question stays open during the canvass, because the quorum may return meanwhile. */
static void prove_need(struct seating *s, int64_t now_ms)
{
    struct rescue *r = &s->rescue;

    if (r->store_answers) {
        const struct census census = count_members(s->config.directory, NULL);
        refuse_needless(take_call(s), &census);
    } else if (r->phase == RESCUE_PROBES && now_ms >= r->until_ms) {
        r->phase = RESCUE_CANVASSES;
        r->canvass.is_rescue = true;
        canvass_begin(s, &r->canvass, now_ms);
    } else if (r->phase == RESCUE_CANVASSES && r->canvass.pending == 0) {
        etcd_drop(s->etcd, r);
        decide(s, now_ms);
    } else {
        etcd_doubt(s->etcd, r, 1);
    }
}

static void await_store(struct seating *s, int64_t now_ms)
{
    struct rescue *r = &s->rescue;

    if (!r->has_asked && council_is_same(s->store, r->store)) {
        r->has_asked = true;
        probe(s);
    } else if (!r->store_answers) {
        etcd_doubt(s->etcd, r, 1);
    }
    if (rescue_report(s, now_ms)) {
        r->call = NULL;
    }
}

static void abandon_call(struct seating *s)
{
    if (s->rescue.call != NULL) {
        rpc_call_fail(take_call(s), FLY_UNAVAILABLE, "the rescue was interrupted",
                      (struct fly_bytes){.size = 0});
    }
}

void rescue_turn(struct seating *s, int64_t now_ms)
{
    struct rescue *r = &s->rescue;

    finish_restore(s);
    canvass_turn(s);
    if (r->call == NULL || r->phase == RESCUE_RESTORES) {
        return;
    }
    if (s->leaves || rpc_call_cancelled(r->call)) {
        abandon_call(s);
    } else if (r->phase == RESCUE_AWAITS_SLICES) {
        await_store(s, now_ms);
    } else {
        prove_need(s, now_ms);
    }
    if (r->call == NULL) {
        etcd_drop(s->etcd, r);
    }
}

void rescue_abandon(struct seating *s)
{
    abandon_call(s);
    if (s->restoring.call != NULL) {
        rpc_call_fail(s->restoring.call, FLY_UNAVAILABLE, "the node is stopping",
                      (struct fly_bytes){.size = 0});
    }
    s->restoring = (struct restoring){.seat = 0};
}

/* Refuses the call unless it names this node's store just if there is a dispute. */
static bool names_right_store(const struct seating *s, struct rpc_call *call)
{
    const Fly__V1__RescueRequest *q = (const Fly__V1__RescueRequest *)rpc_call_request(call);
    const bool is_disputed = s->config.directory->store_disputed;

    if (is_disputed ? q->keep != 0 && q->keep == council_rank(s->store) : q->keep == 0) {
        return true;
    }
    if (is_disputed) {
        REFUSE(call, "`flyrpc doctor` names the peers of each side: pass one of them with --addr",
               "two stores have met, and the call does not choose this peer's");
    } else {
        REFUSE(call, "see `flyrpc cluster store`", "this peer no longer sees two stores");
    }
    return false;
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
    const struct directory *d = s->config.directory;
    if (r->call != NULL || r->canvass.pending > 0 || s->restoring.seat != 0) {
        REFUSE(call, NULL, "another rescue is in progress");
        return;
    }
    if (!s->config.knows_members(s->config.user)) {
        REFUSE(call, "try again in a moment", "this node is still discovering the cluster");
        return;
    }
    if (!names_right_store(s, call)) {
        return;
    }
    (void)fly_copy_string(r->lost, sizeof r->lost, cluster->missing);
    const struct census c = count_members(d, NULL);
    if (c.up >= COUNCIL_LEAST && c.up > c.silent && !c.misses_peers && !c.is_stalled &&
        cluster->missing[0] == '\0' && !d->store_disputed) {
        refuse_needless(call, &c);
        return;
    }
    r->call = call;
    r->phase = RESCUE_PROBES;
    r->era = seats_era(d) > s->store.era ? seats_era(d) : s->store.era;
    r->era = r->era > 1 ? r->era : 1; /* nobody announces the first one without a seat */
    r->store_answers = false;
    r->until_ms = now_ms;
    if (d->store_disputed) {
        return;
    }
    /* The question to the store waits until this node may use one. */
    const int64_t asks_ms = s->has_heard ? now_ms : s->began_ms + COUNCIL_HEARING_MS;
    r->until_ms = (asks_ms > now_ms ? asks_ms : now_ms) + (c.is_led ? LED_PROBE_MS : PROBE_MS) +
                  directory_peer_allowance_ms(d) +
                  (int64_t)COUNCIL_SYNCS * council_sync_ms(s->nodes, seats_gather(s));
    probe(s);
}
