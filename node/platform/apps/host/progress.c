#include "node/platform/apps/host/progress.h"

#include <stdlib.h>
#include <string.h>

#include "node/platform/apps/host/host_ports.h"
#include "node/platform/apps/records/local.h"
#include "node/platform/apps/records/members.h"
#include "node/platform/apps/records/shared_state.h"
#include "node/platform/net/private/private_network.h"
#include "node/platform/runtime/agent/usage.h"
#include "proto/base/check.h"
#include "proto/model/vmid.h"

enum { PAUSE_MS = 500, PAUSE_MAX_MS = 30000, REPORT_MS = 10000, RESTART_PAUSE_MS = 20000 };
enum { SERVICE_START_MS = 30000 };

struct app_progress *progress_of(struct app_entry *entry)
{
    if (entry->progress == NULL) {
        entry->progress = calloc(1, sizeof *entry->progress);
        FLY_CHECK(entry->progress != NULL);
    }
    return entry->progress;
}

static void drop_snapshot(struct app_progress *progress, size_t index)
{
    fly__v1__app_snapshot_report__free_unpacked(progress->snapshots[index], NULL);
    progress->snapshots[index] = progress->snapshots[--progress->snapshot_count];
}

void progress_free(struct app_entry *entry)
{
    if (entry->progress != NULL) {
        probe_reset(&entry->progress->probes[0]);
        probe_reset(&entry->progress->probes[1]);
        while (entry->progress->snapshot_count > 0) {
            drop_snapshot(entry->progress, 0);
        }
        free((void *)entry->progress->snapshots);
        free(entry->progress->stocks);
        free(entry->progress->starts);
        observations_fini(&entry->progress->observations);
        free(entry->progress);
        entry->progress = NULL;
    }
}

void progress_free_if_done(struct app_entry *entry, int64_t now_ms)
{
    const struct app_progress *p = entry->progress;

    if (p == NULL || app_has_release(entry->app) || entry->revives || entry->sweeps) {
        return;
    }
    const bool has_calls = p->calls > 0 || p->snapshot_calls > 0 || p->asks_starts;
    const bool remembers = p->stock_count > 0 || p->observations.replica_count > 0 ||
                           p->observations.shortage_count > 0;
    if (!has_calls && !remembers && !p->attention && p->retry_ms <= now_ms) {
        progress_free(entry);
    }
}

struct stock *progress_find(const struct app_entry *entry, uint32_t release, const char *digest)
{
    for (size_t i = 0; entry->progress != NULL && i < entry->progress->stock_count; i++) {
        struct stock *stock = &entry->progress->stocks[i];
        if (stock->release == release && strcmp(stock->digest, digest) == 0) {
            return stock;
        }
    }
    return NULL;
}

struct stock *progress_stock(struct app_entry *entry, const Fly__V1__AppProcess *p)
{
    struct stock *stock = progress_find(entry, p->release, p->digest);
    struct app_progress *progress = progress_of(entry);

    if (stock == NULL) {
        progress->stocks = reallocarray(progress->stocks, progress->stock_count + 1, sizeof *stock);
        FLY_CHECK(progress->stocks != NULL);
        stock = &progress->stocks[progress->stock_count++];
        *stock = (struct stock){.release = p->release};
        (void)fly_copy_string(stock->digest, sizeof stock->digest, p->digest);
    }
    return stock;
}

bool progress_finds_open(const struct app_entry *entry)
{
    for (size_t i = 0; entry->progress != NULL && i < entry->progress->stock_count; i++) {
        const struct stock *stock = &entry->progress->stocks[i];
        const Fly__V1__AppProcess *p =
            stock->open ? app_process_of(entry->app, stock->release, stock->digest) : NULL;
        if (p != NULL && !p->open && app_has_release(entry->app) &&
            !app_is_command(entry->app, p)) {
            return true;
        }
    }
    return false;
}

void progress_put_snapshot(struct app_entry *entry, Fly__V1__AppSnapshotReport *report)
{
    struct app_progress *progress = progress_of(entry);

    for (size_t i = progress->snapshot_count; i-- > 0;) {
        if (progress->snapshots[i]->id == report->id) {
            drop_snapshot(progress, i);
        }
    }
    progress->snapshots = (Fly__V1__AppSnapshotReport **)reallocarray(
        (void *)progress->snapshots, progress->snapshot_count + 1, sizeof(void *));
    FLY_CHECK(progress->snapshots != NULL);
    progress->snapshots[progress->snapshot_count++] = report;
}

static bool is_in_record(const Fly__V1__App *app, const struct stock *stock)
{
    return app_process_of(app, stock->release, stock->digest) != NULL ||
           (!app_has_release(app) && app->preset != NULL && app->preset->number == stock->release &&
            strcmp(app->preset->digest, stock->digest) == 0);
}

int64_t progress_tidy(struct app_entry *entry, int64_t now_ms)
{
    struct app_progress *progress = entry->progress;
    int64_t due_ms = INT64_MAX;

    if (progress == NULL) {
        return due_ms;
    }
    while (entry->app->rollout == NULL && progress->snapshot_count > 0) {
        drop_snapshot(progress, 0);
    }
    const bool afresh = entry->revives && progress->revived != entry->version;
    progress->revived = entry->revives ? entry->version : progress->revived;
    for (size_t i = progress->stock_count; i-- > 0;) {
        struct stock *stock = &progress->stocks[i];
        stock->was_stored = progress_has_files(stock);
        if (!is_in_record(entry->app, stock)) {
            *stock = progress->stocks[--progress->stock_count];
        } else if (stock->state == APP_STOCK_REFUSED && (afresh || stock->retry_ms <= now_ms)) {
            stock->state = APP_STOCK_UNKNOWN;
            stock->failures = afresh ? 0 : stock->failures;
        } else if (stock->state == APP_STOCK_REFUSED) {
            due_ms = earlier_ms(due_ms, stock->retry_ms);
        }
    }
    return due_ms;
}

void progress_refuse(struct stock *stock, bool transient, const char *cause, int64_t now_ms)
{
    const uint32_t doublings = stock->failures < 8 ? stock->failures : 8;

    stock->state = APP_STOCK_REFUSED;
    stock->failures++;
    stock->retry_ms = now_ms + earlier_ms((int64_t)PAUSE_MS << doublings, PAUSE_MAX_MS);
    stock->transient = transient;
    (void)fly_copy_string(stock->cause, sizeof stock->cause, cause);
}

int64_t progress_pace_retries(struct app_entry *entry, bool refused, bool retried, int64_t now_ms)
{
    if (!refused) {
        if (entry->progress != NULL) {
            entry->progress->restart_ms = 0;
        }
        return INT64_MAX;
    }
    struct app_progress *progress = progress_of(entry);
    if (progress->restart_ms == 0 || retried) {
        progress->restart_ms = now_ms + RESTART_PAUSE_MS;
    }
    return progress->restart_ms > now_ms ? progress->restart_ms : now_ms + PAUSE_MS;
}

bool progress_has_files(const struct stock *stock)
{
    if (stock == NULL || (stock->state == APP_STOCK_REFUSED && !stock->launch_failed)) {
        return false;
    }
    return stock->state == APP_STOCK_STORED || stock->was_stored;
}

bool progress_reports(const struct stock *stock, int64_t now_ms)
{
    return stock->failures > 0 && now_ms < stock->retry_ms + REPORT_MS;
}

const struct start_state *progress_find_start(const struct app_progress *progress, uint64_t vm)
{
    for (size_t i = 0; progress != NULL && i < progress->start_count; i++) {
        if (progress->starts[i].vm == vm) {
            return &progress->starts[i].state;
        }
    }
    return NULL;
}

void progress_choose_starts(struct app_entry *entry, const struct app_share *share, int64_t now_ms,
                            struct fly_writer *ids)
{
    for (size_t i = 0; i < share->replica_count && ids->size / 8 < USAGE_STARTS_MAX; i++) {
        const Fly__V1__AppReplica *replica = share->replicas[i];
        const Fly__V1__AppProcess *p =
            app_process_of(entry->app, replica->release, replica->digest);
        uint64_t vm = 0;
        if (p == NULL || p->n_volumes == 0 || !vmid_parse(replica->vm->id, &vm)) {
            continue;
        }
        const bool is_new = app_release_of(entry->app, p) != entry->app->current;
        if (!is_new && p->service == NULL) {
            continue;
        }
        fly_put_u64(ids, vm);
        if (is_new || progress_find_start(entry->progress, vm) == NULL) {
            progress_of(entry)->starts_until_ms = now_ms + SERVICE_START_MS;
        }
    }
    if (ids->size > 0 && now_ms >= entry->progress->starts_until_ms) {
        ids->size = 0;
    }
}

static enum app_stock stock_of(void *user, const Fly__V1__AppProcess *p)
{
    const struct stock *stock = progress_find(user, p->release, p->digest);

    return stock != NULL ? stock->state : APP_STOCK_UNKNOWN;
}

static bool lacks_address(const void *network, const Fly__V1__AppReplica *replica)
{
    uint64_t vm = 0;

    return vmid_parse(replica->vm->id, &vm) && private_network_outranks(network, vm);
}

struct app_share progress_share(struct reconciler *r, struct app_entry *entry,
                                const struct led_slice *slice, const Fly__V1__AppHostReport *host,
                                struct pool *pool, int64_t now_ms)
{
    const Fly__V1__App *app = entry->app;
    struct app_share share = {.app = app,
                              .slice = slice->tag,
                              .standby = slice->tag != r->f->config.tag,
                              .serves = host != NULL && !host->evacuating,
                              .revives = entry->revives,
                              .millicores_free = host != NULL ? host->millicores_free : 0,
                              .memory_free_bytes = host != NULL ? host->memory_free_bytes : 0,
                              .stock = stock_of,
                              .lacks_address = lacks_address,
                              .network = r->f->config.platform->network,
                              .cannot_route =
                                  private_network_obstacle(r->f->config.platform->network) != NULL,
                              .user = entry};

    if (entry->progress != NULL) {
        share.retries = entry->progress->restart_ms != 0 && entry->progress->restart_ms <= now_ms;
        share.snapshots = entry->progress->snapshots;
        share.snapshot_count = entry->progress->snapshot_count;
    }
    share.replicas = local_replicas(r, slice, app->name, app->owner, pool, &share.replica_count);
    for (size_t i = 0; i < share.replica_count; i++) {
        uint64_t vm = 0;
        const struct start_state *state = vmid_parse(share.replicas[i]->vm->id, &vm)
                                              ? progress_find_start(entry->progress, vm)
                                              : NULL;
        share.replicas[i]->runs_database = state != NULL && (state->flags & START_DATABASE) != 0;
    }
    host_ports_mark_unguarded(r->f, app, share.replicas, share.replica_count, now_ms);
    share.away_ms = share.standby ? members_away_ms(r, slice->tag, now_ms) : 0;
    return share;
}
