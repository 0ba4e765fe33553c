/*
 * node_standby - slices of other nodes whose logs are in etcd, a user's or the nodes' own: this
 * node follows some of them, and leads one while its host is gone.
 *
 * Each slice has two standbys, chosen by all nodes alike from those that live (rendezvous hashing).
 * They agree on nothing else: whoever takes the log has it (node/etcd/core). A host that comes back
 * takes its own again, unless a person has moved it.
 *
 * Other nodes find a leader only through gossip, which has room for STANDBY_LEADS_MAX such slices.
 * A node never leads more, and the choice of standbys skips a node that has reached this limit.
 */
#include <stdlib.h>
#include <string.h>

#include "node/cluster/peers/answer.h"
#include "node/ledger/retired.h"
#include "node/loop/node_parts.h"
#include "node/slice/cookie.h"
#include "proto/base/check.h"
#include "proto/base/log.h"

enum {
    EACH = 2,          /* standbys of a slice */
    STEP_MS = 400,     /* the second one waits for the first */
    SILENT_MS = 1100,  /* a heartbeat of its events is missing */
    AGAIN_MS = 10000,  /* who lives, though it seems gone from here, is not fought */
    MOVE_MS = 5000,    /* for a move that a person asked for */
    MEMORY_MS = 60000, /* between attempts to get a standby's memory */
};

static uint64_t score(const struct node_id *id, uint32_t tag)
{
    uint64_t x = fly_load_u64(id->bytes) ^ (tag * UINT64_C(0x9e3779b97f4a7c15));

    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return x ^ x >> 31;
}

static bool lives(const struct gossip_member *m)
{
    return (m->state == GOSSIP_ALIVE || m->state == GOSSIP_SUSPECT) && !m->meta.hands_over;
}

/* Whether the member leads so many slices of other nodes that it cannot take this one. */
static bool is_full(const struct gossip_member *m, uint32_t tag)
{
    uint32_t others = 0;

    for (uint8_t i = 0; i < m->meta.slice_count; i++) {
        others += m->meta.slices[i].tag != tag && m->meta.slices[i].tag != m->credential.slice_tag;
    }
    return others >= STANDBY_LEADS_MAX;
}

/* Whether this node may take the slice. Takeovers in progress count, since all may succeed. */
static bool has_room(const struct node *n, uint32_t tag)
{
    uint32_t others = 0;

    for (size_t i = 0; i < STANDBYS_MAX; i++) {
        const struct standby *s = &n->standbys[i];
        others += s->tag != tag && !s->closing && (s->leads || s->taking);
    }
    return others < STANDBY_LEADS_MAX;
}

/* How many others come before this node. */
static uint32_t rank(const struct node *n, uint32_t tag)
{
    const uint64_t own = score(&n->identity.credential.id, tag);
    uint32_t before = 0;

    for (uint32_t i = 0; i < n->directory.member_count; i++) {
        const struct gossip_member *m = &n->directory.members[i];
        before += !m->self && lives(m) && m->meta.shares && m->credential.slice_tag != tag &&
                  !is_full(m, tag) && score(&m->credential.id, tag) < own;
    }
    return before;
}

/* --- the host's hooks --- */

static void on_answer(void *user, const struct owner_answer *answer)
{
    const struct standby *s = user;
    const enum cookie_kind kind = cookie_decode(answer->cookie).kind;

    if (kind != COOKIE_LISTED && kind != COOKIE_MACHINE) {
        router_answer(s->node->router, answer, host_now());
    } else if (s->rows != NULL) {
        reconcile_answer(&s->rows->reconcile, answer);
    }
}

static void on_restored(void *user, const struct slice_state *state)
{
    const struct standby *s = user;
    const struct slice_totals *sum = slice_totals(state);

    streams_host(s->node->streams, s->tag, sum->incarnation, sum->seq, sum->founded_ms);
    node_put_machines(s->node, state);
}

static void on_event(void *user, const struct event *event, struct fly_bytes body)
{
    const struct standby *s = user;

    streams_host_event(s->node->streams, event, body);
}

static void on_ready(void *user)
{
    struct standby *s = user;
    const struct slice_totals *sum = slice_totals(host_state(s->host));
    char slice[SLICE_TEXT_SIZE];

    slice_format(s->tag, slice);
    fly_log_warn("slice.stands_in", F_STR("slice", slice), F_U64("term", sum->term),
                 F_U64("vms", sum->vms_started),
                 F_STR("reason", host_now().boot_ms < s->asked_ms
                                     ? "the slice was moved to this node"
                                     : "the slice's home node is down"));
    s->leads = true;
    s->surplus = node_standby_leads(s->node) > STANDBY_LEADS_MAX;
    s->asked_ms = 0;
    s->leads_ms = host_now().boot_ms;
    s->node->look_ms = 0;
    node_stand_in_begin(s->node, s);
}

static void on_lost(void *user)
{
    struct standby *s = user;
    char slice[SLICE_TEXT_SIZE];

    if (s->leads) {
        slice_format(s->tag, slice);
        fly_log_info("slice.given_back", F_STR("slice", slice));
        s->not_before_ms = host_now().boot_ms + AGAIN_MS;
    }
    stream_leave(streams_find(s->node->streams, s->tag), host_now().boot_ms);
    s->leads = false;
    s->silent = false;
    s->outlet.resets = 0;
}

static void on_closed(void *user)
{
    struct standby *s = user;
    struct node *n = s->node;

    node_stand_in_end(n, s);
    router_attach(n->router, s->tag, NULL);
    *s = (struct standby){.tag = 0};
    n->standby_count--;
    node_turn_in(n, 0); /* it may wait for this */
}

static void leave(struct standby *s)
{
    if (!s->closing) {
        s->closing = true;
        on_lost(s);
        host_close(s->host, on_closed);
    }
}

static void log_not_followed(uint32_t tag, const struct fly_error *error)
{
    char slice[SLICE_TEXT_SIZE];

    slice_format(tag, slice);
    fly_log_error("slice.not_followed", F_STR("slice", slice), F_STR("error", error->text));
}

/* It stays as it is: another try would find the same. */
static void on_fatal(void *user, const struct fly_error *error)
{
    struct standby *s = user;

    s->failed = true;
    log_not_followed(s->tag, error);
}

/* --- who follows what --- */

static struct standby *find(struct node *n, uint32_t tag)
{
    for (size_t i = 0; i < STANDBYS_MAX; i++) {
        if (n->standbys[i].host != NULL && n->standbys[i].tag == tag) {
            return &n->standbys[i];
        }
    }
    return NULL;
}

/* NULL: it follows as many as it can. */
static struct standby *follow(struct node *n, uint32_t tag)
{
    struct host_config config = {.dir = "",
                                 .loop = &n->loop,
                                 .tag = tag,
                                 .root_tag = n->identity.record.root_tag,
                                 .etcd = n->etcd,
                                 .etcd_servers = n->config->etcd,
                                 .cluster = n->identity.record.id,
                                 .hooks = {.answer = on_answer,
                                           .restored = on_restored,
                                           .event = on_event,
                                           .ready = on_ready,
                                           .lost = on_lost,
                                           .fatal = on_fatal}};
    struct standby *s = n->standbys;
    struct fly_error error;

    while (s < n->standbys + STANDBYS_MAX && s->host != NULL) {
        s++;
    }
    if (s == n->standbys + STANDBYS_MAX || host_now().boot_ms < n->follow_ms) {
        return NULL;
    }
    *s = (struct standby){.node = n, .tag = tag};
    config.user = s;
    FLY_CHECK(config_take_slice_memory(n->config, &config.memory_max, &error) == FLY_OK);
    if (host_open(&s->host, &config, &error) != FLY_OK) {
        log_not_followed(tag, &error);
        n->follow_ms = host_now().boot_ms + MEMORY_MS;
        *s = (struct standby){.tag = 0};
        return NULL;
    }
    n->standby_count++;
    router_attach(n->router, tag, s->host);
    return s;
}

/* Who is suspect, and has hung up or says nothing, is not waited for: too early is no harm, since
 * whoever lives takes its slice back. */
static bool is_gone(struct node *n, const struct gossip_member *m, const struct standby *s)
{
    return m == NULL || !lives(m) ||
           (m->state == GOSSIP_SUSPECT && (s->silent || !links_open(n->links, &m->credential.id)));
}

/* Whether nobody else speaks for the slice. */
static bool alone(struct node *n, struct standby *s, uint32_t place, int64_t now_ms)
{
    const struct gossip_member *host = directory_host(&n->directory, s->tag);
    const struct gossip_member *leader = directory_leader(&n->directory, s->tag);
    const bool gone = is_gone(n, host, s) && (is_gone(n, leader, s) || leader->self);

    if (!gone || n->directory.in_minority) {
        s->gone_ms = s->not_before_ms = 0;
        return false;
    }
    s->gone_ms = s->gone_ms == 0 ? now_ms : s->gone_ms;
    return now_ms >= s->gone_ms + STEP_MS * (int64_t)place && now_ms >= s->not_before_ms;
}

/* A log that rests is seldom read. Events and gossip tell when it has grown, or has a new leader.
 */
static void keep_up(struct node *n, struct host *host, uint32_t tag)
{
    const struct stream *st = streams_find(n->streams, tag);

    if (st != NULL && directory_led_by_another(&n->directory, tag)) {
        host_follow_to(host, st->local ? UINT64_MAX : st->follow.next - 1);
    }
}

static void look_at(struct node *n, uint32_t tag, int64_t now_ms)
{
    const struct gossip_member *host = directory_host(&n->directory, tag);
    const uint32_t place = rank(n, tag);
    struct standby *s = find(n, tag);
    const bool is_local = n->told.log_at_home && !n->told.logs_together;
    const bool stays_in_etcd =
        tag == n->identity.record.root_tag || front_ledger_is_retired(n->front, tag);
    const bool may =
        n->told.shares && (!is_local || stays_in_etcd) && !streams_find(n->streams, tag)->forgotten;
    const bool follows = may && place < EACH && (host == NULL || directory_shares_slice(host));

    if (s == NULL && follows) {
        (void)follow(n, tag);
    } else if (s != NULL &&
               (!may || s->surplus || (!follows && !s->leads && now_ms >= s->asked_ms))) {
        leave(s);
    } else if (s != NULL && !s->closing) {
        const bool wanted = alone(n, s, place, now_ms) || now_ms < s->asked_ms;
        s->taking = wanted && !s->failed && n->phase == SERVING && has_room(n, tag);
        host_want(s->host, s->taking);
        keep_up(n, s->host, tag);
        if (s->leads && host_owner(s->host) != NULL) {
            PLATFORM_CALL(n->hooks, leads_for_another, n, host_owner(s->host),
                          now_ms - s->leads_ms);
        }
    }
}

/* A node hears of its programs only from a slice that it leads. */
static bool may_yield(const struct node *n)
{
    return !PLATFORM_ASK(n->hooks, has_programs, n) && n->told.shares &&
           (n->seating == NULL || n->told.logs_together);
}

static void take_back(struct node *n)
{
    n->yields_ms = 0;
    host_want(n->host, true);
}

const char *node_standby_lead(void *user, uint32_t tag, bool here)
{
    struct node *n = user;
    const int64_t now_ms = host_now().boot_ms;
    struct standby *s = find(n, tag);

    if (n->host == NULL || n->phase != SERVING || streams_find(n->streams, tag) == NULL) {
        return "a node involved in the move is not serving yet";
    }
    if (tag == n->tag && here) {
        take_back(n);
    } else if (!n->told.shares) {
        return "a slice can only move between peers that store their logs in etcd";
    } else if (tag == n->tag && !may_yield(n)) {
        return "the slice's home node must lead the slice while it runs programs: drain that node "
               "first";
    } else if (tag == n->tag) {
        n->yields_ms = now_ms + MOVE_MS;
        host_want(n->host, false);
    } else if (here && (s == NULL || !s->leads || directory_led_by_another(&n->directory, tag))) {
        if ((!has_room(n, tag) && (s == NULL || !s->leads)) ||
            (s == NULL && (s = follow(n, tag)) == NULL)) {
            return s == NULL && host_now().boot_ms < n->follow_ms
                       ? "that node lacks the memory for another slice"
                       : "that node already leads the maximum number of slices";
        }
        s->asked_ms = now_ms + MOVE_MS;
        n->look_ms = now_ms;
    }
    return NULL;
}

void node_standby_look(struct node *n, int64_t now_ms)
{
    if (n->etcd == NULL || n->host == NULL || n->phase < SERVING) {
        return;
    }
    keep_up(n, n->host, n->tag);
    if (n->yields_ms != 0 && n->phase == SERVING &&
        (!may_yield(n) ||
         (now_ms >= n->yields_ms && !directory_led_by_another(&n->directory, n->tag)))) {
        take_back(n);
    }
    for (uint32_t i = 0; i < streams_count(n->streams); i++) {
        const uint32_t tag = streams_at(n->streams, i)->tag;
        if (tag != n->tag) {
            look_at(n, tag, now_ms);
        }
    }
}

uint32_t node_standby_leads(const struct node *n)
{
    uint32_t count = 0;

    for (size_t i = 0; i < STANDBYS_MAX; i++) {
        count += n->standbys[i].leads;
    }
    return count;
}

/* Until a heartbeat of the slice's events is missing; 0 or less: it is. */
static int64_t heard_for_ms(const struct standby *s, int64_t now_ms)
{
    return SILENT_MS - follow_stale_ms(&streams_find(s->node->streams, s->tag)->follow, now_ms);
}

/* Gossip would come to a silent leader only in its turn. */
static void listen_to(struct node *n, struct standby *s, int64_t now_ms)
{
    const bool was = s->silent;

    s->silent = heard_for_ms(s, now_ms) <= 0;
    if (s->silent && !was && directory_led_by_another(&n->directory, s->tag)) {
        gossip_thread_hint_down(n->gossip, &directory_leader(&n->directory, s->tag)->credential.id);
    }
    n->look_ms = s->silent && !was ? now_ms : n->look_ms;
}

void node_standby_turn(struct node *n, struct owner_now now)
{
    for (size_t i = 0; i < STANDBYS_MAX && n->standby_count > 0; i++) {
        if (n->standbys[i].leads) {
            host_tick(n->standbys[i].host, now);
        } else if (n->standbys[i].host != NULL) {
            listen_to(n, &n->standbys[i], now.boot_ms);
        }
    }
}

int64_t node_standby_deadline(const struct node *n, int64_t now_ms)
{
    int64_t due_ms = INT64_MAX;

    for (size_t i = 0; i < STANDBYS_MAX && n->standby_count > 0; i++) {
        const struct standby *s = &n->standbys[i];
        const int64_t at_ms = s->leads                        ? host_deadline(s->host)
                              : s->host != NULL && !s->silent ? now_ms + heard_for_ms(s, now_ms)
                                                              : INT64_MAX;
        due_ms = at_ms < due_ms ? at_ms : due_ms;
    }
    return due_ms;
}

void node_standby_stop(struct node *n)
{
    for (size_t i = 0; i < STANDBYS_MAX; i++) {
        if (n->standbys[i].host != NULL) {
            leave(&n->standbys[i]);
        }
    }
}
