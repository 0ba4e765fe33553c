/* chair - who leads the root slice decides which nodes have a member; and whoever stops, when it
 * may. */
#include <string.h>

#include "node/cluster/managed_etcd/council_logs.h"
#include "node/cluster/managed_etcd/roster.h"
#include "node/cluster/managed_etcd/seating_parts.h"
#include "proto/base/log.h"

enum {
    LIST_MS = 10000,     /* when nothing is to be done */
    LEAVE_MS = 10000,    /* the longest that a node which stops keeps its member running */
    HAND_OVER_MS = 2000, /* of that, for another node to lead its slice */
    HEARD_MS = 300,      /* until the other members know that a change counts: three heartbeats */
    OUTDATED_MS = 20000,
    FIRST_ERA = 1,
};

static size_t absent(const struct seating *s)
{
    const struct directory *d = s->config.directory;
    size_t count = 0;

    for (uint32_t i = 0; i < d->slice_count; i++) {
        count += directory_host(d, d->slices[i].tag) == NULL &&
                 directory_leader(d, d->slices[i].tag) != NULL &&
                 !s->config.is_homeless(s->config.user, d->slices[i].tag);
    }
    return count;
}

/* After all nodes were off, gossip never hears of one that stays off. An admin gives such a node up
 * by revoking it or by forgetting its slice, and only gossip could say which slice is whose. */
static size_t missing(const struct seating *s)
{
    size_t members = 0;
    size_t slices = 0;

    for (size_t i = 0; i < s->member_count; i++) {
        members += s->config.is_missing(s->config.user, &s->members[i].node);
    }
    for (uint32_t i = 0; members > 0 && i < seen_count(s->config.seen); i++) {
        const struct seen_slice *slice = seen_at(s->config.seen, i);
        slices += !slice->forgotten && directory_host(s->config.directory, slice->tag) == NULL &&
                  !s->config.is_homeless(s->config.user, slice->tag);
    }
    return members < slices ? members : slices;
}

struct council_view chair_look(struct seating *s, int64_t now_ms)
{
    struct council_view v = {.nodes = s->nodes,
                             .node_count = seats_gather(s),
                             .members = s->members,
                             .member_count = s->member_count,
                             .wanted = council_is_local(s->choice) ? 0 : s->config.members,
                             .absent = absent(s),
                             .missing = missing(s),
                             .now_ms = now_ms,
                             .began_ms = s->began_ms,
                             .strange_ms = s->strange_ms,
                             .leases = seats_leases(s),
                             .founding = seats_founding()};

    for (size_t i = 0; i < s->member_count; i++) {
        v.revoked[i] = s->config.is_revoked(s->config.user, &s->members[i].node);
    }
    return v;
}

enum fly_status chair_found(struct seating *s, uint32_t seat, struct fly_error *error)
{
    const struct council_member self = {.node = s->config.node, .seat = seat};
    char text[ROSTER_TEXT_SIZE];

    roster_text(&self, 1, text);
    s->member_count = 0;
    s->listed_ms = INT64_MIN;
    return member_sit(s->member, seat, text, true, error);
}

/* Only once, and by the root slice's own node: nobody else does so at the same time. */
static void found(struct seating *s)
{
    const uint32_t era = s->store.era > FIRST_ERA ? s->store.era + 1 : FIRST_ERA;
    const uint32_t seat = era << COUNCIL_ERA_SHIFT | 1;
    struct fly_error error;

    if (s->config.tag != s->config.root_tag || host_shares(*s->config.host) || !s->may_sit ||
        member_founded(s->member)) {
        return;
    }
    if (chair_found(s, seat, &error) != FLY_OK) {
        fly_log_warn("council.refused", F_STR("error", error.text));
    } else if (era > FIRST_ERA) {
        eras_begin(s, seat, eras_draw_mark());
    }
}

static uint32_t next_seat(struct seating *s, int64_t now_ms)
{
    const struct council_view v = chair_look(s, now_ms);

    return council_next_seat(&v, seats_era(s->config.directory), host_now().wall_ms / 1000);
}

static void act(struct seating *s, struct council_step step, int64_t now_ms)
{
    s->next_ms = now_ms + SEATING_STEP_MS;
    switch (step.act) {
    case COUNCIL_FOUNDS:
        found(s);
        return;
    case COUNCIL_ADDS:
        ask_change(s, ROSTER_ADD, roster_add(&step.node->id, next_seat(s, now_ms)), now_ms);
        return;
    case COUNCIL_SEATS:
        ask_sit(s, step.node, step.member->seat, now_ms);
        return;
    case COUNCIL_UNSEATS:
        ask_sit(s, step.node, 0, now_ms);
        return;
    case COUNCIL_PROMOTES:
        ask_change(s, ROSTER_PROMOTE, roster_change(step.member->id), now_ms);
        return;
    case COUNCIL_REMOVES:
        ask_change(s, ROSTER_REMOVE, roster_change(step.member->id), now_ms);
        return;
    case COUNCIL_WAITS:
    default:
        return;
    }
}

/* A removed member fails within seconds, so only a longer doubt is news. */
static void warn_of_later_node(struct seating *s, const struct council_view *v)
{
    const struct council_node *later = council_later_node(v);

    if (later == NULL || s->outdated_ms == 0) {
        s->outdated_ms = later != NULL ? v->now_ms + OUTDATED_MS : 0;
    } else if (v->now_ms >= s->outdated_ms) {
        s->outdated_ms = INT64_MAX;
        fly_log_warn(
            "council.outdated",
            F_STR("node", directory_member(s->config.directory, &later->id)->credential.name),
            F_STR("effect", "that node's etcd member may belong to a later state of the "
                            "store, so this node changes no members"));
    }
}

static void decide(struct seating *s, int64_t now_ms)
{
    const struct council_view v = chair_look(s, now_ms);
    const struct council_step next = council_next(&v);
    const bool together = council_together(&v, s->together);

    if (together != s->together) {
        fly_log_info("council.logs", F_STR("belong", together ? "to the members" : "home"));
    }
    s->together = together;
    s->suspends = council_suspends(&v);
    warn_of_later_node(s, &v);
    if (next.act == COUNCIL_UNSEATS && !s->list_is_fresh) { /* that node would lose its data */
        s->listed_ms = INT64_MIN;
        return;
    }
    s->list_is_fresh = false;
    act(s, next, now_ms);
}

/* Without a root slice, a node may be the chair from the moment at which it serves. */
void chair_inherit(struct seating *s, bool serving, int64_t now_ms)
{
    if (!s->together && !s->leaves &&
        (s->config.tag == s->config.root_tag ||
         (seats_lack_root(s) && (!serving || seats_is_chair(s))))) {
        const struct council_view v = chair_look(s, now_ms);
        s->together = council_inherits(&v);
    }
}

/* Slices that stay local cause no other symptom. */
static void watch_store(struct seating *s, int64_t now_ms)
{
    const struct council_view v = chair_look(s, now_ms);
    const bool works = s->listed_ms >= now_ms - 2 * (int64_t)LIST_MS && council_has_majority(&v);
    const bool awaits_founder =
        seats_lack_root(s) ? !seats_remain(s->config.directory, s->config.seen)
                           : seats_era(s->config.directory) == 0 && !member_founded(s->member);

    if (works || awaits_founder || s->together || !council_may_found(&v)) {
        s->stalled_ms = 0;
    } else if (s->stalled_ms == 0) {
        s->stalled_ms = now_ms;
    }
}

void chair_decide(struct seating *s, int64_t now_ms)
{
    const struct council_view v = chair_look(s, now_ms);

    s->voters_stay = s->together && s->listed_ms != INT64_MIN && council_voters_stay(&v);
    watch_store(s, now_ms);
    if (s->asks != SEATING_IDLE || now_ms < s->next_ms) {
        return;
    }
    if (seats_era(s->config.directory) != 0 &&
        (s->listed_ms == INT64_MIN || now_ms - s->listed_ms >= LIST_MS)) {
        ask_list(s, now_ms);
    } else {
        decide(s, now_ms);
    }
}

/* --- the end --- */

static bool is_listed(const struct seating *s)
{
    for (size_t i = 0; i < s->member_count; i++) {
        if (council_is_node(&s->members[i].node, &s->config.node)) {
            return true;
        }
    }
    return false;
}

/* Returns whether the removal of this node's member is still under way. */
static bool gives_up_seat(struct seating *s, const struct council_view *v, int64_t now_ms)
{
    const struct council_member *own = council_leave(v, &s->config.node);
    struct fly_error error;

    if (own != NULL) {
        ask_change(s, ROSTER_REMOVE, roster_change(own->id), now_ms);
        return true;
    }
    if (is_listed(s)) {
        return false;
    }
    s->left_ms = s->left_ms == 0 ? now_ms : s->left_ms;
    if (now_ms < s->left_ms + HEARD_MS + s->config.directory->store_distance_ms) {
        return true;
    }
    (void)member_retire(s->member, &error);
    return false;
}

/* Returns whether etcd has yet to answer, or to be asked. It refuses a removal for 5 s after a
 * member has come back. */
static bool awaits_list(struct seating *s, int64_t now_ms)
{
    ask_give_up(s, now_ms);
    if (s->asks == SEATING_IDLE && s->listed_ms == INT64_MIN && now_ms >= s->next_ms) {
        ask_list(s, now_ms);
    }
    return s->asks != SEATING_IDLE || s->listed_ms == INT64_MIN;
}

/* Whether the others still need something of this node. A member that has started without a quorum
 * lists nobody, so an ordinary stop waits for the list no longer than for a new leader. */
static bool is_needed(struct seating *s, int64_t now_ms)
{
    const struct directory *d = s->config.directory;
    const struct council_view v = chair_look(s, now_ms);
    const bool is_early =
        now_ms < s->leave_until_ms - LEAVE_MS + HAND_OVER_MS + directory_peer_allowance_ms(d);

    if (!council_has_heir(&v, &s->config.node) || seats_at(d, 0) == NULL) {
        return false;
    }
    if (is_early && host_shares(*s->config.host) && !directory_led_by_another(d, s->config.tag)) {
        return true;
    }
    if (member_seat(s->member) == 0) {
        return false;
    }
    if (awaits_list(s, now_ms)) {
        return is_early || s->leaves_for_good;
    }
    return council_awaits_suspension(&v, &s->config.node) ||
           (s->leaves_for_good && gives_up_seat(s, &v, now_ms));
}

/* Another node takes its slice. Then its member stops while the others can still reach it, so that
 * it can hand etcd's leadership over. */
bool seating_leaving(struct seating *s, bool for_good, int64_t now_ms)
{
    struct host *host = s != NULL ? *s->config.host : NULL;

    if (host == NULL || (!s->leaves && member_seat(s->member) == 0 && !host_shares(host))) {
        return false;
    }
    if (!s->leaves) {
        s->leaves = true;
        s->leaves_for_good = for_good;
        s->leave_until_ms = now_ms + LEAVE_MS;
        s->listed_ms = INT64_MIN;
        s->next_ms = now_ms;
        host_want(host, false);
    }
    if (now_ms >= s->leave_until_ms) {
        return false;
    }
    s->is_released = s->is_released || !is_needed(s, now_ms);
    return !s->is_released || member_stop(s->member);
}
