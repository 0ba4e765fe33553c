#include "node/platform/domains/sync.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/domain_nodes.rpc.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/apps/records/extensions.h"
#include "node/platform/apps/records/members.h"
#include "node/platform/domains/broadcast.h"
#include "node/platform/domains/domains.h"
#include "node/platform/domains/parts.h"
#include "node/platform/domains/push.h"
#include "node/server/forward.h"
#include "node/server/pool.h"
#include "proto/base/clock.h"

enum {
    SYNC_MS = 3000,
    IDLE_SYNC_MS = 10000, /* while the node has no record */
    LOOK_MS = 1000,       /* for peers that have appeared */
    RETRY_MS = 100,
    CALL_MS = 5000,
    AWAIT_MS = 10000, /* decisions do not wait longer for a peer that is alive but silent */
    SYNC_PAGE_BYTES = 256 << 10,
};

static int compare_hashes(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a;
    const uint64_t y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

static int compare_entries(const void *a, const void *b)
{
    return compare_hashes(&((const struct domain_entry *)a)->hash,
                          &((const struct domain_entry *)b)->hash);
}

/* The versions that the caller lacks, in the order of their hashes. */
static struct domain_entry *find_missing(const struct domain_set *set,
                                         const Fly__V1__SyncDomainsRequest *q, struct pool *pool,
                                         size_t *count)
{
    struct domain_entry *missing =
        pool_take(pool, q->fetches ? set->count + 1 : 1, sizeof *missing);

    for (size_t i = 0; q->fetches && i < set->count; i++) {
        const uint64_t hash = set->entries[i].hash;
        if (hash > q->after &&
            (q->n_versions == 0 ||
             bsearch(&hash, q->versions, q->n_versions, sizeof hash, compare_hashes) == NULL)) {
            missing[(*count)++] = set->entries[i];
        }
    }
    qsort(missing, *count, sizeof *missing, compare_entries);
    return missing;
}

void domains_serve_sync(struct front *f, const struct front_request *in)
{
    const Fly__V1__SyncDomainsRequest *q = in->message;
    const struct domain_table *t = &domains_of(f)->table;
    const struct peer *caller = rpc_call_peer(in->call);
    const bool to_peer = (caller->node.roles & NODE_ROLE_PEER) != 0;
    Fly__V1__SyncDomainsReply reply = FLY__V1__SYNC_DOMAINS_REPLY__INIT;
    struct pool pool = {0};
    size_t count = 0;
    size_t size = 0;

    const struct domain_entry *missing = find_missing(&t->set, q, &pool, &count);
    reply.digest = t->digest;
    reply.records = pool_take(&pool, count + 1, sizeof(void *));
    for (; reply.n_records < count && size < SYNC_PAGE_BYTES; reply.n_records++) {
        const struct domain_entry *entry = &missing[reply.n_records];
        Fly__V1__DomainRecord *record = pool_take(&pool, 1, sizeof *record);
        *record = to_peer ? *entry->record : domains_for_edge(entry->record);
        reply.records[reply.n_records] = record;
        reply.next = reply.n_records + 1 < count ? entry->hash : 0;
        size += fly__v1__domain_record__get_packed_size(record);
    }
    rpc_call_reply(in->call, &reply.base);
    pool_free(&pool);
}

static void take_page(struct domains *d, struct domain_source *source,
                      const Fly__V1__SyncDomainsReply *page, int64_t now_ms)
{
    for (size_t i = 0; i < page->n_records; i++) {
        (void)domain_table_merge(&d->table, page->records[i]);
    }
    source->fetches = source->fetches ? page->next != 0 : page->digest != d->table.digest;
    source->after = page->next;
    if (source->fetches) {
        source->due_ms = 0;
    } else {
        source->due_ms = now_ms + (d->table.set.count > 0 ? SYNC_MS : IDLE_SYNC_MS);
        source->awaited_until_ms = 0;
    }
}

static void on_reply(void *user, uint64_t index, struct rpc_reply *reply)
{
    struct domains *d = user;
    struct domain_source *source = &d->sources[index];
    const int64_t now_ms = fly_clock_boot_ms();

    source->calling = false;
    if (reply->status == FLY_OK) {
        take_page(d, source, (const Fly__V1__SyncDomainsReply *)reply->message, now_ms);
    }
    d->sync_ms = 0;
    rpc_reply_fini(reply);
}

static void pull(struct domains *d, size_t index, int64_t now_ms)
{
    struct domain_source *source = &d->sources[index];
    const struct domain_set *set = &d->table.set;
    Fly__V1__SyncDomainsRequest q = FLY__V1__SYNC_DOMAINS_REQUEST__INIT;
    const struct remote_call remote = {.to = directory_member(d->f->config.directory, &source->id),
                                       .method = &rpc_domain_nodes_sync,
                                       .request = &q.base,
                                       .timeout_ms = CALL_MS};
    struct pool pool = {0};

    q.digest = d->table.digest;
    q.reads_proxy_options = true;
    if (source->fetches) {
        q.fetches = true;
        q.after = source->after;
        q.versions = pool_take(&pool, set->count + 1, sizeof q.versions[0]);
        for (; q.n_versions < set->count; q.n_versions++) {
            q.versions[q.n_versions] = set->entries[q.n_versions].hash;
        }
        qsort(q.versions, q.n_versions, sizeof q.versions[0], compare_hashes);
    }
    source->calling = front_send(d->f, &remote, on_reply, d, index);
    source->due_ms = now_ms + (now_ms < source->awaited_until_ms ? RETRY_MS : SYNC_MS);
    pool_free(&pool);
}

static bool is_other_peer(const struct gossip_member *m, const void *unused)
{
    (void)unused;
    return !m->self && broadcast_reaches(m, NODE_ROLE_PEER);
}

static bool is_source(const struct directory *directory, const struct gossip_member *m)
{
    return m != NULL && is_other_peer(m, NULL) &&
           directory_rank(directory, &m->credential.id, DOMAIN_SOURCES_MAX, is_other_peer, NULL) <
               DOMAIN_SOURCES_MAX;
}

/* A peer that appears, or returns, is read at once. */
static void choose_sources(struct domains *d, int64_t now_ms)
{
    const struct directory *directory = d->f->config.directory;

    for (size_t i = 0; i < DOMAIN_SOURCES_MAX; i++) {
        struct domain_source *s = &d->sources[i];
        const struct gossip_member *m = s->listed ? directory_member(directory, &s->id) : NULL;
        s->listed = is_source(directory, m) && m->generation == s->generation;
    }
    for (uint32_t i = 0; i < directory->member_count; i++) {
        const struct gossip_member *m = &directory->members[i];
        struct domain_source *vacant = NULL;
        bool listed = false;
        for (size_t k = 0; k < DOMAIN_SOURCES_MAX; k++) {
            struct domain_source *s = &d->sources[k];
            listed = listed || (s->listed && node_id_equal(&s->id, &m->credential.id));
            vacant = !s->listed && !s->calling ? s : vacant;
        }
        if (!listed && vacant != NULL && is_source(directory, m)) {
            *vacant = (struct domain_source){.id = m->credential.id,
                                             .generation = m->generation,
                                             .listed = true,
                                             .awaited_until_ms = now_ms + AWAIT_MS};
            d->sync_ms = 0;
        }
    }
}

void domains_sync_turn(struct domains *d, int64_t now_ms)
{
    if (now_ms < d->sync_ms) {
        return;
    }
    choose_sources(d, now_ms);
    d->sync_ms = now_ms + (d->table.set.count > 0 ? LOOK_MS : IDLE_SYNC_MS);
    for (size_t i = 0; i < DOMAIN_SOURCES_MAX; i++) {
        struct domain_source *s = &d->sources[i];
        if (s->listed && !s->calling && s->due_ms <= now_ms) {
            pull(d, i, now_ms);
        }
        if (s->listed && !s->calling && s->due_ms < d->sync_ms) {
            d->sync_ms = s->due_ms;
        }
    }
}

bool domains_synced(struct front *f)
{
    struct domains *d = domains_of(f);
    const int64_t now_ms = fly_clock_boot_ms();

    choose_sources(d, now_ms);
    for (size_t i = 0; i < DOMAIN_SOURCES_MAX; i++) {
        if (d->sources[i].listed && now_ms < d->sources[i].awaited_until_ms) {
            return false;
        }
    }
    return true;
}

bool domains_coordinates(struct domains *d)
{
    return !d->closed && members_coordinates(apps_reconciler(d->f)) && apps_synced(d->f) &&
           domains_synced(d->f);
}
