/* founder - the root slice's successor creates the store, once it knows that none can exist. */
#include <stdio.h>

#include "node/cluster/managed_etcd/council_logs.h"
#include "node/cluster/managed_etcd/seating_parts.h"
#include "proto/base/log.h"

enum { SEARCH_PAUSE_MS = 2000, TRACES_PAUSE_MS = 30000 };

static bool is_due(struct seating *s, int64_t now_ms)
{
    if (!seats_lack_root(s) || !s->may_sit || s->together ||
        seats_remain(s->config.directory, s->config.seen) ||
        successor_home(s->config.successor(s->config.user)) != s->config.tag) {
        return false;
    }
    const struct council_view v = chair_look(s, now_ms);
    return council_may_found(&v);
}

/* The first node and each earlier successor: as many as there are successors with this one. */
static uint32_t count_earlier_founders(const struct seating *s)
{
    const struct successor_record *r = &s->config.successor(s->config.user)->known;
    uint32_t count = 0;

    for (uint32_t i = 0; i < r->count; i++) {
        count += r->slices[i].has_succeeded;
    }
    return count;
}

static void conclude(struct seating *s, int64_t now_ms)
{
    const struct canvass *c = &s->search;
    const enum council_finding finding = council_seek_store(c->copies, c->count, s->config.tag);
    const uint32_t seat = council_first_seat(c->copies, c->count, count_earlier_founders(s));
    struct fly_error error;

    s->found_traces = finding == COUNCIL_STORE_MAY_EXIST || member_founded(s->member);
    s->search_ms = now_ms + (s->found_traces ? TRACES_PAUSE_MS : SEARCH_PAUSE_MS);
    if (finding != COUNCIL_NO_STORE || s->found_traces || seat == 0) {
        return;
    }
    fly_log_info("council.founds", F_U64("era", council_era(seat)));
    if (chair_found(s, seat, &error) != FLY_OK) {
        fly_log_warn("council.refused", F_STR("error", error.text));
    } else {
        eras_begin(s, seat, c->mark);
    }
}

void founder_turn(struct seating *s, int64_t now_ms)
{
    if (s->search.pending > 0) {
        return;
    }
    if (!is_due(s, now_ms)) {
        s->searches = s->found_traces = false;
        s->search_ms = 0;
    } else if (s->searches) {
        s->searches = false;
        conclude(s, now_ms);
    } else if (now_ms >= s->search_ms) {
        s->searches = true;
        canvass_begin(s, &s->search, now_ms);
    }
}

/* --- for people --- */

#define EXPLAIN(r, hint, ...)                                                                      \
    refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false, hint,             \
                "the slices are not replicated: " __VA_ARGS__)

static void explain_absence(const struct directory *d, uint32_t tag, const char *why,
                            struct refusal *r)
{
    const struct gossip_member *host = directory_host(d, tag);
    char slice[SLICE_TEXT_SIZE];
    char hint[REFUSAL_TEXT_SIZE];

    slice_format(tag, slice);
    if (host != NULL) {
        (void)snprintf(hint, sizeof hint,
                       "start %s; if it is permanently lost: flyrpc machines remove %s",
                       host->credential.name, host->credential.name);
    } else {
        (void)snprintf(hint, sizeof hint,
                       "start that peer; if it is permanently lost: flyrpc cluster slice forget %s",
                       slice);
    }
    EXPLAIN(r, hint, "the peer of slice %s is unavailable, and %s", slice, why);
}

static bool is_absent(const struct directory *d, uint32_t slice)
{
    const struct gossip_member *host = directory_host(d, slice);

    return host == NULL || !seats_lives(host);
}

static bool explain_successor(const struct seating_cluster *cluster, struct refusal *r)
{
    const struct seen *seen = cluster->successor->seen;
    const struct gossip_member *successor =
        directory_host(cluster->directory, successor_home(cluster->successor));

    for (uint32_t i = 0; i < seen_count(seen); i++) {
        if (!seen_at(seen, i)->forgotten && is_absent(cluster->directory, seen_at(seen, i)->tag)) {
            explain_absence(cluster->directory, seen_at(seen, i)->tag, "it may have a store", r);
            return true;
        }
    }
    if (successor != NULL && !successor->meta.may_sit) {
        EXPLAIN(r, "on that node: sudo apt install etcd-server, and do not pass --members 0",
                "only %s, the first node's successor, may create the store, but it runs no etcd",
                successor->credential.name);
        return true;
    }
    return false;
}

bool founder_explain(const struct seating_cluster *cluster, struct refusal *r)
{
    const struct directory *d = cluster->directory;
    size_t ready = 0;
    uint16_t choice = 0;
    bool needs_rescue = false;

    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if (seats_count(m) && seats_lives(m)) {
            ready += m->meta.may_sit;
            choice = council_later_choice(choice, m->meta.store_choice);
            needs_rescue |= (m->meta.store_flags & GOSSIP_STORE_NEEDS_RESCUE) != 0;
        }
    }
    if (ready < COUNCIL_LEAST || council_is_local(choice)) {
        return false;
    }
    if (needs_rescue) {
        EXPLAIN(r,
                "start the nodes that had an etcd member; if they are permanently lost: flyrpc "
                "cluster store rescue --addr ADDRESS, with the address of a running peer",
                "the cluster has had a store, and too few of its members are running");
        return true;
    }
    if (seats_remain(d, cluster->successor->seen)) {
        return false;
    }
    if (successor_is_lost(cluster->successor, cluster->root_tag)) {
        return explain_successor(cluster, r);
    }
    if (is_absent(d, cluster->root_tag)) {
        explain_absence(d, cluster->root_tag, "only that first node may create the store", r);
        return true;
    }
    return false;
}
