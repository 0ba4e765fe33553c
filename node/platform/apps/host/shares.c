#include "node/platform/apps/host/shares.h"

#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/adopt.h"
#include "node/platform/apps/core/standby/groups.h"
#include "node/platform/apps/host/actions.h"
#include "node/platform/apps/host/feature_state.h"
#include "node/platform/apps/host/progress.h"
#include "node/platform/apps/host/run_notes.h"
#include "node/platform/apps/records/local.h"
#include "node/platform/apps/records/stored_times.h"

enum {
    DISK_POLL_MS = 2, /* plus a sixteenth of the time waited */
    DISK_WAIT_MAX_MS = 16000,
    HURRY_MS = 400,
    DISK_FULL_MS = 2000, /* after this wait, replicas are removed anyway: that may free the disk */
};

/* One pass over all records. */
struct pass {
    struct reconciler *r;
    struct owner_now now;
    const Fly__V1__AppHostReport *host; /* NULL: the agent is not ready */
    struct pool pool;
    int64_t due_ms;
};

/* --- GET / --- */

static void host_header(const struct reconciler *r, const Fly__V1__App *app,
                        const Fly__V1__AppProcess *p, const struct vm *vm, struct vm_place *place)
{
    char local_name[FLY_NAME_SIZE + sizeof ".localhost"];

    (void)snprintf(local_name, sizeof local_name, "%.63s.localhost", app->name);
    ingress_find(r->f->config.platform->ingress, vm, place);
    const char *scheme = strstr(place->url, "://");
    const char *name = p->probe_host[0] != '\0' ? p->probe_host
                       : scheme != NULL         ? scheme + strlen("://")
                       : app->current == NULL   ? local_name
                                                : "localhost";
    char copy[sizeof place->url];
    (void)snprintf(copy, sizeof copy, "%.*s", (int)strcspn(name, "/\r\n"), name);
    memcpy(place->url, copy, sizeof copy);
}

static void probe(struct pass *pass, const struct led_slice *slice, const struct app_share *share,
                  const Fly__V1__AppProcess *p, struct probe *state)
{
    size_t count = 0;
    const struct vm *vms = local_vms(slice, share->app->name, share->app->owner, &count);
    struct vm_place place = {.waits = false};
    size_t chosen = count;

    for (size_t i = 0; p != NULL && i < count; i++) {
        const Fly__V1__AppReplica *replica = share->replicas[i];
        if (app_process_is(p, replica->release, replica->digest) &&
            app_vm_state(replica->vm) == APP_REPLICA_HEALTHY &&
            (chosen == count || strcmp(state->vm, replica->vm->id) == 0)) {
            chosen = i;
        }
    }
    if (p == NULL || chosen == count) {
        probe_reset(state);
        return;
    }
    host_header(pass->r, share->app, p, &vms[chosen], &place);
    Fly__V1__Vm target = *share->replicas[chosen]->vm;
    target.address = (char *)directory_dial_host(pass->r->f->config.directory, target.address);
    const enum probe_subject subject = share->app->current == NULL   ? PROBE_FIRST
                                       : p == app_probed(share->app) ? PROBE_NEXT
                                                                     : PROBE_PREVIOUS;
    pass->due_ms =
        earlier_ms(pass->due_ms, probe_step(state, &target, place.url, subject, pass->now.boot_ms));
}

static void probe_both(struct pass *pass, struct app_entry *entry, const struct led_slice *slice,
                       const struct app_share *share)
{
    const Fly__V1__App *app = entry->app;
    const Fly__V1__AppProcess *next = app_probed(app);
    const Fly__V1__AppProcess *old =
        next != NULL && app->rollout->compares ? app_process_named(app->current, next->name) : NULL;

    if (next != NULL || entry->progress != NULL) {
        probe(pass, slice, share, old != NULL && old->web ? old : NULL,
              &progress_of(entry)->probes[0]);
        probe(pass, slice, share, next, &progress_of(entry)->probes[1]);
    }
}

/* --- one app --- */

static void finish_revival(struct reconciler *r, struct app_entry *entry)
{
    struct app_progress *progress = entry->progress;

    if (progress != NULL && progress->calls == 0) {
        if (entry->revives && progress->reviving == entry->version && !progress->failed) {
            entry->revives = false;
            table_touch(&r->table);
        }
        progress->reviving = 0;
        progress->failed = false;
    }
}

static bool is_evacuated(const struct reconciler *r, const struct app_share *share)
{
    return r->evacuating && !share->standby &&
           app_slots(share->app, NULL, share->slice, SLOTS_ACTIVE) > 0;
}

/* Tells the keepers of the stopping replicas that a successor waits. The host repeats that instead
 * of reading their answers. */
static void hurry(struct pass *pass, struct app_progress *progress, const struct app_share *share)
{
    const bool is_due = pass->now.boot_ms >= progress->hurry_due_ms;
    uint64_t id = 0;

    for (size_t i = 0; is_due && i < share->replica_count; i++) {
        const Fly__V1__Vm *vm = share->replicas[i]->vm;
        if (app_vm_state(vm) == APP_REPLICA_STOPPING && vmid_parse(vm->id, &id)) {
            log_pages_order(pass->r->f->config.platform->logs, id, "hurry");
        }
    }
    progress->hurry_due_ms = is_due ? pass->now.boot_ms + HURRY_MS : progress->hurry_due_ms;
    pass->due_ms = earlier_ms(pass->due_ms, progress->hurry_due_ms);
}

/* Returns whether the coordinator should look at the app. */
static bool step(struct pass *pass, struct app_entry *entry, const struct led_slice *slice,
                 bool may_call)
{
    struct reconciler *r = pass->r;
    const struct app_share share =
        progress_share(r, entry, slice, pass->host, &pass->pool, pass->now.boot_ms);
    const bool own = !share.standby;
    struct app_actions actions;
    bool all = true;

    app_host_step(&share, &actions);
    if (own && (entry->progress != NULL || share.replica_count > 0 ||
                app_slots(entry->app, NULL, share.slice, SLOTS_ACTIVE) > 0)) {
        observations_note(&progress_of(entry)->observations, &share, pass->now.boot_ms);
        times_put(r->times, entry->app, "host",
                  observations_encode(&entry->progress->observations));
    }
    if (own) {
        probe_both(pass, entry, slice, &share);
    }
    if (own && pass->host != NULL) {
        pass->due_ms =
            earlier_ms(pass->due_ms, actions_watch_starts(r, entry, &share, pass->now.boot_ms));
    }
    if (own && pass->host != NULL && actions.awaited) {
        hurry(pass, progress_of(entry), &share);
    }
    if (may_call && pass->host != NULL && actions.order_count > 0) {
        pass->due_ms =
            earlier_ms(pass->due_ms, actions_order(r, entry, &actions, pass->now.boot_ms));
    }
    for (size_t i = 0; i < actions.count; i++) {
        const enum app_action_kind kind = actions.list[i].kind;
        const bool needs_agent = kind == APP_FETCH || kind == APP_LAUNCH;
        all = (may_call || kind == APP_FETCH) && (pass->host != NULL || !needs_agent) &&
              actions_run(r, entry, &actions.list[i], pass->host, pass->now) && all;
    }
    if (own) {
        const int64_t retry_ms =
            progress_pace_retries(entry, actions.refused, share.retries && all, pass->now.boot_ms);
        pass->due_ms = earlier_ms(pass->due_ms, retry_ms);
    }
    if (own && may_call && entry->revives && actions.revived && all) {
        progress_of(entry)->reviving = entry->version;
        finish_revival(r, entry);
    }
    if (own && may_call && entry->sweeps && !actions.retires && pass->host != NULL &&
        !app_is_unmanaged(entry->app) && (entry->progress == NULL || entry->progress->calls == 0)) {
        actions_sweep(r, entry, share.slice);
    }
    return actions.attention || is_evacuated(r, &share);
}

/* Unlike a launch, a removal is harmless if a crash then brings back the previous record. */
static void remove_surplus(struct pass *pass, struct app_entry *entry)
{
    struct reconciler *r = pass->r;
    struct app_actions actions = {.count = 0};

    for (size_t i = 0; i < r->led_count && progress_of(entry)->calls == 0; i++) {
        if (r->led[i].tag == r->f->config.tag && local_may_act(r, &r->led[i])) {
            const struct app_share share =
                progress_share(r, entry, &r->led[i], pass->host, &pass->pool, pass->now.boot_ms);
            app_host_step(&share, &actions);
        }
    }
    for (size_t i = 0; i < actions.count && entry->progress->retry_ms <= pass->now.boot_ms; i++) {
        if (actions.list[i].kind == APP_STOP || actions.list[i].kind == APP_DESTROY) {
            (void)actions_run(r, entry, &actions.list[i], pass->host, pass->now);
        }
    }
}

static void set_attention(struct reconciler *r, struct app_entry *entry, bool attention)
{
    struct app_host_state *state = app_host_state(r->f);

    state->attention_is_new =
        state->attention_is_new || (attention && !progress_of(entry)->attention);
    progress_of(entry)->attention = attention;
}

bool shares_attention_is_new(const struct reconciler *r)
{
    return app_host_state(r->f)->attention_is_new;
}

void shares_attention_was_sent(struct reconciler *r)
{
    app_host_state(r->f)->attention_is_new = false;
}

static void look_at(struct pass *pass, struct app_entry *entry)
{
    struct reconciler *r = pass->r;
    struct app_host_state *state = app_host_state(r->f);
    const int64_t now_ms = pass->now.boot_ms;
    const int64_t waited_ms = earlier_ms(now_ms - state->records_ms, DISK_WAIT_MAX_MS);
    bool attention = run_notes_review(r->f, entry->app, now_ms) ||
                     r->standby->needs_attention(r->f, entry->app) ||
                     (r->evacuating && groups_miss_shutdown(entry->app, r->f->config.tag));

    /* A failed host starts nothing, and must still tell the coordinator which replicas have ended.
     */
    if (!table_is_durable(&r->table, entry) && !*r->f->config.platform->disk_failed) {
        if (attention) { /* a lease may depend on it, also while the disk is full */
            set_attention(r, entry, true);
        }
        pass->due_ms = earlier_ms(pass->due_ms, now_ms + DISK_POLL_MS + waited_ms / 16);
        state->awaits_disk = true;
        if (waited_ms >= DISK_FULL_MS) {
            remove_surplus(pass, entry);
        }
        return;
    }
    finish_revival(r, entry);
    pass->due_ms = earlier_ms(pass->due_ms, progress_tidy(entry, now_ms));
    const struct app_progress *progress = entry->progress;
    const bool pauses = progress != NULL && progress->retry_ms > now_ms;
    const bool may_call = progress == NULL || (progress->calls == 0 && !pauses);
    pass->due_ms = pauses ? earlier_ms(pass->due_ms, progress->retry_ms) : pass->due_ms;
    for (size_t i = 0; i < r->led_count; i++) {
        if (local_may_act(r, &r->led[i])) {
            attention = step(pass, entry, &r->led[i], may_call) || attention;
        }
    }
    attention = attention || (entry->app->entrances != NULL && progress_finds_open(entry));
    if (attention || entry->progress != NULL) {
        set_attention(r, entry, attention);
    }
    progress_free_if_done(entry, now_ms);
}

void shares_turn(struct reconciler *r, struct owner_now now)
{
    struct app_host_state *state = app_host_state(r->f);
    struct pass pass = {.r = r, .now = now, .due_ms = INT64_MAX};
    struct pool host_pool = {0};

    if (state->shares_seen == r->shares_version && state->records_seen == r->table.changes &&
        now.boot_ms < state->shares_ms) {
        return;
    }
    if (r->table.count > 0) {
        local_refresh(r, now.boot_ms);
    }
    state->shares_seen = r->shares_version;
    state->records_ms = state->records_seen != r->table.changes ? now.boot_ms : state->records_ms;
    state->records_seen = r->table.changes;
    state->awaits_disk = false;
    pass.host = r->table.count > 0 ? local_host(r, &host_pool) : NULL;
    for (size_t i = 0; i < r->table.count && r->led_count > 0; i++) {
        look_at(&pass, r->table.entries[i]);
        pool_free(&pass.pool);
    }
    state->shares_ms = pass.due_ms;
    pool_free(&host_pool);
}
