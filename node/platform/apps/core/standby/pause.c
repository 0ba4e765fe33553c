#include "node/platform/apps/core/standby/pause.h"

#include "node/platform/apps/core/standby/hosts.h"
#include "node/platform/apps/core/standby/mirror.h"
#include "node/platform/apps/core/standby/regroup.h"
#include "node/platform/apps/core/standby/standbys.h"
#include "node/platform/apps/core/unit.h"

void pause_standby(struct app_draft *d, const struct app_view *v, Fly__V1__AppStandby *entry,
                   bool is_lost)
{
    const Fly__V1__AppStandby before = *entry;
    uint64_t id = v->step_id;

    if (unit_is_mirror(entry)) {
        return; /* the group's app sees the restore, and drops the database's volumes */
    }
    entry_turn_off(entry);
    if (d->app.protection == NULL) { /* protection brings its standbys back by itself */
        entry->paused_interval_ms = before.interval_ms;
        entry->paused_failover_s = before.failover_s;
        entry->paused_max_loss_ms = before.max_loss_ms;
    }
    while (id == 0 || groups_entry(&d->app, id) != NULL) {
        id++;
    }
    entry->id = is_lost ? id : entry->id;
    (void)draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, v->wall_ms, "",
                      "ended the standby of volume %s for a restore", entry->volumes[0]);
}

static void drop_settings(struct app_draft *d, Fly__V1__AppStandby *entry)
{
    entry->paused_interval_ms = entry->paused_failover_s = entry->paused_max_loss_ms = 0;
    d->changed = true;
}

bool pause_forget(struct app_draft *d, const char *volume)
{
    bool found = false;

    for (size_t i = 0; i < d->app.n_standbys; i++) {
        Fly__V1__AppStandby *entry = &d->standbys[i];
        if (entry->paused_interval_ms != 0 &&
            app_names_include(entry->volumes, entry->n_volumes, volume)) {
            drop_settings(d, entry);
            found = true;
        }
    }
    return found;
}

static bool is_due(const Fly__V1__App *app, const struct app_view *v,
                   const Fly__V1__AppStandby *entry)
{
    return entry->paused_interval_ms != 0 && app->current != NULL && app->rollout == NULL &&
           app->restoring == NULL && !mirror_replaces_standbys(app, v);
}

static bool has_no_standby(const Fly__V1__App *app, const struct volume_names *names)
{
    for (size_t i = 0; i < names->count; i++) {
        if (groups_cover(app, names->names[i])) {
            return false;
        }
    }
    return true;
}

/* The entry's volumes on one host that the app still uses and that lack a standby, with those that
 * the restored release ties to them. False: there are none. */
static bool find_uncovered(const Fly__V1__App *app, const Fly__V1__AppStandby *entry,
                           struct volume_names *group)
{
    struct volume_names tied;

    group->count = 0;
    group->slice = 0;
    for (size_t i = 0; i < entry->n_volumes; i++) {
        if (!groups_find(app->current, entry->volumes[i], &tied) || tied.slice == 0 ||
            (group->count > 0 && tied.slice != group->slice) || !has_no_standby(app, &tied)) {
            continue;
        }
        group->slice = tied.slice;
        (void)groups_add_name(group, entry->volumes[i]);
        for (size_t k = 0; k < tied.count; k++) {
            (void)groups_add_name(group, tied.names[k]);
        }
    }
    return group->count > 0;
}

bool pause_is_steady(const Fly__V1__App *app, const struct app_view *v)
{
    struct volume_names group;

    for (size_t i = 0; i < app->n_standbys; i++) {
        if (is_due(app, v, app->standbys[i]) && (!find_uncovered(app, app->standbys[i], &group) ||
                                                 (view_host(v, group.slice)->away_ms == 0 &&
                                                  standbys_have_spare_host(v, group.slice)))) {
            return false;
        }
    }
    return true;
}

/* May move the draft's entries. False: not now. */
static bool resume(struct app_draft *d, const struct app_view *v, const Fly__V1__AppStandby *paused,
                   struct volume_names *group)
{
    Fly__V1__AppStandby trial = FLY__V1__APP_STANDBY__INIT;

    trial.volumes = group->names;
    trial.n_volumes = group->count;
    trial.primary = group->slice;
    const struct app_host *host =
        view_host(v, group->slice)->up != NULL ? hosts_for_standby(&d->app, v, &trial, "") : NULL;
    Fly__V1__AppStandby *entry = host != NULL ? regroup_open(d, v, group) : NULL;
    if (entry == NULL) {
        return false;
    }
    entry_pair(entry, host->slice, v->step_id);
    entry->interval_ms = paused->paused_interval_ms;
    entry->failover_s = paused->paused_failover_s;
    entry->max_loss_ms = paused->paused_max_loss_ms;
    entry->suspended = entry->failover_s != 0 && !v->has_store;
    (void)draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, v->wall_ms, "",
                      "put a new standby of volume %s on %s, after the restore", entry->volumes[0],
                      host->name);
    return true;
}

void pause_plan(struct app_draft *d, const struct app_view *v)
{
    struct volume_names group;

    for (size_t i = 0; i < d->app.n_standbys; i++) {
        const Fly__V1__AppStandby paused = d->standbys[i];
        if (is_due(&d->app, v, &paused) && find_uncovered(&d->app, &paused, &group)) {
            (void)resume(d, v, &paused, &group);
        }
    }
    for (size_t i = 0; i < d->app.n_standbys; i++) {
        if (is_due(&d->app, v, &d->standbys[i]) &&
            !find_uncovered(&d->app, &d->standbys[i], &group)) {
            drop_settings(d, &d->standbys[i]);
        }
    }
}
