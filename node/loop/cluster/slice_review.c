/* slice_review - judges the known slices. */
#include "node/cluster/peers/slice_wire.h"
#include "node/cluster_file/cluster_file.h"
#include "node/loop/cluster/parts.h"
#include "node/server/handler.h"
#include "proto/model/software.h"

/* An owner changes its machines before it serves. What it has is known once it was heard after
 * that, and it is asked at once. */
static bool may_be_changing(struct stream *st, const struct gossip_member *owner, int64_t now_ms)
{
    if (owner == NULL || (owner->state != GOSSIP_ALIVE && owner->state != GOSSIP_SUSPECT)) {
        return false;
    }
    if (owner->meta.serving && owner->generation != st->served) {
        if (st->served != 0 || !st->follow.asking) {
            follow_moved(&st->follow, now_ms);
        }
        st->served = owner->generation;
        st->served_ms = now_ms;
    }
    return owner->generation != st->served ||
           follow_stale_ms(&st->follow, now_ms) > now_ms - st->served_ms;
}

/* Calls wait for the end of such a move, and a judgement from its middle would outlast it. */
static bool is_between_logs(const struct node *n)
{
    return n->phase == SERVING && n->host != NULL && host_is_moving(n->host) &&
           (host_owner(n->host) == NULL || !atomic_load(&n->serving));
}

/* What the catalog should think of each slice. */
void node_judge_slices(struct node *n, struct owner_now now)
{
    for (uint32_t i = 0; i < streams_count(n->streams); i++) {
        struct stream *st = streams_at(n->streams, i);
        const struct gossip_member *owner = directory_owner(&n->directory, st->tag);
        bool forgotten = false;
        struct catalog_slice_state state = {.founded_ms = st->founded_ms};
        if (seen_find(n->seen, st->tag, NULL, NULL, &forgotten) && forgotten) {
            streams_forget(n->streams, st->tag);
            continue;
        }
        if (st->tag == n->tag && is_between_logs(n)) {
            continue;
        }
        if (st->local && st->tag != n->tag) {
            state.stale_ms = 0; /* its machines' node is gone */
        } else if (st->local) {
            state.placeable = atomic_load(&n->serving);
            state.changing = !n->inventory_applied;
            state.claiming = !n->inventory_applied || n->applying.claiming;
            state.stale_ms = host_owner(n->host) == NULL ? INT64_MAX : 0;
        } else {
            state.placeable = owner != NULL && owner->meta.serving &&
                              owner->credential.slice_tag == st->tag &&
                              (owner->state == GOSSIP_ALIVE || owner->state == GOSSIP_SUSPECT);
            state.doubtful = owner != NULL && owner->state == GOSSIP_SUSPECT;
            state.changing = may_be_changing(st, owner, now.boot_ms);
            state.stale_ms = follow_stale_ms(&st->follow, now.boot_ms);
        }
        node_stand_in_judge(n, st->tag, &state);
        catalog_set_slice(n->catalog, st->tag, &state);
    }
}

/* Lets the slice's log use the commands that every member reads. */
void node_bound_slice(struct node *n)
{
    if (n->host != NULL) {
        host_bound_memory(n->host);
        host_allow_series(n->host);
        const bool reads_clock = front_older_than(n->front, SOFTWARE_CLOCKS) == NULL;
        host_allow_clock(n->host, reads_clock);
        for (size_t i = 0; i < STANDBYS_MAX; i++) {
            if (n->standbys[i].leads) {
                host_allow_clock(n->standbys[i].host, reads_clock);
            }
        }
    }
}

/* Gossip does not list a member that has been down since before this node's start, so its release
 * is unknown. Returns the name of one, or NULL. */
static const char *find_missing_member(const struct node *n)
{
    for (uint32_t i = 0; n->run != NULL && i < peers_count(n->peers); i++) {
        const struct peers_member *peer = peers_at(n->peers, i);
        if (missing_is(&n->forgotten_members, peer, &n->directory, n->keys.store)) {
            return peer->name;
        }
    }
    return NULL;
}

static const char *describe_missing_member(const struct node *n)
{
    const char *name = n->members_read_sharing ? NULL : find_missing_member(n);
    char text[160];

    if (name == NULL || !streams_complete(n->streams)) {
        return NULL;
    }
    (void)snprintf(text, sizeof text,
                   "node %.63s is missing, and may not know reservations: start or remove it",
                   name);
    return text_intern(text);
}

/* A row's address, labels or devices would store a new format unasked. That waits until the node
 * serves, so that a failed upgrade can still be rolled back. */
static void allow_formats(const struct node *n, struct host *host)
{
    struct owner *owner = host_owner(host);

    if (owner != NULL) {
        const bool may_store = n->phase != STARTING || host_founded(host);
        owner_allow_conditions(owner, n->members_read_conditions && may_store);
        owner_allow_sharing(owner, n->members_read_sharing && may_store);
        owner_explain_sharing(owner, describe_missing_member(n));
    }
}

/* Only a cluster in which all know conditions has a machines file of its own. */
static bool may_miss_older_member(const struct node *n)
{
    return n->run != NULL && cluster_file_get(n->front).version == 0 &&
           find_missing_member(n) != NULL;
}

/* A new cluster has no other member yet, so its first machines need no second event each. */
static bool founds_cluster(const struct node *n)
{
    struct owner *owner = host_owner(n->host);

    return owner != NULL && slice_totals(owner_state(owner))->seq == 0 &&
           n->tag == n->identity.record.root_tag && peers_count(n->peers) == 0;
}

/* This runs in every turn, because a new owner must know the answer before its first call. */
void node_allow_conditions(struct node *n)
{
    if (n->host == NULL) {
        return;
    }
    if (n->run == NULL || streams_complete(n->streams) || founds_cluster(n)) {
        n->members_read_conditions = front_older_than(n->front, SOFTWARE_CONDITIONS) == NULL &&
                                     (n->members_read_conditions || !may_miss_older_member(n));
        n->members_read_sharing = front_older_than(n->front, SOFTWARE_SHARING) == NULL &&
                                  (n->members_read_sharing || find_missing_member(n) == NULL);
    }
    allow_formats(n, n->host);
    if (n->reconcile.inventory != NULL && host_owner(n->host) != NULL) {
        owner_set_own_machine(host_owner(n->host), n->reconcile.host_name);
    }
    for (size_t i = 0; i < STANDBYS_MAX; i++) {
        if (n->standbys[i].leads) {
            allow_formats(n, n->standbys[i].host);
        }
    }
}

bool node_knows_cluster(const struct node *n, int64_t now_ms)
{
    bool awaits = n->phase == STARTING;

    for (uint32_t i = 0; i < streams_count(n->streams) && now_ms < n->await_until_ms; i++) {
        const struct stream *st = streams_at(n->streams, i);
        const struct gossip_member *owner = directory_owner(&n->directory, st->tag);
        awaits |= !stream_told(st) && !st->forgotten && owner != NULL &&
                  owner->state == GOSSIP_ALIVE &&
                  (owner->meta.serving || owner->meta.note[0] == '\0');
    }
    return streams_complete(n->streams) && (!awaits || now_ms >= n->await_until_ms);
}
