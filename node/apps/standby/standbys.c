#include "node/apps/standby/standbys.h"

#include <stdio.h>
#include <string.h>

#include "node/apps/services/services.h"
#include "node/apps/standby/groups.h"
#include "node/standby/entry.h"

#define ABANDONED "abandoned the move of volume %s: "

enum { WITNESSES_MAX = 16, EVACUATION_TRIES = 3, EVACUATION_MS = 120000 };

static bool is_away(const struct app_view *v, uint32_t slice)
{
    const struct app_host *host = view_host(v, slice);

    return host->away_ms > 0 || host->forgotten;
}

bool standbys_are_steady(const Fly__V1__App *app, const struct app_view *v)
{
    for (size_t i = 0; i < app->n_standbys; i++) {
        if (!entry_is_steady(app->standbys[i], is_away(v, app->standbys[i]->primary)) ||
            !entry_suits_store(app->standbys[i], v->store)) {
            return false;
        }
    }
    return true;
}

const Fly__V1__StandbyReport *standbys_report(const struct app_host *host, uint64_t id)
{
    for (size_t i = 0; host->report != NULL && i < host->report->n_standbys; i++) {
        if (host->report->standbys[i]->id == id) {
            return host->report->standbys[i];
        }
    }
    return NULL;
}

static void repoint(struct app_draft *d, const Fly__V1__AppStandby *entry, Fly__V1__AppProcess *p)
{
    if (!groups_include(entry, p)) {
        return;
    }
    p->slice = entry->primary;
    for (size_t i = 0; i < d->app.n_slots; i++) {
        if (app_process_is(p, d->slots[i].release, d->slots[i].digest)) {
            d->slots[i].slice = entry->primary;
        }
    }
}

void standbys_repoint(struct app_draft *d, const Fly__V1__AppStandby *entry)
{
    const Fly__V1__App *app = &d->app;

    for (size_t i = 0; app->current != NULL && i < app->current->n_processes; i++) {
        Fly__V1__AppProcess *p = &d->current.processes[i];
        repoint(d, entry, p);
        if (groups_include(entry, p)) {
            services_hold(d, p);
        }
    }
    for (size_t i = 0; app->rollout != NULL && i < app->rollout->release->n_processes; i++) {
        repoint(d, entry, &d->next.processes[i]);
    }
    if (app->rollout != NULL && app->rollout->command != NULL) {
        repoint(d, entry, &d->command);
    }
    d->changed = true;
}

static size_t recent_failures(const Fly__V1__App *app, const struct app_view *v,
                              const Fly__V1__AppStandby *entry)
{
    char prefix[APP_TEXT_SIZE];
    size_t count = 0;

    (void)snprintf(prefix, sizeof prefix, ABANDONED, entry->volumes[0]);
    for (size_t i = 0; i < app->n_history; i++) {
        count += app->history[i]->time_ms > v->wall_ms - EVACUATION_MS &&
                 strncmp(app->history[i]->text, prefix, strlen(prefix)) == 0;
    }
    return count;
}

/* A failover would lose the last interval, so a primary that shuts down hands over first. */
static bool evacuates(const struct app_draft *d, const struct app_view *v,
                      const Fly__V1__AppStandby *entry)
{
    const Fly__V1__AppHostReport *primary = view_host(v, entry->primary)->up;
    const struct app_host *standby = view_host(v, entry->standby);
    const Fly__V1__StandbyReport *report = standbys_report(standby, entry->id);

    return groups_evacuate(entry) && entry->move == 0 && d->app.rollout == NULL &&
           primary != NULL && primary->evacuating && standby->up != NULL &&
           !standby->up->evacuating && report != NULL && entry_can_promote(entry, report) &&
           recent_failures(&d->app, v, entry) < EVACUATION_TRIES;
}

static void plan_entry(struct app_draft *d, const struct app_view *v, Fly__V1__AppStandby *entry)
{
    struct entry_witness witnesses[WITNESSES_MAX];
    struct entry_view view = {.witnesses = witnesses,
                              .primary_away = is_away(v, entry->primary),
                              .random = v->step_id,
                              .store = v->store};
    const char *from = view_host(v, entry->primary)->name;

    for (size_t i = 0; i < v->host_count && view.count < WITNESSES_MAX; i++) {
        const struct app_host *host = &v->hosts[i];
        const Fly__V1__StandbyReport *report = standbys_report(host, entry->id);
        if (report != NULL) {
            witnesses[view.count++] =
                (struct entry_witness){host->slice, host_acts(host, &d->app), report};
        }
    }
    const enum entry_change change = entry_plan(entry, &view);
    const char *to = view_host(v, entry->primary)->name;
    d->changed = d->changed || change != ENTRY_UNCHANGED;
    if (change == ENTRY_UNCHANGED && evacuates(d, v, entry)) {
        entry->move = v->step_id;
        (void)draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, v->wall_ms, "",
                          "began to move volume %s, because %s is shutting down", entry->volumes[0],
                          from);
    } else if (change == ENTRY_SUSPENDED || change == ENTRY_RESUMED) {
        (void)draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, v->wall_ms, "",
                          change == ENTRY_RESUMED
                              ? "resumed the failover of volume %s"
                              : "suspended the failover of volume %s, until three nodes use etcd",
                          entry->volumes[0]);
    } else if (change == ENTRY_MOVE_FAILED) {
        (void)draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, v->wall_ms, "",
                          ABANDONED "%s", entry->volumes[0], entry->failure);
    } else if (change == ENTRY_MOVED || change == ENTRY_PROMOTED) {
        standbys_repoint(d, entry);
        (void)draft_event(
            d, FLY__V1__APP_EVENT_KIND__APP_EVENT_MOVED, v->wall_ms, "",
            change == ENTRY_MOVED
                ? "moved volume %s to %s from %s"
                : "promoted the standby of volume %s on %s, because %s is unreachable",
            entry->volumes[0], to, from);
    }
}

void standbys_plan(struct app_draft *d, const struct app_view *v)
{
    for (size_t i = 0; i < d->app.n_standbys; i++) {
        plan_entry(d, v, &d->standbys[i]);
    }
}

void standbys_end(struct app_draft *d)
{
    for (size_t i = 0; i < d->app.n_standbys; i++) {
        entry_turn_off(&d->standbys[i]);
    }
}
