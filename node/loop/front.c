#include "node/loop/front.h"

#include <sodium.h>
#include <stdlib.h>

#include "node/admin/admin.h"
#include "node/admin/front_settings.h"
#include "node/admin/front_uses.h"
#include "node/apps/app_access.h"
#include "node/apps/deploys/follower.h"
#include "node/apps/deploys/jobs.h"
#include "node/apps/front_failover.h"
#include "node/apps/host_ports.h"
#include "node/apps/reconcile.h"
#include "node/apps/release_fetch.h"
#include "node/auth/auth.h"
#include "node/auth/key_holder.h"
#include "node/auth/shared_gate.h"
#include "node/backup/backups.h"
#include "node/domains/domains.h"
#include "node/events/front_watch_parts.h"
#include "node/events/watch.h"
#include "node/images/fetch.h"
#include "node/jobs/cron_runs.h"
#include "node/jobs/front_work.h"
#include "node/monitoring/alerts/notify.h"
#include "node/monitoring/monitor.h"
#include "node/monitoring/usage/usage.h"
#include "node/placement/front_quota.h"
#include "node/placement/launch.h"
#include "node/server/front_timers.h"
#include "node/server/open_calls.h"
#include "node/server/steps.h"
#include "node/slice/history/history_store.h"
#include "node/standby/standby.h"
#include "node/vms/exec/exec.h"
#include "node/vms/vm.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

/* --- what became of the calls to owners --- */

static void on_answer(void *user, const struct owner_answer *answer, struct owner_now now)
{
    struct front *f = user;
    const enum ticket_kind kind = ticket_decode(answer->ticket).kind;

    if (kind == TICKET_DESTROY) {
        front_destroy_answer(f, answer, now);
    } else if (kind == TICKET_SERVED) {
        front_served_answer(f, answer);
    } else if (kind == TICKET_SWEEP) {
        front_sweep_answer(f, answer, now);
    } else if (kind == TICKET_LAUNCH) {
        front_launch_answer(f, answer, now);
    } else if (kind == TICKET_UNDO) {
        front_destroy_release(f, answer, now);
        front_together_undone(f, answer->ticket, answer->code == OWNER_VM);
    } else if (kind == TICKET_AGENT) {
        front_destroy_release(f, answer, now);
    } else if (kind == TICKET_FAILOVER) {
        front_failover_answer(f, answer, now);
    } else if (kind == TICKET_APPS) {
        front_destroy_release(f, answer, now);
        reconciler_answer(f, answer->ticket, answer);
    }
}

static void on_not_sent(void *user, uint64_t ticket, struct owner_now now)
{
    struct front *f = user;
    const enum ticket_kind kind = ticket_decode(ticket).kind;

    if (kind == TICKET_DESTROY) {
        front_destroy_not_sent(f, ticket);
    } else if (kind == TICKET_SWEEP) {
        front_sweep_not_sent(f, ticket, now);
    } else if (kind == TICKET_LAUNCH) {
        front_launch_not_sent(f, ticket, now);
    } else if (kind == TICKET_FAILOVER) {
        front_failover_unanswered(f, ticket, false, now);
    } else if (kind == TICKET_UNDO) {
        front_together_undone(f, ticket, false);
    } else if (kind == TICKET_APPS) {
        reconciler_answer(f, ticket, NULL);
    }
}

static void on_lost(void *user, uint64_t ticket, struct owner_now now)
{
    struct front *f = user;
    const enum ticket_kind kind = ticket_decode(ticket).kind;

    if (kind == TICKET_DESTROY) {
        front_destroy_lost(f, ticket, now);
    } else if (kind == TICKET_SWEEP) {
        front_sweep_lost(f, ticket, now);
    } else if (kind == TICKET_LAUNCH) {
        front_launch_lost(f, ticket, now);
    } else if (kind == TICKET_FAILOVER) {
        front_failover_unanswered(f, ticket, true, now);
    } else if (kind == TICKET_UNDO) {
        front_together_undone(f, ticket, false);
    } else if (kind == TICKET_APPS) {
        reconciler_answer(f, ticket, NULL);
    }
}

/* --- its life --- */

struct front *front_create(const struct front_config *config)
{
    struct front *f = calloc(1, sizeof *f);
    const struct router_hooks hooks = {
        .answer = on_answer, .not_sent = on_not_sent, .lost = on_lost};
    uint64_t seed = 0;

    FLY_CHECK(f != NULL);
    f->config = *config;
    f->parts = &front_together_parts;
    f->sharing = &app_sharing;
    f->config.gate.book = front_tokens_create(f);
    front_settings_load(f);
    host_ports_create(f);
    front_cordons_create(f);
    f->steps = steps_create();
    if (config->state != NULL && config->tag != 0) {
        f->history = history_store_create(config->state);
    }
    gate_init(&f->gate, &f->config.gate);
    randombytes_buf(&seed, sizeof seed);
    fly_rng_seed(&f->rng, seed);
    f->machines_nonce = fly_rng_next(&f->rng);
    router_listen(config->router, &hooks, f);
    f->launches = calloc(FRONT_LAUNCHES_MAX, sizeof *f->launches);
    FLY_CHECK(f->launches != NULL);
    fly_list_init(&f->running);
    fly_list_init(&f->free_launches);
    fly_list_init(&f->quotas);
    fly_list_init(&f->successions);
    fly_list_init(&f->watchers);
    fly_list_init(&f->queries);
    fly_list_init(&f->readers);
    fly_list_init(&f->key_searches);
    fly_list_init(&f->timers);
    fly_list_init(&f->file_fetches);
    fly_list_init(&f->release_fetches);
    fly_list_init(&f->stagings);
    f->directs = front_slots_make(TICKET_DESTROY, FRONT_DIRECTS_MAX);
    f->served = front_slots_make(TICKET_SERVED, FRONT_SERVED_MAX);
    f->batches = watch_batches_create(fly_rng_next(&f->rng));
    reconciler_create(f, front_call);
    standby_create(f);
    domains_create(f);
    usage_create(f);
    f->work = front_work_create(f);
    front_issuer_load(f);
    f->deploys = deploy_jobs_create();
    f->follower = follower_create();
    backups_create(f);
    notify_create(f);
    front_settings_turn(f);
    f->next_due_ms = INT64_MAX;
    f->watch_due_ms = INT64_MAX;
    f->open_calls = open_calls_create();
    shared_gate_follow(config->shared_gate, &f->gate, front_wall_ms(f, host_now()));
    sweep_init(&f->sweep, config->tag, config->root_tag,
               ticket_encode((struct ticket){.kind = TICKET_SWEEP}), fly_rng_next(&f->rng),
               fly_clock_boot_ms());
    return f;
}

void front_destroy(struct front *f)
{
    if (f == NULL) {
        return;
    }
    standby_close(f);
    reconciler_close(f);
    domains_close(f);
    usage_close(f);
    front_timers_flush(f);
    FLY_CHECK(front_idle(f));
    open_calls_destroy(f->open_calls);
    host_ports_destroy(f);
    usage_destroy(f);
    history_store_destroy(f->history);
    watch_batches_destroy(f->batches);
    front_work_destroy(f->work);
    front_quota_destroy(f);
    front_failover_destroy(f);
    domains_destroy(f);
    standby_destroy(f);
    reconciler_destroy(f);
    free(f->launches);
    front_tokens_destroy(f);
    key_holder_destroy(f);
    deploy_jobs_destroy(f->deploys);
    follower_destroy(f->follower);
    notify_destroy(f);
    backups_destroy(f);
    front_cordons_destroy(f);
    steps_destroy(f->steps);
    free(f->directs.slots);
    free(f->served.slots);
    sodium_memzero(f, sizeof *f);
    free(f);
}

void front_attach(struct front *f, struct host *host)
{
    f->host = host;
    router_attach(f->config.router, f->config.tag, host);
}

bool front_idle(const struct front *f)
{
    return f->running_count == 0 && f->quota_waiting == 0 && f->directs.count == 0 &&
           f->served.count == 0 && f->watcher_count == 0 && f->query_count == 0 &&
           f->reader_count == 0 && front_work_idle(f->work) && front_tokens_idle(f) &&
           front_cordons_idle(f);
}

int64_t front_deadline(const struct front *f)
{
    struct owner *owner = f->host != NULL ? host_owner(f->host) : NULL;
    bool sweeps = owner != NULL && owner_quarantined(owner) == NULL && !f->stopping;
    int64_t sweep_ms = sweeps ? sweep_deadline(&f->sweep) : INT64_MAX;
    int64_t due_ms = sweep_ms < f->next_due_ms ? sweep_ms : f->next_due_ms;

    if (f->config.fetch != NULL) {
        int64_t fetch_ms = fetch_deadline(f->config.fetch);
        due_ms = fetch_ms < due_ms ? fetch_ms : due_ms;
    }
    if (f->history != NULL) {
        int64_t history_ms = history_store_deadline(f->history, fly_clock_boot_ms());
        due_ms = history_ms < due_ms ? history_ms : due_ms;
    }
    int64_t work_ms = front_work_deadline(f->work);
    due_ms = work_ms < due_ms ? work_ms : due_ms;
    int64_t hosts_ms = hosts_deadline(f->config.hosts);
    due_ms = hosts_ms < due_ms ? hosts_ms : due_ms;
    const int64_t calls_ms = open_calls_deadline(f->open_calls);
    due_ms = calls_ms < due_ms ? calls_ms : due_ms;
    due_ms = front_tokens_deadline(f) < due_ms ? front_tokens_deadline(f) : due_ms;
    due_ms = front_timers_deadline(f) < due_ms ? front_timers_deadline(f) : due_ms;
    due_ms = key_holder_deadline(f) < due_ms ? key_holder_deadline(f) : due_ms;
    due_ms = f->deploys->due_ms < due_ms ? f->deploys->due_ms : due_ms;
    due_ms = follower_deadline(f) < due_ms ? follower_deadline(f) : due_ms;
    due_ms = notify_deadline(f) < due_ms ? notify_deadline(f) : due_ms;
    due_ms = backups_deadline(f) < due_ms ? backups_deadline(f) : due_ms;
    due_ms = front_cordons_deadline(f) < due_ms ? front_cordons_deadline(f) : due_ms;
    due_ms = front_figures_deadline(f) < due_ms ? front_figures_deadline(f) : due_ms;
    due_ms = domains_deadline(f) < due_ms ? domains_deadline(f) : due_ms;
    due_ms = standby_deadline(f) < due_ms ? standby_deadline(f) : due_ms;
    const int64_t apps_ms = reconciler_deadline(f);
    due_ms = apps_ms < due_ms ? apps_ms : due_ms;
    due_ms = front_failover_deadline(f) < due_ms ? front_failover_deadline(f) : due_ms;
    return f->watch_due_ms < due_ms ? f->watch_due_ms : due_ms;
}

void front_turn(struct front *f, struct owner_now now)
{
    hosts_tick(f->config.hosts, now.boot_ms);
    if (f->config.fetch != NULL) {
        fetch_tick(f->config.fetch, now.boot_ms);
    }
    front_timers_turn(f, now.boot_ms);
    front_tokens_turn(f, now);
    shared_gate_follow(f->config.shared_gate, &f->gate, front_wall_ms(f, now));
    open_calls_turn(f, now);
    key_holder_turn(f, now.boot_ms);
    deploy_jobs_turn(f, now.boot_ms);
    follower_turn(f, now);
    backups_turn(f, now);
    notify_turn(f, now);
    front_settings_turn(f);
    host_ports_turn(f, now.boot_ms);
    front_cordons_turn(f, now);
    front_figures_turn(f, now);
    front_launch_turn(f, now);
    front_watch_turn(f, now);
    front_work_turn(f->work, now);
    front_sweep_turn(f, now);
    front_failover_turn(f, now);
    reconciler_turn(f, now);
    standby_turn(f, now.boot_ms);
    domains_turn(f, now);
    if (f->history != NULL) {
        history_store_turn(f->history, router_owner(f->config.router, f->config.tag), now.boot_ms);
    }
}

void front_listens(struct front *f, const char *url)
{
    f->own_url = url;
}

void front_open(struct front *f)
{
    f->open = true;
}

void front_stop(struct front *f)
{
    f->stopping = true;
    open_calls_close(f->open_calls);
    front_watch_stop(f, FLY_UNAVAILABLE, "the node is stopping");
    front_logs_stop(f);
    execs_stop(f->config.execs);
    cron_runs_stop(f->config.cron_runs);
}

void front_abandon(struct front *f, struct owner_now now)
{
    open_calls_close(f->open_calls);
    front_launch_abandon(f, now);
    front_query_abandon(f);
    front_work_abandon(f->work);
    standby_close(f);
    reconciler_close(f);
    domains_close(f);
    release_fetch_abandon(f);
    front_served_abandon(f);
    front_destroy_abandon(f, now);
    front_tokens_abandon(f, now);
    front_cordons_abandon(f);
}
