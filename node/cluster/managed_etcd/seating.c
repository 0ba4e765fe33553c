#include "node/cluster/managed_etcd/seating.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "fly/v1/council.rpc.h"
#include "node/cluster/managed_etcd/choice.h"
#include "node/cluster/managed_etcd/council_logs.h"
#include "node/cluster/managed_etcd/member_disk.h"
#include "node/cluster/managed_etcd/member_program.h"
#include "node/cluster/managed_etcd/seating_parts.h"
#include "node/cluster/managed_etcd/upkeep.h"
#include "node/cluster/peers/answer.h"
#include "node/cluster/peers/peer.h"
#include "proto/base/check.h"
#include "proto/base/log.h"

enum {
    TELL_MS = 2000,      /* until all have heard what a node says of itself */
    INSTALLED_MS = 5000, /* between two looks for an etcd that was missing */
    STALLED_MS = 15000,  /* without a working store, before the chair asks for a rescue */
};

static bool etcd_is_installed(void)
{
    char path[PATH_MAX];

    return member_program_find("etcd", path);
}

/* --- connections --- */

static unsigned count_servers(void *user)
{
    const struct seating *s = user;
    unsigned count = 0;

    while (seats_at(s->config.directory, count) != NULL) {
        count++;
    }
    return count;
}

static int dial(void *user, unsigned at)
{
    struct seating *s = user;
    const struct gossip_member *m = seats_at(s->config.directory, at);
    int ends[2] = {-1, -1};

    if (m == NULL || !eras_may_use(s, m)) {
        return -1;
    }
    if (m->self) {
        return member_reach(s->member, m->meta.seat, WIRE_CLIENT);
    }
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) != 0) {
        return -1;
    }
    wires_join(s->wires, &m->credential.id, m->meta.seat, WIRE_CLIENT, ends[1]);
    return ends[0];
}

static int dial_for_client(void *user, unsigned at)
{
    struct seating *s = user;
    const struct gossip_member *m = seats_at(s->config.directory, at);

    s->uses_own_member = m != NULL && m->self;
    return dial(user, at);
}

static int dial_any(void *user, unsigned attempt)
{
    const struct seating *s = user;
    const unsigned count = s->member != NULL ? count_servers(user) : 0;

    return count > 0 ? dial(user, attempt % count) : -1;
}

static void on_copied(void *user)
{
    rescue_turn(user, host_now().boot_ms);
}

/* The member here dials another one. */
static void on_wanted(void *user, const struct node_id *node, uint32_t seat, int fd)
{
    struct seating *s = user;

    wires_join(s->wires, node, seat, WIRE_MEMBER, fd);
}

/* Whether this node's member would be an outdated copy, if it were its store's only one. `caller`
 * may be NULL. It runs, whatever gossip has told so far. */
static bool is_outdated_if_alone(struct seating *s, const struct node_id *caller)
{
    const struct council_member own = {.node = s->config.node, .seat = member_seat(s->member)};
    const struct council_view v = {
        .nodes = s->nodes, .node_count = seats_gather(s), .members = &own, .member_count = 1};
    bool knows_caller = caller == NULL;

    for (size_t i = 0; i < v.node_count && !knows_caller; i++) {
        knows_caller = node_id_equal(&s->nodes[i].id, caller);
        s->nodes[i].lives |= knows_caller;
    }
    return !knows_caller || council_later_node(&v) != NULL;
}

/* A peer whose own store lacks a quorum tries every member, and would continue its slice from an
 * outdated copy. Members still get through, because that is how a removed one learns of it. */
static int on_reach(void *user, const struct node_id *caller, uint32_t seat, enum wire_for who)
{
    struct seating *s = user;

    if (s->member == NULL ||
        (who == WIRE_CLIENT && (own_member_learns(s) || own_member_is_alone(s)) &&
         is_outdated_if_alone(s, caller))) {
        return -1;
    }
    return member_reach(s->member, seat, who);
}

static void on_ring(void *user)
{
    const struct seating *s = user;

    s->config.ring(s->config.user);
}

enum fly_status seating_create(struct seating **out, const struct seating_config *config,
                               struct etcd **etcd, struct fly_error *error)
{
    struct seating *s = calloc(1, sizeof *s);
    const struct member_config member = {.loop = config->loop,
                                         .state = config->state,
                                         .node = config->node,
                                         .wanted = on_wanted,
                                         .dial = dial_any,
                                         .copied = on_copied,
                                         .user = s};
    const struct wires_config wires = {.loop = config->loop,
                                       .links = config->links,
                                       .reach = on_reach,
                                       .ring = on_ring,
                                       .user = s};
    const struct etcd_config client = {
        .loop = config->loop,
        .dialer = {.count = count_servers, .dial = dial_for_client, .user = s}};

    FLY_CHECK(s != NULL);
    s->config = *config;
    s->may_sit = config->members > 0 && etcd_is_installed();
    s->listed_ms = INT64_MIN;
    s->began_ms = host_now().boot_ms;
    enum fly_status status = member_create(&s->member, &member, error);
    if (status != FLY_OK) {
        free(s);
        return status;
    }
    s->choice = choice_read(member_folder(s->member));
    s->wires = wires_create(&wires);
    s->upkeep = upkeep_create(&(struct upkeep_config){.loop = config->loop,
                                                      .member = s->member,
                                                      .directory = config->directory,
                                                      .dial = dial,
                                                      .user = s});
    FLY_CHECK(etcd_create(&s->etcd, &client, error) == FLY_OK);
    eras_open(s);
    *etcd = s->etcd;
    *out = s;
    return FLY_OK;
}

void seating_close(struct seating *s, void (*closed)(void *user), void *user)
{
    struct member *member = s->member;

    rescue_abandon(s);
    canvass_abandon(s);
    s->member = NULL;
    s->etcd = NULL;
    upkeep_stop(s->upkeep);
    wires_stop(s->wires);
    member_close(member, closed, user);
}

void seating_destroy(struct seating *s)
{
    if (s != NULL) {
        upkeep_destroy(s->upkeep);
        wires_destroy(s->wires);
        free(s);
    }
}

void seating_rung(struct seating *s)
{
    wires_turn(s->wires);
}

/* --- where logs belong --- */

void seating_begin(struct seating *s)
{
    s->together = host_shares(*s->config.host);
}

/* What who leads the root slice says; unknown: as it was. */
static void hear(struct seating *s)
{
    const struct gossip_member *root = seats_chair(s);

    if (root != NULL && !root->self && seats_lives(root) && root->meta.serving) {
        s->suspends = root->meta.suspends;
        s->together =
            council_follows(s->together, seats_leases(s), root->meta.logs_together, s->suspends);
    }
}

static bool has_homeless_slice(const struct seating *s)
{
    for (uint32_t i = 0; i < seen_count(s->config.seen); i++) {
        if (s->config.is_homeless(s->config.user, seen_at(s->config.seen, i)->tag)) {
            return true;
        }
    }
    return false;
}

static void follow_choice(struct seating *s)
{
    const struct directory *d = s->config.directory;
    const struct gossip_member *first = directory_host(d, s->config.root_tag);
    const bool is_away = s->config.tag != s->config.root_tag && !seats_lack_root(s) &&
                         (first == NULL || (!seats_lives(first) && directory_shares_slice(first)));
    const uint16_t before = s->choice;
    struct fly_error error;

    for (uint32_t i = 0; i < d->member_count; i++) {
        if (seats_count(&d->members[i])) {
            s->choice = council_later_choice(s->choice, d->members[i].meta.store_choice);
        }
    }
    if (s->choice != before &&
        choice_write(member_folder(s->member), s->choice, &error) != FLY_OK) {
        fly_log_warn("council.refused", F_STR("error", error.text));
    }
    s->stands_in = council_stands_in(s->choice, is_away, has_homeless_slice(s), seats_era(d) != 0);
}

/* Once etcd has listed the member, it never founds a store again, and its copy may be a voter's. */
static void settle_member(struct seating *s)
{
    struct fly_error error;

    if (s->member_count > 0) {
        (void)member_settled(s->member, &error); /* else once more */
    }
    if (member_seat(s->member) != 0 && !own_member_learns(s)) {
        member_note_vote(s->member);
    }
}

/* Who is not the chair lists the members only until its own has a vote, and is not the only one.
 * Should it become the chair, it lists them anew. */
static void await_vote(struct seating *s, int64_t now_ms)
{
    if (!own_member_learns(s) && (s->member_count != 1 || member_seat(s->member) == 0)) {
        s->listed_ms = INT64_MIN;
    } else if (s->asks == SEATING_IDLE && now_ms >= s->next_ms &&
               now_ms >= s->listed_ms + SEATING_STEP_MS) {
        ask_list(s, now_ms);
    }
}

/* A member of an older era is cut off, but keeps its data until the chair unseats it: a rescue may
 * fail, and then this is the copy to go on from. */
static void know_members(struct seating *s)
{
    const struct directory *d = s->config.directory;
    const struct council_store store = seats_store(d);

    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if (!m->self) {
            member_know(s->member, &m->credential.id, seats_sits_in(m, store) ? m->meta.seat : 0);
        }
    }
}

/* A restored copy of a store's only member has a quorum by itself, and may have served. Its logs
 * are then no part of the store that takes its seat. */
static enum fly_status take_seat(struct seating *s, uint32_t seat, const char *members,
                                 struct fly_error *error)
{
    const bool was_alone = (own_member_is_alone(s) || s->was_alone) &&
                           council_era(member_seat(s->member)) == s->store.era;

    if ((was_alone && member_supersede(s->member, error) != FLY_OK) ||
        member_sit(s->member, seat, members, false, error) != FLY_OK) {
        return error->status;
    }
    s->was_alone = false;
    if (was_alone) {
        s->member_count = 0;
        s->listed_ms = INT64_MIN;
        s->scan_ms = 0;
        s->config.read_again(s->config.user, HOST_RIVAL_THAT_SERVED);
        etcd_move_on(s->etcd);
    }
    return FLY_OK;
}

/* Whether the list of a single member has gained a quorum of others at once. Their leader has then
 * appended to the member's log, in which what it wrote alone can have the same terms and indexes as
 * their entries. The member differs from them for good, and etcd cannot tell. */
static bool was_overtaken(const struct seating *s)
{
    size_t voters = 0;

    for (size_t i = 0; i < s->member_count; i++) {
        voters += !s->members[i].learns && !council_is_node(&s->members[i].node, &s->config.node);
    }
    return s->was_alone && voters > COUNCIL_LEAST / 2;
}

/* No chair unseats an outdated copy if the current store still lists its seat, or if the copy's own
 * node leads the root slice. */
static void doubt_store(struct seating *s, int64_t now_ms)
{
    const bool is_outdated = own_member_is_alone(s) && is_outdated_if_alone(s, NULL);
    const bool overtaken = was_overtaken(s);
    struct fly_error error;

    etcd_set_disputed(s->etcd, s->config.directory->store_disputed || is_outdated || overtaken);
    if (!is_outdated || !seats_others_have_quorum(s)) {
        s->yield_ms = 0;
    } else if (s->yield_ms == 0) {
        s->yield_ms = now_ms + COUNCIL_STRANGE_MS;
    }
    if (!overtaken && (s->yield_ms == 0 || s->listed_ms < s->yield_ms)) {
        s->was_alone = own_member_is_alone(s);
        return;
    }
    s->yield_ms = 0;
    if (take_seat(s, 0, "", &error) != FLY_OK) {
        fly_log_warn("council.refused", F_STR("error", error.text));
    }
}

void seating_turn(struct seating *s, bool serving, int64_t now_ms)
{
    struct host *host = *s->config.host;

    if (s->member == NULL) {
        return;
    }
    if (!s->may_sit && s->config.members > 0 && now_ms >= s->sought_ms + INSTALLED_MS) {
        s->sought_ms = now_ms;
        s->may_sit = etcd_is_installed();
    }
    know_members(s);
    follow_choice(s);
    pace_turn(s, now_ms);
    if (!s->leaves) {
        upkeep_turn(s->upkeep);
    }
    ask_give_up(s, now_ms);
    rescue_turn(s, now_ms);
    eras_turn(s, now_ms);
    doubt_store(s, now_ms);
    chair_inherit(s, serving, now_ms);
    s->voters_stay = false;
    settle_member(s);
    member_turn(s->member);
    if (s->leaves || !serving) {
        return;
    }
    founder_turn(s, now_ms);
    if (seats_is_chair(s)) {
        chair_decide(s, now_ms);
    } else {
        s->stalled_ms = 0;
        hear(s);
        await_vote(s, now_ms);
    }
    /* all know that others may lead the slice here before any can: this node may die at once */
    s->together_ms = !s->together ? 0 : s->together_ms == 0 ? now_ms : s->together_ms;
    if (host != NULL && host_owner(host) != NULL &&
        (!s->together || now_ms >= s->together_ms + TELL_MS)) {
        host_share(host, s->together);
    }
}

bool seating_sits(const struct seating *s)
{
    return s != NULL && s->member != NULL && member_seat(s->member) != 0;
}

static bool needs_rescue(const struct seating *s)
{
    return s->found_traces ||
           (s->stalled_ms != 0 && host_now().boot_ms - s->stalled_ms >= STALLED_MS);
}

void seating_tell(const struct seating *s, struct gossip_meta *meta)
{
    if (s->member != NULL) {
        const struct host *host = *s->config.host;
        const bool is_unfit = host_now().boot_ms < s->unfit_ms;

        meta->may_sit = s->may_sit && !is_unfit && !member_is_unfit(s->member);
        meta->member_fails = member_fails(s->member);
        meta->etcd_flags |= member_is_too_new(s->member) ? GOSSIP_ETCD_TOO_NEW : 0;
        if ((is_unfit || meta->member_fails) && member_disk_is_full(member_dir(s->member))) {
            meta->etcd_flags |= GOSSIP_ETCD_DISK_FULL;
        }
        meta->etcd_too_old = member_is_too_old(s->member);
        meta->member_learns = own_member_learns(s);
        meta->hands_over = s->leaves;
        meta->holds_lease = seats_held(s).is_primary;
        meta->sync_ms = (uint16_t)member_sync_ms(s->member);
        meta->seat = member_seat(s->member);
        meta->logs_together = s->together;
        meta->suspends = s->suspends;
        meta->shares = meta->shares || s->together || s->stands_in;
        meta->store_choice = s->choice;
        meta->store_era = (uint8_t)(s->store.era > 1 ? s->store.era : 0);
        meta->store_mark = s->store.mark;
        meta->store_flags |= s->keeps_superseded ? GOSSIP_STORE_SUPERSEDED : 0;
        meta->store_flags |= s->is_proven ? GOSSIP_STORE_PROVEN : 0;
        meta->store_flags |= needs_rescue(s) ? GOSSIP_STORE_NEEDS_RESCUE : 0;
        meta->store_flags |= s->voters_stay ? GOSSIP_STORE_VOTERS_RUN : 0;
        meta->log_at_home = (s->together || s->stands_in) && host != NULL && !host_shares(host);
    }
}

/* --- calls --- */

static void refuse(struct rpc_call *call, enum fly_status status, const char *text)
{
    struct refusal r;

    refusal_set(&r, status, FLY__V1__REASON__REASON_NONE, status == FLY_UNAVAILABLE, NULL, "%s",
                text);
    refusal_turn_away(call, &r);
}

static void sit(struct seating *s, struct rpc_call *call)
{
    const Fly__V1__SitRequest *q = (const Fly__V1__SitRequest *)rpc_call_request(call);
    const Fly__V1__SitReply reply = FLY__V1__SIT_REPLY__INIT;
    const struct peer *chair = rpc_call_peer(call);
    const struct council_store store = council_store_of_rank(q->store);
    const bool is_given_up =
        !council_is_same(store, s->store) && council_rank(store) < council_rank(s->store);
    struct fly_error error;

    if (q->seat != 0 && !s->may_sit) {
        refuse(call, FLY_FAILED_PRECONDITION, "etcd is not installed or is disabled on this node");
    } else if (store.era > UINT8_MAX) {
        refuse(call, FLY_INVALID_ARGUMENT, "invalid store");
    } else if ((is_given_up && q->rescue == FLY__V1__RESCUE_FROM__RESCUE_FROM_NONE) ||
               !council_obeys(s->store.era, q->seat, seats_is_lost(s, chair->node.slice_tag))) {
        refuse(call, FLY_FAILED_PRECONDITION, "the caller manages a store that was given up");
    } else if (q->rescue != FLY__V1__RESCUE_FROM__RESCUE_FROM_NONE) {
        rescue_serve(s, call);
    } else if (council_is_rival(s->store, store)) { /* only gossip tells which is proven */
        refuse(call, FLY_UNAVAILABLE, "this node still uses another store");
    } else if (eras_enter(s, store, &error) != FLY_OK) {
        refuse(call, error.status, error.text);
    } else if (q->seat == member_seat(s->member) ||
               take_seat(s, q->seat, q->members, &error) == FLY_OK) {
        rpc_call_reply(call, &reply.base);
    } else {
        s->unfit_ms = host_now().boot_ms + SEATING_UNFIT_MS;
        refuse(call, error.status, error.text);
    }
}

bool seating_call(struct seating *s, const struct seating_cluster *cluster, struct rpc_call *call)
{
    const struct rpc_method *method = rpc_call_method(call);

    if (method == &rpc_council_replicas) {
        replicas_show(cluster, call);
    } else if (method == &rpc_council_settle) {
        settle_choose(s, cluster, call);
    } else if (method == &rpc_council_rescue) {
        rescue_begin(s, cluster, call);
    } else if (method != &rpc_council_carry && method != &rpc_council_sit &&
               method != &rpc_council_copy) {
        return false;
    } else if (s == NULL || s->member == NULL) {
        refuse(call, FLY_UNAVAILABLE, "this node does not use the managed etcd");
    } else if (method == &rpc_council_carry) {
        wires_serve(s->wires, call);
    } else if (method == &rpc_council_copy) {
        canvass_serve(s, call);
    } else {
        sit(s, call);
    }
    return true;
}
