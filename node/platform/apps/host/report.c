#include "node/platform/apps/host/report.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/admin/front_settings.h"
#include "node/platform/apps/core/adopt.h"
#include "node/platform/apps/core/health/requests.h"
#include "node/platform/apps/host/describe.h"
#include "node/platform/apps/host/feature_state.h"
#include "node/platform/apps/host/host_ports.h"
#include "node/platform/apps/host/launched.h"
#include "node/platform/apps/host/progress.h"
#include "node/platform/apps/host/run_notes.h"
#include "node/platform/apps/host/schedule_runs.h"
#include "node/platform/apps/host/schedules.h"
#include "node/platform/apps/records/app_ports.h"
#include "node/platform/apps/records/local.h"
#include "node/platform/net/private/private_network.h"
#include "node/platform/storage/runtime_needs.h"
#include "proto/base/clock.h"

enum { OWNERS_MAX = 16 /* of one name */, ATTENTION_MAX = 256, STARTING_MS = 5000 };
enum { SAMPLE_MS = 5000 };                         /* an older sample of a start is not reported */
enum { ABSENCE_MIN_MS = 5000, RETURN_MS = 60000 }; /* after that, a host's own wait is overdue */

struct builder {
    struct reconciler *r;
    struct pool *pool;
    Fly__V1__AppExchangeReply *reply;
    int64_t now_ms;
    bool with_linking_vms;
    bool described;
    bool durable;
};

static void add_replicas(const struct builder *b, Fly__V1__AppReport *report)
{
    const struct reconciler *r = b->r;
    size_t total = 0;
    size_t count = 0;

    for (size_t i = 0; i < r->led_count; i++) {
        (void)local_vms(&r->led[i], report->name, report->owner, &count);
        total += count;
    }
    report->replicas = pool_take(b->pool, total, sizeof(void *));
    for (size_t i = 0; i < r->led_count; i++) {
        Fly__V1__AppReplica **some =
            local_replicas(r, &r->led[i], report->name, report->owner, b->pool, &count);
        for (size_t k = 0; k < count; k++) {
            report->replicas[report->n_replicas++] = some[k];
        }
    }
}

/* A replica that the router does not know is not healthy, because no other replica reaches it.
 * Returns why the host cannot run the process; NULL: the router is no obstacle. */
static const char *check_routing(const struct builder *b, const Fly__V1__App *app,
                                 const Fly__V1__AppProcess *p, Fly__V1__AppReport *report)
{
    const struct front_config *config = &b->r->f->config;
    const char *obstacle =
        p->subnet != 0 ? private_network_obstacle(config->platform->network) : NULL;
    bool affected = app_release_of(app, p) != app->current;
    char cause[APP_TEXT_SIZE];
    uint64_t vm = 0;

    for (size_t i = 0; p->subnet != 0 && i < report->n_replicas; i++) {
        Fly__V1__AppReplica *replica = report->replicas[i];
        if (replica->slice == config->tag && app_process_is(p, replica->release, replica->digest) &&
            vmid_parse(replica->vm->id, &vm) &&
            private_network_omits(config->platform->network, vm)) {
            replica->vm->healthy = false;
            affected = true;
        }
    }
    if (obstacle == NULL || !affected) {
        return NULL;
    }
    (void)snprintf(cause, sizeof cause,
                   "cannot connect replicas to the private network (see `flyrpc doctor`): %.150s",
                   obstacle);
    return pool_text(b->pool, cause);
}

static void add_stocks(const struct builder *b, const struct app_entry *entry,
                       Fly__V1__AppReport *report)
{
    const Fly__V1__AppProcess *all[APP_ALL_PROCESSES_MAX];
    const size_t count = app_all_processes(entry->app, all);
    const uint32_t slice = b->r->f->config.tag;
    bool stored = app_has_release(entry->app);

    report->refusals = pool_take(b->pool, count, sizeof(void *));
    report->open_digests = pool_take(b->pool, count, sizeof(char *));
    for (size_t i = 0; i < count; i++) {
        const struct stock *stock = progress_find(entry, all[i]->release, all[i]->digest);
        const char *unrouted = check_routing(b, entry->app, all[i], report);
        const bool needs =
            all[i]->slice == slice || app_slots(entry->app, all[i], slice, SLOTS_RUNNING) > 0;
        if (needs && app_release_of(entry->app, all[i]) == app_target(entry->app)) {
            stored =
                stored && stock != NULL && stock->state == APP_STOCK_STORED &&
                (unrouted == NULL || app_release_of(entry->app, all[i]) == entry->app->current);
            report->fetching =
                report->fetching || (stock != NULL && stock->state == APP_STOCK_FETCHING);
        }
        if (stock != NULL && stock->open) {
            report->open_digests[report->n_open_digests++] = pool_text(b->pool, all[i]->digest);
        }
        if (entry->app->rollout == NULL && app_host_keeps(entry->app, all[i], slice) &&
            !progress_has_files(stock)) {
            report->lacks_release = true;
        }
        if (unrouted != NULL || (stock != NULL && progress_reports(stock, b->now_ms))) {
            Fly__V1__AppRefusal *refusal = pool_message(b->pool, &fly__v1__app_refusal__descriptor);
            refusal->release = all[i]->release;
            refusal->digest = all[i]->digest;
            refusal->cause = pool_text(b->pool, unrouted != NULL ? unrouted : stock->cause);
            refusal->transient = unrouted == NULL && stock->transient;
            report->refusals[report->n_refusals++] = refusal;
        }
    }
    report->stored = stored ? app_target(entry->app)->number : 0;
}

static uint32_t time_since(const struct builder *b, int64_t then_ms)
{
    return then_ms < b->now_ms ? (uint32_t)earlier_ms(b->now_ms - then_ms, UINT32_MAX) : 0;
}

static void add_start(const struct builder *b, const struct app_entry *entry,
                      Fly__V1__AppReplica *replica)
{
    const Fly__V1__AppProcess *p = app_process_of(entry->app, replica->release, replica->digest);
    uint64_t vm = 0;
    const struct start_state *state =
        vmid_parse(replica->vm->id, &vm) ? progress_find_start(entry->progress, vm) : NULL;

    if (state == NULL || state->began_ms == 0) {
        return;
    }
    replica->runs_database = (state->flags & START_DATABASE) != 0;
    if (b->now_ms - entry->progress->starts_ms >= SAMPLE_MS ||
        (p != NULL && app_release_of(entry->app, p) == entry->app->current)) {
        return;
    }
    replica->start = pool_message(b->pool, &fly__v1__app_start__descriptor);
    replica->start->running = (state->flags & START_RUNNING) != 0;
    replica->start->finished = (state->flags & START_FINISHED) != 0;
    replica->start->wrote = (state->flags & START_WROTE) != 0;
    replica->start->age_ms = time_since(b, state->began_ms);
    replica->start->quiet_ms = time_since(b, state->written_ms);
}

static void add_snapshots(const struct builder *b, const struct app_progress *progress,
                          Fly__V1__AppReport *report)
{
    report->snapshots = pool_take(b->pool, progress->snapshot_count, sizeof(void *));
    for (size_t i = 0; i < progress->snapshot_count; i++) {
        Fly__V1__AppSnapshotReport *copy =
            pool_message(b->pool, &fly__v1__app_snapshot_report__descriptor);
        *copy = *progress->snapshots[i];
        copy->cause = pool_text(b->pool, copy->cause);
        report->snapshots[report->n_snapshots++] = copy;
    }
}

static void add_progress(const struct builder *b, struct app_entry *entry,
                         Fly__V1__AppReport *report)
{
    struct reconciler *r = b->r;
    const struct app_progress *progress = entry->progress;
    struct app_actions actions;

    for (size_t i = 0; i < r->led_count && table_is_durable(&r->table, entry); i++) {
        if (r->led[i].tag == r->f->config.tag && local_may_act(r, &r->led[i])) {
            const struct app_share share =
                progress_share(r, entry, &r->led[i], b->reply->host, b->pool, b->now_ms);
            app_host_step(&share, &actions);
            report->step_id = entry->app->step_id;
            report->busy = actions.busy || entry->revives || entry->sweeps ||
                           (progress != NULL && progress->calls > 0);
        }
    }
    for (size_t i = 0; progress != NULL && i < report->n_replicas; i++) {
        add_start(b, entry, report->replicas[i]);
        for (size_t k = 0; k < 2; k++) {
            if (strcmp(progress->probes[k].vm, report->replicas[i]->vm->id) == 0) {
                report->replicas[i]->http_status = progress->probes[k].status;
            }
        }
    }
    if (progress != NULL && progress->snapshot_count > 0) {
        add_snapshots(b, progress, report);
    }
    add_stocks(b, entry, report);
}

static void add_blocked(const struct builder *b, Fly__V1__AppReport *report)
{
    const struct front_config *config = &b->r->f->config;
    size_t count = 0;
    struct blocked_replica *all = ingress_blocked(config->platform->ingress, report->name, &count);

    report->blocked = pool_take(b->pool, count, sizeof(void *));
    for (size_t i = 0; i < count; i++) {
        Fly__V1__AppBlockedReplica *one =
            pool_message(b->pool, &fly__v1__app_blocked_replica__descriptor);
        one->vm = pool_take(b->pool, VMID_TEXT_SIZE, 1);
        vmid_format(all[i].vm, one->vm);
        one->edge = pool_text(b->pool, config->node_name);
        one->port = all[i].port;
        report->blocked[report->n_blocked++] = one;
    }
    free(all);
}

static void add_failing_requests(const struct builder *b, const Fly__V1__AppRelease *release,
                                 Fly__V1__AppReport *report)
{
    const struct request_log *log = b->r->request_log(b->r->f, report->name, report->owner);

    if (log != NULL && release != NULL && request_log_is_failing(log, release->number, b->now_ms)) {
        report->failing = pool_message(b->pool, &fly__v1__app_failing_requests__descriptor);
        report->failing->edge = pool_text(b->pool, b->r->f->config.node_name);
        report->failing->requests = log->requests;
        report->failing->failed = log->failed;
    }
}

static void add_run_ages(const struct builder *b, Fly__V1__AppReport *report)
{
    char queue[APP_QUEUE_SIZE];

    if (report->n_schedules == 0 || !schedules_queue(report->owner, report->name, queue)) {
        return;
    }
    for (size_t i = 0; i < report->n_schedules; i++) {
        Fly__V1__AppScheduleReport *one = report->schedules[i];
        one->running_s = (uint32_t)(b->r->run_age(b->r->f, queue, one->name, b->now_ms) / 1000);
    }
}

static void add_returns(const struct builder *b, Fly__V1__AppReport *report)
{
    const struct reconciler *r = b->r;

    for (size_t i = 0; i < r->host_count; i++) {
        const struct known_host *host = &r->hosts[i];
        if (host->absence_ms < ABSENCE_MIN_MS || b->now_ms - host->returned_ms > RETURN_MS) {
            continue;
        }
        if (report->returns == NULL) {
            report->returns = pool_take(b->pool, r->host_count, sizeof(void *));
        }
        Fly__V1__AppHostReturn *one = pool_message(b->pool, &fly__v1__app_host_return__descriptor);
        one->slice = host->slice;
        one->absence_ms = (uint32_t)earlier_ms(host->absence_ms, UINT32_MAX);
        one->back_ms = time_since(b, host->returned_ms);
        report->returns[report->n_returns++] = one;
    }
}

static void add_health(const struct builder *b, const struct app_entry *entry,
                       Fly__V1__AppReport *report)
{
    const struct reconciler *r = b->r;
    const Fly__V1__AppRelease *release = entry->app->current;

    if (entry->progress != NULL) {
        observations_report(&entry->progress->observations, b->now_ms, b->pool, report);
    }
    for (size_t i = 0; release != NULL && release->n_schedules > 0 && i < r->led_count; i++) {
        struct owner *owner =
            r->led[i].leads ? router_owner(r->f->config.router, r->led[i].tag) : NULL;
        if (owner != NULL) {
            schedule_runs_report(slice_work(owner_state(owner)), r->led[i].tag, b->pool, report);
        }
    }
    schedule_runs_check_zone(release, r->f->config.node_name, report);
    add_returns(b, report);
    add_run_ages(b, report);
    run_notes_report(r->f, b->pool, report);
    add_failing_requests(b, release, report);
    add_blocked(b, report);
    app_ports_report(r->f, entry->app, b->pool, report);
}

static void add_app(struct builder *b, const char *name, const char *owner, bool with_record)
{
    struct app_entry *entry = table_find(&b->r->table, name, owner);
    Fly__V1__AppReport *report = pool_message(b->pool, &fly__v1__app_report__descriptor);
    Fly__V1__AppExchangeReply *reply = b->reply;

    report->name = pool_text(b->pool, name);
    report->owner = pool_text(b->pool, owner);
    add_replicas(b, report);
    host_ports_report(b->r->f, report);
    runtime_needs_report(app_host_state(b->r->f)->runtime_needs, b->pool, report);
    if (entry != NULL && !app_is_unmanaged(entry->app)) {
        add_progress(b, entry, report);
    } else {
        describe_unmanaged(b->r, report, b->pool, b->now_ms);
        b->described = b->described && !report->busy;
    }
    if (entry != NULL) {
        b->r->standby->report(b->r->f, entry->app, b->pool, report);
        add_health(b, entry, report);
    }
    if (entry != NULL && b->with_linking_vms) {
        launched_report(b->r->f, entry->app, b->pool, report);
    }
    reply->reports[reply->n_reports++] = report;
    if (entry != NULL && with_record) {
        reply->records[reply->n_records++] = (ProtobufCBinaryData){entry->size, entry->packed};
        b->durable = b->durable && table_is_durable(&b->r->table, entry);
    }
}

static void add_owner(const char *owners[static OWNERS_MAX], size_t *count, const char *owner)
{
    for (size_t i = 0; i < *count; i++) {
        if (strcmp(owners[i], owner) == 0) {
            return;
        }
    }
    if (*count < OWNERS_MAX) {
        owners[(*count)++] = owner;
    }
}

/* The users who have an existing app, replicas or a staged workload of this name. */
static size_t owners_of(const struct reconciler *r, const char *name,
                        const char *owners[static OWNERS_MAX])
{
    const struct app_table *t = &r->table;
    size_t count = 0;

    for (int pass = 0; pass < 2; pass++) { /* destroyed apps come last */
        for (size_t i = table_seek(t, name, "");
             i < t->count && strcmp(t->entries[i]->app->name, name) == 0; i++) {
            if (pass == 1 || app_has_release(t->entries[i]->app)) {
                add_owner(owners, &count, t->entries[i]->app->owner);
            }
        }
        for (size_t i = 0; i < r->led_count && pass == 0; i++) {
            for (size_t k = 0; r->led[i].leads && k < r->led[i].count; k++) {
                if (strcmp(r->led[i].vms[k].name, name) == 0) {
                    add_owner(owners, &count, r->led[i].vms[k].subject);
                }
            }
        }
    }
    size_t cursor = 0;
    for (const char *owner; (owner = runtime_needs_next_owner(app_host_state(r->f)->runtime_needs,
                                                              name, &cursor)) != NULL;) {
        add_owner(owners, &count, owner);
    }
    return count;
}

/* A host whose agent is about to be ready should not be left out of a placement. */
static bool is_starting(const struct reconciler *r, int64_t now_ms)
{
    for (size_t i = 0; i < r->led_count && r->f->config.platform->logs != NULL; i++) {
        if (r->led[i].tag == r->f->config.tag && r->led[i].leads) {
            return now_ms - r->led[i].since_ms < STARTING_MS;
        }
    }
    return false;
}

Fly__V1__AppExchangeReply *report_build(struct reconciler *r, const Fly__V1__AppExchangeRequest *q,
                                        struct pool *pool, bool *ready, bool *durable)
{
    struct builder b = {.r = r,
                        .pool = pool,
                        .reply = pool_message(pool, &fly__v1__app_exchange_reply__descriptor),
                        .now_ms = fly_clock_boot_ms(),
                        .with_linking_vms = q->with_linking_vms,
                        .described = !q->with_linking_vms || launched_refresh(r->f),
                        .durable = true};
    const char *owners[OWNERS_MAX];

    local_refresh(r, b.now_ms);
    b.reply->host = local_host(r, pool);
    if (b.reply->host != NULL) {
        b.reply->host->trash_is_full =
            r->f->config.platform->trash_is_full(r->f->config.agent_user);
        runtime_needs_report_host(app_host_state(r->f)->runtime_needs, pool, b.reply->host);
    }
    b.reply->reports = pool_take(pool, q->n_apps * OWNERS_MAX, sizeof(void *));
    b.reply->records = pool_take(pool, q->n_apps * OWNERS_MAX, sizeof b.reply->records[0]);
    for (size_t i = 0; i < q->n_apps; i++) {
        const Fly__V1__AppKey *key = q->apps[i];
        owners[0] = key->owner;
        const size_t count = key->owner[0] != '\0' ? 1 : owners_of(r, key->name, owners);
        for (size_t k = 0; k < count; k++) {
            add_app(&b, key->name, owners[k], q->with_records);
        }
    }
    app_ports_probe(r->f, q, b.reply, pool);
    b.reply->audience = front_audience_tell(r->f, pool_take(pool, 1, sizeof *b.reply->audience));
    *durable = b.durable;
    *ready = *r->f->config.platform->disk_failed || /* waiting would only delay every change */
             (b.durable && b.described && (b.reply->host != NULL || !is_starting(r, b.now_ms)));
    return b.reply;
}

static Fly__V1__AppKey *key_of(struct pool *pool, const char *name, const char *owner)
{
    Fly__V1__AppKey *key = pool_message(pool, &fly__v1__app_key__descriptor);

    key->name = pool_text(pool, name);
    key->owner = pool_text(pool, owner);
    return key;
}

size_t report_attention(struct reconciler *r, uint32_t page, struct pool *pool,
                        Fly__V1__AppKey ***keys)
{
    const struct app_table *t = &r->table;
    const size_t first = t->count > 0 ? (size_t)page * ATTENTION_MAX % t->count : 0;
    size_t count = 0;

    *keys = pool_take(pool, ATTENTION_MAX, sizeof(void *));
    for (size_t i = 0; i < t->count && count < ATTENTION_MAX; i++) {
        const struct app_entry *entry = t->entries[(first + i) % t->count];
        if (entry->progress != NULL && entry->progress->attention) {
            (*keys)[count++] = key_of(pool, entry->app->name, entry->app->owner);
        }
    }
    for (size_t i = 0; i < r->led_count; i++) {
        const struct led_slice *slice = &r->led[i];
        for (size_t k = 0; local_may_act(r, slice) && k < slice->count && count < ATTENTION_MAX;
             k++) {
            const struct vm *vm = &slice->vms[k];
            const bool repeats = k > 0 && strcmp(vm[-1].name, vm->name) == 0 &&
                                 strcmp(vm[-1].subject, vm->subject) == 0;
            if (!repeats && table_find(t, vm->name, vm->subject) == NULL) {
                (*keys)[count++] = key_of(pool, vm->name, vm->subject);
            }
        }
    }
    return count;
}
