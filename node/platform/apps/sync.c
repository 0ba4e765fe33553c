#include "node/platform/apps/sync.h"

#include <string.h>

#include "fly/v1/app_nodes.rpc.h"
#include "node/admin/front_settings.h"
#include "node/platform/apps/coordinator/watch.h"
#include "node/platform/apps/feature_state.h"
#include "node/platform/apps/host/describe.h"
#include "node/platform/apps/host/report.h"
#include "node/platform/apps/host/shares.h"
#include "node/platform/apps/records/local.h"
#include "node/platform/apps/records/members.h"
#include "node/platform/apps/records/shared_state.h"
#include "node/platform/apps/records/store.h"
#include "node/server/forward.h"
#include "proto/base/clock.h"

enum {
    SYNC_MS = 1000,
    IDLE_SYNC_MS = 10000, /* while the node has no record */
    RETRY_MS = 50,
    CALL_MS = 3000,
    ROUND_MS = 10000, /* a round does not wait longer for a peer that is alive but silent */
    DESCRIPTION_MS = 60000,
};

void sync_serve(struct front *f, const struct front_request *in)
{
    struct reconciler *r = reconciler_of(f);
    const struct app_table *t = &r->table;
    const Fly__V1__AppSyncRequest *q = in->message;
    const struct peer *caller = rpc_call_peer(in->call);
    Fly__V1__AppSyncReply reply = FLY__V1__APP_SYNC_REPLY__INIT;
    Fly__V1__AppKey next = FLY__V1__APP_KEY__INIT;
    Fly__V1__AudienceSetting audience;
    struct pool pool = {0};
    size_t size = 0;

    if ((caller->node.roles & NODE_ROLE_PEER) != 0) {
        watch_attend(r, q->attention, q->n_attention, in->now.boot_ms);
    }
    reply.digest = t->digest;
    reply.audience = front_audience_tell(f, &audience);
    reply.records = pool_take(&pool, q->n_buckets > 0 ? t->count : 0, sizeof reply.records[0]);
    for (size_t i = q->after != NULL ? table_seek(t, q->after->name, q->after->owner) : 0;
         q->n_buckets == TABLE_BUCKETS && i < t->count && reply.next == NULL; i++) {
        const struct app_entry *entry = t->entries[i];
        if (q->buckets[entry->bucket] == t->buckets[entry->bucket] ||
            ((caller->node.roles & NODE_ROLE_PEER) == 0 && !table_is_durable(t, entry))) {
            continue;
        }
        if (size > PAGE_BYTES) {
            next.name = entry->app->name;
            next.owner = entry->app->owner;
            reply.next = &next;
        } else {
            reply.records[reply.n_records++] = (ProtobufCBinaryData){entry->size, entry->packed};
            size += entry->size;
        }
    }
    rpc_call_reply(in->call, &reply.base);
    pool_free(&pool);
}

static void take_page(struct reconciler *r, struct sync_peer *peer,
                      const Fly__V1__AppSyncReply *page)
{
    front_audience_learn(r->f, page->audience);
    for (size_t i = 0; i < page->n_records; i++) {
        (void)table_merge(&r->table,
                          (struct fly_bytes){page->records[i].data, page->records[i].len});
    }
    (void)fly_copy_string(peer->after_name, sizeof peer->after_name,
                          page->next != NULL ? page->next->name : "");
    (void)fly_copy_string(peer->after_owner, sizeof peer->after_owner,
                          page->next != NULL ? page->next->owner : "");
    peer->differs = peer->differs ? page->next != NULL : page->digest != r->table.digest;
    peer->due_ms = peer->differs ? 0 : INT64_MAX;
    peer->round = peer->differs ? peer->round : peer->asked_round;
}

static void on_reply(void *user, uint64_t index, struct rpc_reply *reply)
{
    const struct front *f = user;
    struct reconciler *r = reconciler_of(f);
    struct sync_peer *peer = &apps_state(r->f)->peers[index];

    peer->calling = false;
    if (reply->status == FLY_OK) {
        take_page(r, peer, (const Fly__V1__AppSyncReply *)reply->message);
    } else {
        peer->due_ms =
            fly_clock_boot_ms() + (reply->status == FLY_UNAVAILABLE ? RETRY_MS : SYNC_MS);
    }
    r->sync_ms = 0;
    rpc_reply_fini(reply);
}

static void pull(struct reconciler *r, size_t index, int64_t now_ms)
{
    struct apps_state *state = apps_state(r->f);
    struct sync_peer *peer = &state->peers[index];
    const struct gossip_member *m = directory_member(r->f->config.directory, &peer->id);
    Fly__V1__AppSyncRequest q = FLY__V1__APP_SYNC_REQUEST__INIT;
    Fly__V1__AppKey after = FLY__V1__APP_KEY__INIT;
    const struct remote_call remote = {
        .to = m, .method = &rpc_app_nodes_sync, .request = &q.base, .timeout_ms = CALL_MS};
    struct pool pool = {0};

    q.digest = r->table.digest;
    if (peer->differs) {
        after.name = peer->after_name;
        after.owner = peer->after_owner;
        q.after = &after;
        q.buckets = r->table.buckets;
        q.n_buckets = TABLE_BUCKETS;
    } else {
        peer->asked_round = r->round;
        q.n_attention = m == members_coordinator(r)
                            ? report_attention(r, state->sync_count, &pool, &q.attention)
                            : 0;
    }
    peer->calling = front_send(r->f, &remote, on_reply, r->f, index);
    peer->due_ms = now_ms + (now_ms - r->round_ms < ROUND_MS ? RETRY_MS : SYNC_MS);
    pool_free(&pool);
}

static bool is_other_peer(const struct gossip_member *m, const void *unused)
{
    (void)unused;
    return !m->self && members_stores(m, NODE_ROLE_PEER);
}

static bool is_chosen(const struct reconciler *r, const struct gossip_member *m)
{
    return (r->f->config.roles & (NODE_ROLE_PEER | NODE_ROLE_EDGE)) != 0 && m != NULL &&
           is_other_peer(m, NULL) &&
           (m == members_coordinator(r) ||
            directory_rank(r->f->config.directory, &m->credential.id, SYNC_PEERS_MAX, is_other_peer,
                           NULL) < SYNC_PEERS_MAX - 1);
}

/* A peer that appears, or returns, is read at once. */
static void choose_peers(struct reconciler *r)
{
    struct apps_state *state = apps_state(r->f);
    const struct directory *d = r->f->config.directory;

    for (size_t i = 0; i < SYNC_PEERS_MAX; i++) {
        struct sync_peer *peer = &state->peers[i];
        const struct gossip_member *m = peer->listed ? directory_member(d, &peer->id) : NULL;
        peer->listed = is_chosen(r, m) && m->generation == peer->generation;
    }
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        struct sync_peer *vacant = NULL;
        bool listed = false;
        for (size_t k = 0; k < SYNC_PEERS_MAX; k++) {
            struct sync_peer *peer = &state->peers[k];
            listed = listed || (peer->listed && node_id_equal(&peer->id, &m->credential.id));
            vacant = !peer->listed && !peer->calling ? peer : vacant;
        }
        if (!listed && vacant != NULL && is_chosen(r, m)) {
            *vacant = (struct sync_peer){
                .id = m->credential.id, .generation = m->generation, .listed = true};
        }
    }
}

/* Once a second: asks the coordinator, and one other peer in turn. */
static void tick(struct reconciler *r, int64_t now_ms)
{
    struct apps_state *state = apps_state(r->f);
    const struct gossip_member *coordinator = members_coordinator(r);
    struct pool pool = {0};
    Fly__V1__AppKey **keys = NULL;

    state->sync_count++;
    shares_attention_was_sent(r);
    state->tick_ms = now_ms + (r->table.count > 0 ? SYNC_MS : IDLE_SYNC_MS);
    if (state->indexed_version != r->shares_version) {
        state->indexed_version = r->shares_version;
        local_refresh(r, now_ms);
    }
    describe_expire(r, now_ms - DESCRIPTION_MS);
    for (size_t i = 0; i < SYNC_PEERS_MAX; i++) {
        struct sync_peer *peer = &state->peers[i];
        if (i == state->sync_count % SYNC_PEERS_MAX ||
            (coordinator != NULL && node_id_equal(&peer->id, &coordinator->credential.id))) {
            peer->due_ms = earlier_ms(peer->due_ms, now_ms);
        }
    }
    if (r->coordinates) {
        const size_t count = report_attention(r, state->sync_count, &pool, &keys);
        watch_attend(r, keys, count, now_ms);
    }
    pool_free(&pool);
}

void sync_turn(struct reconciler *r, int64_t now_ms)
{
    struct apps_state *state = apps_state(r->f);

    if (!r->f->open || (now_ms < r->sync_ms && !shares_attention_is_new(r) &&
                        state->synced_members == r->members_version)) {
        return;
    }
    state->synced_members = r->members_version;
    if (r->round_ms == 0) {
        r->round_ms = now_ms;
    }
    choose_peers(r);
    if (now_ms >= state->tick_ms || shares_attention_is_new(r) ||
        (r->table.count > 0 && state->tick_ms > now_ms + SYNC_MS)) {
        tick(r, now_ms);
    }
    store_turn(r, now_ms);
    uint64_t done = r->round;
    r->sync_ms = state->tick_ms;
    for (size_t i = 0; i < SYNC_PEERS_MAX; i++) {
        struct sync_peer *peer = &state->peers[i];
        if (peer->listed && !peer->calling &&
            (peer->due_ms <= now_ms || (peer->due_ms == INT64_MAX && peer->round < r->round))) {
            pull(r, i, now_ms);
        }
        r->sync_ms =
            peer->listed && !peer->calling ? earlier_ms(r->sync_ms, peer->due_ms) : r->sync_ms;
        if (peer->listed && peer->round < done && now_ms - r->round_ms < ROUND_MS) {
            done = peer->round;
            r->sync_ms = earlier_ms(r->sync_ms, now_ms + SYNC_MS);
        }
    }
    r->synced = r->synced || done > 0;
    done = store_is_used(r) && r->poll.round < done ? r->poll.round : done;
    if (done > r->round_done) {
        r->round_done = done;
        r->shares_version++;
    }
}
