#include "node/platform/apps/records/members.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/cluster/core/mandate.h"
#include "node/ledger/retired.h"
#include "node/platform/apps/core/decide/host.h"
#include "node/platform/apps/core/standby/standbys.h"
#include "node/platform/apps/records/app_names.h"
#include "node/platform/apps/records/shared_state.h"
#include "node/platform/apps/records/store.h"
#include "proto/base/check.h"

enum { LOOK_MS = 100 };

/* The absences after which the coordinator or a standby acts. */
static const int64_t stages_ms[] = {0, APP_SYNC_HEAL_MS, 5000, APP_HEAL_MS, STANDBYS_LOST_MS};

bool members_stores(const struct gossip_member *m, uint32_t roles)
{
    return m->state == GOSSIP_ALIVE && (m->credential.roles & m->meta.roles & roles) != 0;
}

static bool may_coordinate(const struct gossip_member *m, const void *unused)
{
    (void)unused;
    return members_stores(m, NODE_ROLE_PEER) && directory_serves(m) && !m->meta.hands_over;
}

static bool can_store_changes(const struct gossip_member *m, const void *unused)
{
    return may_coordinate(m, unused) && !m->meta.disk_failed && !m->meta.disk_full;
}

const struct gossip_member *members_coordinator(const struct reconciler *r)
{
    const struct directory *d = r->f->config.directory;
    const struct gossip_member *able = directory_acting(d, can_store_changes, NULL);

    return able != NULL ? able : directory_acting(d, may_coordinate, NULL);
}

bool members_coordinates(const struct reconciler *r)
{
    const struct gossip_member *m = members_coordinator(r);

    return r->f->open && !r->f->stopping && (r->f->config.links == NULL || (m != NULL && m->self));
}

bool members_evacuates(const struct reconciler *r)
{
    return r->evacuating;
}

static struct known_host *known(struct reconciler *r, uint32_t slice, int64_t now_ms)
{
    for (size_t i = 0; i < r->host_count; i++) {
        if (r->hosts[i].slice == slice) {
            return &r->hosts[i];
        }
    }
    r->hosts = reallocarray(r->hosts, r->host_count + 1, sizeof r->hosts[0]);
    FLY_CHECK(r->hosts != NULL);
    struct known_host *host = &r->hosts[r->host_count++];
    *host = (struct known_host){.slice = slice, .away_since_ms = now_ms};
    (void)front_host_name(r->f, slice, host->name);
    return host;
}

static bool has_member_named(const struct directory *d, const char *name)
{
    for (uint32_t i = 0; i < d->member_count; i++) {
        if (strcmp(d->members[i].credential.name, name) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_forgotten(const struct front *f, uint32_t slice, bool has_host)
{
    bool forgotten = false;

    if (f->config.seen == NULL) {
        return false;
    }
    (void)seen_find(f->config.seen, slice, NULL, NULL, &forgotten);
    /* A retired slice has lost its host for good too. */
    return forgotten || (!has_host && front_ledger_is_retired(f, slice));
}

bool members_is_forgotten(const struct reconciler *r, uint32_t slice)
{
    return is_forgotten(r->f, slice, directory_host(r->f->config.directory, slice) != NULL);
}

static void look_at(struct reconciler *r, struct known_host *host, int64_t now_ms)
{
    const struct front *f = r->f;
    const struct gossip_member *m = directory_host(f->config.directory, host->slice);
    const bool dev = f->config.links == NULL && host->slice == f->config.tag;
    const bool serves = dev || (m != NULL && directory_takes_replicas(m));
    const bool forgotten = is_forgotten(f, host->slice, m != NULL || dev);
    uint32_t stage = 0;

    if (m != NULL || dev) {
        (void)fly_copy_string(host->name, sizeof host->name,
                              dev ? f->config.node_name : m->credential.name);
        (void)fly_copy_string(host->region, sizeof host->region,
                              dev ? f->config.region : m->meta.region);
    } else if (host->region[0] == '\0') {
        (void)front_host_name(f, host->slice, host->name);
    }
    if (m == NULL && !dev && has_member_named(f->config.directory, host->name)) {
        /* Advice about this host must not lead to the machine that has its name now. */
        (void)snprintf(host->name, sizeof host->name, "of slice %06x", host->slice);
    }
    const bool listed = m != NULL || dev;
    const bool departed =
        mandate_has_departed(listed, !listed && f->config.misses_members(f->config.agent_user));
    r->members_version += host->listed != listed || host->departed != departed;
    host->listed = listed;
    host->departed = departed;
    if (serves && host->away_since_ms != 0) {
        host->absence_ms = now_ms - host->away_since_ms;
        host->returned_ms = now_ms;
    }
    host->away_since_ms = serves ? 0 : host->away_since_ms != 0 ? host->away_since_ms : now_ms;
    while (!serves && stage < FLY_ARRAY_COUNT(stages_ms) &&
           now_ms - host->away_since_ms >= stages_ms[stage]) {
        stage++;
    }
    if (stage != host->stage || forgotten != host->forgotten) {
        r->members_version++;
        r->shares_version++;
    }
    host->stage = stage;
    host->forgotten = forgotten;
}

static void observe_outage(struct reconciler *r, int64_t now_ms)
{
    size_t hosts = 0;
    size_t serving = 0;

    for (size_t i = 0; i < r->host_count; i++) {
        if (!r->hosts[i].departed && !r->hosts[i].forgotten) {
            hosts++;
            serving += r->hosts[i].away_since_ms == 0;
        }
    }
    outage_observe(&r->outage, serving, hosts, now_ms);
}

void members_look(struct reconciler *r, int64_t now_ms)
{
    const struct front *f = r->f;
    const struct directory *d = f->config.directory;
    const size_t before = r->host_count;
    const bool coordinates = members_coordinates(r);
    const unsigned outlook = store_outlook_key(r);

    if (f->config.links == NULL && f->config.platform->logs != NULL) {
        (void)known(r, f->config.tag, now_ms);
    }
    for (uint32_t i = 0; i < d->member_count; i++) {
        if (d->members[i].meta.runs && d->members[i].credential.slice_tag != 0) {
            (void)known(r, d->members[i].credential.slice_tag, now_ms);
        }
    }
    for (size_t i = 0; i < r->host_count; i++) {
        look_at(r, &r->hosts[i], now_ms);
    }
    observe_outage(r, now_ms);
    r->members_version +=
        before != r->host_count || coordinates != r->coordinates || outlook != r->outlook;
    r->outlook = outlook;
    r->coordinates = coordinates;
    r->members_ms = now_ms + LOOK_MS;
}

void members_turn(struct reconciler *r, int64_t now_ms)
{
    if (now_ms >= r->members_ms) {
        members_look(r, now_ms);
    }
}

static int64_t away_ms_of(const struct known_host *host, int64_t now_ms)
{
    const int64_t ms = now_ms - host->away_since_ms;

    return host->away_since_ms == 0 ? 0 : ms > 0 ? ms : 1;
}

int64_t members_away_ms(struct reconciler *r, uint32_t slice, int64_t now_ms)
{
    return away_ms_of(known(r, slice, now_ms), now_ms);
}

static bool names(const Fly__V1__App *app, uint32_t slice)
{
    const Fly__V1__AppProcess *all[APP_ALL_PROCESSES_MAX];
    const size_t count = app_all_processes(app, all);

    for (size_t i = 0; i < count; i++) {
        if (all[i]->slice == slice) {
            return true;
        }
    }
    for (size_t i = 0; i < app->n_standbys; i++) {
        const Fly__V1__AppStandby *entry = app->standbys[i];
        if (entry->standby == slice || (entry->standby != 0 && entry->primary == slice)) {
            return true;
        }
    }
    return app_is_keeper(app, slice) || app_slots(app, NULL, slice, SLOTS_ALL) > 0;
}

static void learn(struct reconciler *r, const Fly__V1__App *app, int64_t now_ms)
{
    const Fly__V1__AppProcess *all[APP_ALL_PROCESSES_MAX];
    const size_t count = app_all_processes(app, all);
    const size_t before = r->host_count;

    for (size_t i = 0; i < count; i++) {
        if (all[i]->slice != 0) {
            (void)known(r, all[i]->slice, now_ms);
        }
    }
    for (size_t i = 0; i < app->n_slots; i++) {
        (void)known(r, app->slots[i]->slice, now_ms);
    }
    for (size_t i = 0; i < app->n_keepers; i++) {
        (void)known(r, app->keepers[i], now_ms);
    }
    for (size_t i = 0; i < app->n_standbys; i++) {
        if (app->standbys[i]->standby != 0) {
            (void)known(r, app->standbys[i]->primary, now_ms);
            (void)known(r, app->standbys[i]->standby, now_ms);
        }
    }
    for (size_t i = before; i < r->host_count; i++) {
        look_at(r, &r->hosts[i], now_ms);
    }
}

static bool has_failed_disk(const struct reconciler *r, uint32_t slice)
{
    const struct gossip_member *m = directory_host(r->f->config.directory, slice);

    return m != NULL && m->state == GOSSIP_ALIVE && m->meta.disk_failed;
}

static bool has_vanished(const struct reconciler *r, uint32_t slice)
{
    const struct gossip_member *m = directory_host(r->f->config.directory, slice);

    return m != NULL && (m->state == GOSSIP_SUSPECT || m->state == GOSSIP_DEAD);
}

/* A missing member may be another machine, so it only delays the replacement of a standby. */
static bool has_departed(const struct reconciler *r, const Fly__V1__App *app,
                         const struct known_host *host)
{
    for (size_t i = 0; app != NULL && i < app->n_standbys; i++) {
        if (app->standbys[i]->standby == host->slice &&
            directory_host(r->f->config.directory, app->standbys[i]->primary) != NULL) {
            return host->departed;
        }
    }
    return !host->listed;
}

struct app_host *members_hosts(struct reconciler *r, const Fly__V1__App *app, int64_t now_ms,
                               struct pool *pool, size_t *count)
{
    if (app != NULL) {
        learn(r, app, now_ms);
    }
    struct app_host *hosts = pool_take(pool, r->host_count + 1, sizeof *hosts);
    struct known_host *copies = pool_take(pool, r->host_count + 1, sizeof *copies);
    *count = 0;
    for (size_t i = 0; i < r->host_count; i++) {
        const struct known_host *host = &r->hosts[i];
        if ((host->listed && !host->forgotten) || (app != NULL && names(app, host->slice))) {
            copies[*count] = *host; /* r->hosts may move */
            hosts[*count] = (struct app_host){.slice = host->slice,
                                              .name = copies[*count].name,
                                              .region = copies[*count].region,
                                              .away_ms = away_ms_of(host, now_ms),
                                              .forgotten = host->forgotten,
                                              .disk_failed = has_failed_disk(r, host->slice),
                                              .vanished = has_vanished(r, host->slice),
                                              .departed = has_departed(r, app, host)};
            hosts[*count].is_expected = outage_is_ending(&r->outage, now_ms) && !host->forgotten &&
                                        !host->departed && !hosts[*count].disk_failed;
            ++*count;
        }
    }
    return hosts;
}

static void count_peer(const struct gossip_member *m, struct app_view *view)
{
    const size_t size = strlen(view->without_etcd);

    if (m->credential.slice_tag == 0 ||
        (m->credential.roles & m->meta.roles & NODE_ROLE_PEER) == 0) {
        return;
    }
    view->peers++;
    if (m->meta.may_sit) {
        view->etcd_peers++;
    } else if (size + strlen(m->credential.name) + sizeof ", " <= sizeof view->without_etcd) {
        (void)snprintf(view->without_etcd + size, sizeof view->without_etcd - size, "%s%s",
                       size > 0 ? ", " : "", m->credential.name);
    }
}

void members_describe(const struct reconciler *r, struct app_view *view)
{
    const struct directory *d = r->f->config.directory;
    uint32_t voters = 0;
    uint32_t absent = 0;
    bool shared = false;

    view->peers = view->etcd_peers = 0;
    view->without_etcd[0] = '\0';
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        const bool alive = m->state == GOSSIP_ALIVE;
        const bool votes = alive && !m->meta.member_fails && !m->meta.member_learns;
        voters += m->meta.seat != 0 && votes;
        absent += m->meta.seat != 0 && !votes;
        shared = shared || (alive && directory_shares_slice(m));
        if (alive) {
            count_peer(m, view);
        }
    }
    app_names_describe(r->f, view);
    view->has_store = r->f->host != NULL ? store_is_used(r) : shared;
    /* A member that was replaced still counts as absent. An external etcd has no seats. */
    view->store_at_risk = voters + absent > 0 && (voters < 3 || voters <= absent + 1);
}
