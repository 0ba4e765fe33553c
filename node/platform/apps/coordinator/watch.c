#include "node/platform/apps/coordinator/watch.h"

#include <stdlib.h>
#include <string.h>

#include "node/platform/apps/coordinator/feature_state.h"
#include "node/platform/apps/coordinator/operation.h"
#include "node/platform/apps/core/adopt.h"
#include "node/platform/apps/core/decide/plan.h"
#include "node/platform/apps/core/services/services.h"
#include "node/platform/apps/core/tombstone.h"
#include "node/platform/apps/core/unit_records.h"
#include "node/platform/apps/records/app_names.h"
#include "node/platform/apps/records/members.h"
#include "node/platform/apps/records/shared_state.h"
#include "node/platform/apps/records/store.h"
#include "node/platform/apps/records/stored_times.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/clock_watch.h"
#include "proto/base/id.h"

enum {
    PAUSE_MS = 5,  /* between two looks, plus a sixteenth of the time since the last change */
    HASTE_MS = 10, /* between two looks while programs change */
    ROLLOUT_PAUSE_MAX_MS = 500,
    PAUSE_MAX_MS = 5000,
    ADOPTION_PAUSE_MS = 2000,
    ATTENTION_MS = 12000, /* longer than the pause between two syncs of an idle node */
    PLANS_MAX = 16,       /* at a time */
    STRAYS_MAX = 4096,
};

struct app_watch {
    struct fly_list link;
    char name[FLY_NAME_SIZE];
    char owner[FLY_SUBJECT_SIZE];
    struct app_entry *entry; /* NULL: the app has no record */
    struct app_timers timers;
    int64_t changed_ms;
    int64_t began_ms;     /* of the latest look */
    int64_t attention_ms; /* until when a host's request lasts */
    int64_t due_ms;
    bool planning;
};

static struct app_watch *watch_of(struct reconciler *r, const char *name, const char *owner,
                                  int64_t now_ms)
{
    struct app_coordinator_state *state = app_coordinator_state(r->f);
    struct app_entry *entry = table_find(&r->table, name, owner);
    struct app_watch *w = entry != NULL ? entry->watch : NULL;
    size_t strays = 0;

    for (struct fly_list *at = state->watches.next; w == NULL && at != &state->watches;
         at = at->next) {
        struct app_watch *one = FLY_CONTAINER(at, struct app_watch, link);
        strays += one->entry == NULL;
        if (one->entry == NULL && strcmp(one->name, name) == 0 && strcmp(one->owner, owner) == 0) {
            w = one;
        }
    }
    if (w == NULL && (entry != NULL || strays < STRAYS_MAX)) {
        w = calloc(1, sizeof *w);
        FLY_CHECK(w != NULL);
        (void)fly_copy_string(w->name, sizeof w->name, name);
        (void)fly_copy_string(w->owner, sizeof w->owner, owner);
        w->changed_ms = w->due_ms = now_ms;
        fly_list_append(&state->watches, &w->link);
        state->watches_ms = now_ms;
        if (entry != NULL) {
            times_get_rollout(r->times, entry->app, now_ms, &w->timers);
        }
    }
    if (w != NULL && entry != NULL) {
        w->entry = entry;
        entry->watch = w;
    }
    return w;
}

static void drop(struct app_watch *w)
{
    if (w->entry != NULL) {
        w->entry->watch = NULL;
    }
    fly_list_drop(&w->link);
    free(w);
}

void watch_attend(struct reconciler *r, Fly__V1__AppKey *const *keys, size_t count, int64_t now_ms)
{
    for (size_t i = 0; i < count && r->coordinates; i++) {
        struct app_watch *w = fly_name_ok(keys[i]->name) && fly_name_ok(keys[i]->owner)
                                  ? watch_of(r, keys[i]->name, keys[i]->owner, now_ms)
                                  : NULL;
        if (w != NULL) {
            w->changed_ms = w->attention_ms <= now_ms ? now_ms : w->changed_ms;
            w->due_ms = app_coordinator_state(r->f)->watches_ms = now_ms;
            w->attention_ms = now_ms + ATTENTION_MS;
        }
    }
}

static bool is_steady(struct reconciler *r, const Fly__V1__App *app, int64_t now_ms)
{
    struct pool pool = {0};
    struct app_view view = {.store = store_outlook(r, app), .boot_ms = now_ms};

    view.catalog = table_catalog(&r->table);
    view.hosts = members_hosts(r, app, now_ms, &pool, &view.host_count);
    app_names_describe(r->f, &view);
    const bool steady = app_is_steady(app, &view);
    pool_free(&pool);
    return steady;
}

static void on_planned(struct reconciler *r, void *user, bool changed)
{
    struct app_watch *w = user;
    const struct app_entry *entry = table_find(&r->table, w->name, w->owner);
    const int64_t now_ms = fly_clock_boot_ms();

    w->planning = false;
    if (entry != NULL) {
        times_put_rollout(r->times, entry->app, &w->timers);
    }
    w->changed_ms = changed ? now_ms : w->changed_ms;
    if (!changed && w->due_ms == INT64_MAX && w->attention_ms <= now_ms &&
        (entry == NULL || is_steady(r, entry->app, now_ms))) {
        drop(w);
    } else if (changed || w->due_ms != INT64_MAX) {
        w->due_ms = now_ms;
    } else if (entry == NULL || app_is_unmanaged(entry->app)) {
        w->due_ms = now_ms + ADOPTION_PAUSE_MS;
    } else {
        w->due_ms = now_ms + earlier_ms(PAUSE_MS + (now_ms - w->changed_ms) / 16,
                                        entry->app->rollout != NULL || w->timers.recovering != 0
                                            ? ROLLOUT_PAUSE_MAX_MS
                                            : PAUSE_MAX_MS);
        const int64_t observed_ms = w->timers.healthy_ms + APP_OBSERVE_MS;
        w->due_ms = observed_ms > w->began_ms ? earlier_ms(w->due_ms, observed_ms) : w->due_ms;
    }
    app_coordinator_state(r->f)->watches_ms = now_ms;
}

static void wake(struct reconciler *r, const Fly__V1__App *app, int64_t now_ms)
{
    struct app_watch *w = watch_of(r, app->name, app->owner, now_ms);

    w->changed_ms = w->due_ms = app_coordinator_state(r->f)->watches_ms = now_ms;
}

/* A record of a unit may need a step because another record has changed. */
static void scan_unit(struct reconciler *r, const Fly__V1__App *app, int64_t now_ms)
{
    const struct app_catalog catalog = table_catalog(&r->table);
    struct unit_records unit;

    unit_records_find(&catalog, app, &unit);
    for (size_t i = 0; i < unit.count; i++) {
        if (!is_steady(r, unit.apps[i], now_ms)) {
            wake(r, unit.apps[i], now_ms);
        }
    }
}

/* Looks only at the records that have changed, unless membership has, and at old tombstones. */
static void scan(struct reconciler *r, int64_t now_ms)
{
    struct app_coordinator_state *state = app_coordinator_state(r->f);
    const bool all = state->scanned_members != r->members_version;
    const struct timeline timeline = clock_watch_timeline();

    for (size_t i = 0; i < r->table.count; i++) {
        struct app_entry *entry = r->table.entries[i];
        const bool has_news = all || entry->version > state->scanned_version;
        if ((has_news && !is_steady(r, entry->app, now_ms)) ||
            (entry->watch == NULL && tombstone_is_due(entry->app, &timeline))) {
            wake(r, entry->app, now_ms);
        }
        if (entry->version > state->scanned_version) {
            scan_unit(r, entry->app, now_ms);
        } else if (!all && unit_records_matter(entry->app) && !is_steady(r, entry->app, now_ms)) {
            wake(r, entry->app, now_ms);
        }
    }
    state->scanned_records = r->table.changes;
    state->scanned_version = r->table.version;
    state->scanned_members = r->members_version;
}

/* A program somewhere has changed, which may be what a rollout waits for. */
static void hasten_rollouts(struct reconciler *r)
{
    struct app_coordinator_state *state = app_coordinator_state(r->f);

    state->watched_programs = names_version(r->f->config.platform->names);
    for (struct fly_list *at = state->watches.next; at != &state->watches; at = at->next) {
        struct app_watch *w = FLY_CONTAINER(at, struct app_watch, link);
        if (w->entry != NULL && (w->entry->app->rollout != NULL || services_wait(w->entry->app))) {
            w->due_ms = earlier_ms(w->due_ms, w->began_ms + HASTE_MS);
            state->watches_ms = earlier_ms(state->watches_ms, w->due_ms);
        }
    }
}

void watch_turn(struct reconciler *r, int64_t now_ms)
{
    struct app_coordinator_state *state = app_coordinator_state(r->f);
    size_t planning = 0;

    if (r->coordinates && (state->scanned_records != r->table.changes ||
                           state->scanned_members != r->members_version)) {
        scan(r, now_ms);
    }
    if (state->watched_programs != names_version(r->f->config.platform->names)) {
        hasten_rollouts(r);
    }
    if (now_ms < state->watches_ms) {
        return;
    }
    state->watches_ms = INT64_MAX;
    for (struct fly_list *at = state->watches.next; at != &state->watches; at = at->next) {
        planning += FLY_CONTAINER(at, struct app_watch, link)->planning;
    }
    for (struct fly_list *at = state->watches.next, *next = NULL; at != &state->watches;
         at = next) {
        struct app_watch *w = FLY_CONTAINER(at, struct app_watch, link);
        next = at->next;
        if (w->planning) {
            continue;
        }
        if (!r->coordinates) {
            drop(w);
        } else if (w->due_ms > now_ms) {
            state->watches_ms = earlier_ms(state->watches_ms, w->due_ms);
        } else if (planning < PLANS_MAX) {
            planning++;
            w->planning = true;
            w->began_ms = now_ms;
            w->due_ms = INT64_MAX;   /* a scan that finds news meanwhile lowers it */
            fly_list_drop(&w->link); /* to the end, so that every app gets its turn */
            fly_list_append(&state->watches, &w->link);
            operation_plan(r, w->name, w->owner, &w->timers, on_planned, w);
        }
    }
}

void watch_close(struct reconciler *r)
{
    struct app_coordinator_state *state = app_coordinator_state(r->f);

    for (struct fly_list *at = state->watches.next, *next = NULL; at != &state->watches;
         at = next) {
        next = at->next;
        drop(FLY_CONTAINER(at, struct app_watch, link));
    }
}
