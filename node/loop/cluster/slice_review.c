/* slice_review - judges the known slices. */
#include "node/cluster/peers/slice_wire.h"
#include "node/cluster_file/cluster_file.h"
#include "node/loop/cluster/parts.h"
#include "node/server/handler.h"
#include "proto/model/cluster_version.h"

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
            state.bidding = !n->inventory_applied || n->applying.bidding;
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

/* A row's address, labels or devices would store a new format unasked. That waits until the node
 * serves, so that a failed upgrade can still be rolled back. */
static void allow_formats(const struct node *n, struct host *host)
{
    if (n->directory.has_served || host_founded(host)) {
        host_allow_formats(host);
    }
    if (cluster_version_has(n->directory.version, CHANGE_STEADY_STAMPS)) {
        host_allow_stamps(host);
    }
}

/* This runs in every turn, because a new owner must know the answer before its first call. */
void node_allow_formats(struct node *n)
{
    if (n->host == NULL) {
        return;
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
