#include "node/platform/apps/status/gather.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/app_nodes.rpc.h"
#include "node/admin/front_settings.h"
#include "node/cluster/core/mandate.h"
#include "node/platform/apps/core/unit_records.h"
#include "node/platform/apps/host/report.h"
#include "node/platform/apps/records/members.h"
#include "node/platform/apps/records/shared_state.h"
#include "node/platform/apps/records/store.h"
#include "node/server/forward.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    ANSWER_MS = 3000, /* a live node that is silent for this long is left out */
    DISK_MS = 8000,
    RETRY_MS = 20,
    DISK_POLL_MS = 2,
};

/* A gather does not wait for a node that has died, so its calls may outlive it. */
struct gather_calls {
    struct fanout fan;
    struct gather *gather; /* NULL: it has ended */
};

static void free_calls(struct fanout *fan)
{
    free(FLY_CONTAINER(fan, struct gather_calls, fan));
}

static void leave_calls(struct gather *g)
{
    if (g->calls != NULL) {
        g->calls->gather = NULL;
        fanout_release(&g->calls->fan);
        g->calls = NULL;
    }
}

void gather_add(struct gather *g, const char *name, const char *owner)
{
    Fly__V1__AppKey *key = pool_message(&g->pool, &fly__v1__app_key__descriptor);

    FLY_CHECK(g->key_count < GATHER_KEYS_MAX);
    key->name = pool_text(&g->pool, name);
    key->owner = pool_text(&g->pool, owner);
    g->keys[g->key_count++] = key;
}

void gather_add_unit(const struct reconciler *r, struct gather *g, const char *name)
{
    const struct app_table *t = &r->table;
    const struct app_catalog catalog = table_catalog(t);
    struct unit_records unit;

    for (size_t i = table_seek(t, name, "");
         i < t->count && strcmp(t->entries[i]->app->name, name) == 0; i++) {
        unit_records_find(&catalog, t->entries[i]->app, &unit);
        for (size_t k = 0; k < unit.count && g->key_count < GATHER_KEYS_MAX; k++) {
            gather_add(g, unit.apps[k]->name, unit.apps[k]->owner);
        }
    }
}

bool gather_has(const struct gather *g, const Fly__V1__App *app)
{
    for (size_t i = 0; i < g->key_count; i++) {
        const Fly__V1__AppKey *key = g->keys[i];
        if (strcmp(key->name, app->name) == 0 &&
            (key->owner[0] == '\0' || strcmp(key->owner, app->owner) == 0)) {
            return true;
        }
    }
    return false;
}

void gather_free(struct gather *g)
{
    leave_calls(g);
    front_timer_unset(&g->timer);
    for (size_t i = 0; i < g->target_count; i++) {
        message_free(g->targets[i].reply);
    }
    pool_free(&g->pool);
    *g = (struct gather){.calls = NULL};
}

static Fly__V1__AppExchangeRequest request_of(struct gather *g, ProtobufCBinaryData *record)
{
    Fly__V1__AppExchangeRequest q = FLY__V1__APP_EXCHANGE_REQUEST__INIT;

    q.apps = g->keys;
    q.n_apps = g->key_count;
    q.with_records = g->with_records;
    q.with_linking_vms = g->with_linking_vms;
    q.ports = g->ports;
    q.n_ports = g->port_count;
    if (g->pushed != NULL || g->offered.size > 0) {
        *record = g->pushed != NULL ? (ProtobufCBinaryData){g->pushed->size, g->pushed->packed}
                                    : (ProtobufCBinaryData){g->offered.size,
                                                            (uint8_t *)(uintptr_t)g->offered.data};
        q.records = record;
        q.n_records = 1;
    }
    return q;
}

static bool all_ended(const struct gather *g)
{
    for (size_t i = 1; i < g->target_count; i++) {
        if (!g->targets[i].ended) {
            return false;
        }
    }
    return true;
}

static void on_reply(struct fanout *fan, uint64_t index, const struct rpc_reply *reply)
{
    struct front *f = fan->front;
    struct reconciler *r = reconciler_of(f);
    struct gather *g = FLY_CONTAINER(fan, struct gather_calls, fan)->gather;
    struct gather_target *target = g != NULL ? &g->targets[index] : NULL;

    if (target != NULL && !target->ended) {
        target->calling = false;
        target->ended = reply->status != FLY_UNAVAILABLE;
        target->reply = reply->status == FLY_OK ? message_copy(reply->message) : NULL;
        front_audience_learn(f, target->reply != NULL && target->peer ? target->reply->audience
                                                                      : NULL);
        for (size_t i = 0; target->reply != NULL && target->peer && i < target->reply->n_records;
             i++) {
            const ProtobufCBinaryData record = target->reply->records[i];
            (void)table_merge(&r->table, (struct fly_bytes){record.data, record.len});
        }
        if (all_ended(g)) {
            front_timer_set(f, &g->timer, 0, g->timer.fire);
        }
    }
}

static void call_others(struct reconciler *r, struct gather *g, int64_t waited_ms)
{
    ProtobufCBinaryData record;
    Fly__V1__AudienceSetting audience;
    Fly__V1__AppExchangeRequest q = request_of(g, &record);

    q.audience = front_audience_tell(r->f, &audience);
    for (size_t i = 1; i < g->target_count; i++) {
        struct gather_target *target = &g->targets[i];
        const struct gossip_member *m = directory_member(r->f->config.directory, &target->id);
        const struct remote_call remote = {.to = m,
                                           .method = &rpc_app_nodes_exchange,
                                           .request = &q.base,
                                           .timeout_ms = ANSWER_MS};
        target->ended =
            target->ended || m == NULL || m->state != GOSSIP_ALIVE ||
            waited_ms >= ANSWER_MS + directory_peer_allowance_ms(r->f->config.directory) ||
            r->closed;
        /* A record that only an edge kept through a crash would hide the peers' record there. */
        const bool early =
            !target->peer && g->pushed != NULL && !table_is_durable(&r->table, g->pushed);
        if (!target->ended && !target->calling && !early) {
            target->calling = fanout_send(&g->calls->fan, &remote, i);
        }
    }
}

/* False: this node's own report is not ready. */
static bool ask_self(struct reconciler *r, struct gather *g, int64_t waited_ms)
{
    ProtobufCBinaryData record;
    const Fly__V1__AppExchangeRequest q = request_of(g, &record);
    struct pool pool = {0};
    bool ready = false;

    if (r->closed) {
        return true;
    }
    const Fly__V1__AppExchangeReply *reply = report_build(r, &q, &pool, &ready, &g->durable);
    ready = ready || waited_ms >= (g->durable || g->pushed == NULL ? ANSWER_MS / 3 : DISK_MS);
    g->targets[0].reply = ready ? message_copy(&reply->base) : NULL;
    pool_free(&pool);
    return ready;
}

static void step(struct front *f, struct front_timer *timer)
{
    struct reconciler *r = reconciler_of(f);
    struct gather *g = FLY_CONTAINER(timer, struct gather, timer);
    const int64_t waited_ms = fly_clock_boot_ms() - g->began_ms;

    call_others(r, g, waited_ms);
    if (!all_ended(g)) {
        front_timer_set(f, timer, RETRY_MS, step);
    } else if (!ask_self(r, g, waited_ms)) {
        front_timer_set(f, timer, DISK_POLL_MS + waited_ms / 16, step);
    } else {
        leave_calls(g);
        g->done(r, g);
    }
}

void gather_begin(struct reconciler *r, struct gather *g, gather_done *done)
{
    const struct directory *d = r->f->config.directory;

    g->calls = malloc(sizeof *g->calls);
    FLY_CHECK(g->calls != NULL);
    *g->calls = (struct gather_calls){.fan = fanout_begin(r->f, on_reply, free_calls), .gather = g};
    g->done = done;
    g->began_ms = fly_clock_boot_ms();
    g->targets = pool_take(&g->pool, (size_t)d->member_count + 1, sizeof g->targets[0]);
    g->targets[g->target_count++] = (struct gather_target){.slice = r->f->config.tag};
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        /* edges store records too, but report only what their proxies cannot reach */
        const bool edges = g->with_edges || g->pushed != NULL || g->port_count > 0;
        if (!m->self && members_stores(m, NODE_ROLE_PEER | (edges ? NODE_ROLE_EDGE : 0))) {
            g->targets[g->target_count++] =
                (struct gather_target){.id = m->credential.id,
                                       .slice = m->credential.slice_tag,
                                       .peer = members_stores(m, NODE_ROLE_PEER)};
        }
    }
    front_timer_set(r->f, &g->timer, 0, step);
}

bool gather_is_contested(const struct reconciler *r, struct gather *g)
{
    struct mandate_vote *votes = pool_take(&g->pool, g->target_count, sizeof *votes);
    size_t count = 0;

    for (size_t i = 1; i < g->target_count; i++) {
        const struct gather_target *target = &g->targets[i];
        if (!target->peer || target->reply == NULL) {
            continue;
        }
        if (target->reply->coordinates) {
            return true;
        }
        votes[count++] = (struct mandate_vote){target->slice, target->reply->coordinator};
    }
    return store_is_used(r) && mandate_has_rival(r->f->config.tag, votes, count);
}

/* --- the view --- */

static const Fly__V1__AppReport *report_in(const Fly__V1__AppExchangeReply *reply,
                                           const Fly__V1__App *app)
{
    for (size_t i = 0; reply != NULL && i < reply->n_reports; i++) {
        if (strcmp(reply->reports[i]->name, app->name) == 0 &&
            strcmp(reply->reports[i]->owner, app->owner) == 0) {
            return reply->reports[i];
        }
    }
    return NULL;
}

/* Only peers know about replicas. */
static const Fly__V1__AppReport *report_of(const struct gather *g, size_t index,
                                           const Fly__V1__App *app)
{
    return index == 0 || g->targets[index].peer ? report_in(g->targets[index].reply, app) : NULL;
}

static void take_reports(struct gather *g, const Fly__V1__App *app, struct app_view *v)
{
    const Fly__V1__AppReport **all = pool_take(&g->pool, g->target_count, sizeof(void *));

    for (size_t i = 0; i < g->target_count; i++) {
        all[v->report_count] = report_in(g->targets[i].reply, app);
        v->report_count += all[v->report_count] != NULL;
    }
    v->reports = all;
}

static void take_database_reports(struct gather *g, const Fly__V1__App *app, struct app_view *v)
{
    struct app_databases databases;

    databases_of_app(&v->catalog, app, &databases);
    const Fly__V1__AppReport **all =
        pool_take(&g->pool, g->target_count * databases.own.count + 1, sizeof(void *));
    for (size_t i = 0; i < g->target_count; i++) {
        for (size_t k = 0; k < databases.own.count; k++) {
            const Fly__V1__AppReport *report = report_of(g, i, databases.own.apps[k]);
            if (report != NULL) {
                all[v->database_report_count++] = report;
            }
        }
    }
    v->database_reports = all;
}

static void take_replicas(struct gather *g, const Fly__V1__App *app, struct app_view *v)
{
    size_t total = 0;

    for (size_t i = 0; i < g->target_count; i++) {
        const Fly__V1__AppReport *report = report_of(g, i, app);
        total += report != NULL ? report->n_replicas : 0;
    }
    Fly__V1__AppReplica **all = pool_take(&g->pool, total, sizeof(void *));
    for (size_t i = 0; i < g->target_count; i++) {
        const Fly__V1__AppReport *report = report_of(g, i, app);
        for (size_t k = 0; report != NULL && k < report->n_replicas; k++) {
            Fly__V1__AppReplica *replica = report->replicas[k];
            const struct app_host *host = view_host(v, replica->slice);
            /* a host that answers knows better than its standby */
            if (replica->vm != NULL && !host->forgotten &&
                (replica->slice == g->targets[i].slice || host->up == NULL)) {
                all[v->replica_count++] = replica;
            }
        }
    }
    v->replicas = all;
}

struct app_view gather_view(struct reconciler *r, struct gather *g, const Fly__V1__App *app)
{
    const struct owner_now now = host_now();
    struct app_view v = {.wall_ms = front_wall_ms(r->f, now),
                         .boot_ms = now.boot_ms,
                         .age_ms = now.boot_ms - g->began_ms,
                         .step_id = fly_rng_next(&r->f->rng) | 1};

    for (size_t i = 0; i < g->target_count; i++) { /* membership may not know a new host yet */
        if (g->targets[i].reply != NULL && g->targets[i].reply->host != NULL &&
            g->targets[i].slice != 0) {
            (void)members_away_ms(r, g->targets[i].slice, now.boot_ms);
        }
    }
    members_look(r, now.boot_ms);
    struct app_host *hosts = members_hosts(r, app, now.boot_ms, &g->pool, &v.host_count);
    for (size_t i = 0; i < v.host_count; i++) {
        for (size_t k = 0; k < g->target_count; k++) {
            const struct gather_target *target = &g->targets[k];
            if (target->slice != hosts[i].slice || target->reply == NULL || hosts[i].forgotten) {
                continue;
            }
            hosts[i].up = target->reply->host;
            hosts[i].report = report_of(g, k, app);
            hosts[i].away_ms = hosts[i].up != NULL ? 0 : hosts[i].away_ms;
        }
    }
    v.hosts = hosts;
    v.store = store_outlook(r, app);
    members_describe(r, &v);
    take_replicas(g, app, &v);
    take_reports(g, app, &v);
    v.catalog = table_catalog(&r->table);
    take_database_reports(g, app, &v);
    return v;
}
