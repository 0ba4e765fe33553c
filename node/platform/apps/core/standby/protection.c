#include "node/platform/apps/core/standby/protection.h"

#include "node/platform/apps/core/standby/hosts.h"
#include "node/platform/apps/core/standby/inherit.h"
#include "node/platform/apps/core/standby/members.h"
#include "node/platform/apps/core/standby/mirror.h"
#include "node/platform/apps/core/standby/regroup.h"
#include "node/platform/apps/core/standby/standbys.h"
#include "node/platform/apps/core/unit.h"
#include "proto/model/takeover.h"

struct work {
    struct app_draft *d;
    const struct app_view *v;
    char *const *found;
    size_t found_count;
};

static bool is_active(const Fly__V1__App *app)
{
    return app->protection != NULL && !app->protection->paused && app->current != NULL &&
           app->restoring == NULL;
}

bool protection_wants(const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    return is_active(app) && p->slice != 0 && p->count > 0 && !app_is_stopped(app, p);
}

bool protection_is_split(const Fly__V1__App *app, const Fly__V1__AppStandby *entry)
{
    for (size_t i = 0; i < app->n_standbys && entry->standby != 0; i++) {
        const Fly__V1__AppStandby *other = app->standbys[i];
        if (other != entry && other->standby != 0 && other->primary == entry->primary) {
            return true;
        }
    }
    return false;
}

static bool lacks_standby(const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; i < p->n_volumes; i++) {
        if (!groups_cover(app, p->volumes[i])) {
            return true;
        }
    }
    return false;
}

static bool lacks_failover(const struct app_view *v, const Fly__V1__AppStandby *entry)
{
    return v->store == ENTRY_STORE_LASTS && entry->interval_ms != 0 && entry->failover_s == 0 &&
           view_host(v, entry->primary)->away_ms == 0;
}

static bool lacks_sync(const Fly__V1__App *app, const struct app_view *v,
                       const Fly__V1__AppStandby *entry)
{
    return app->protection->sync && !entry->sync && entry_failover_s(entry) != 0 &&
           entry->fence == 0 && view_host(v, entry->primary)->away_ms == 0;
}

const Fly__V1__App *protection_joining_sync_database(const Fly__V1__App *app,
                                                     const struct app_view *v)
{
    struct database_list claimed;
    const Fly__V1__App *found = NULL;

    unit_find_claimed(&v->catalog, app, &claimed);
    for (size_t i = 0; i < claimed.count; i++) {
        const Fly__V1__App *database = claimed.apps[i];
        for (size_t k = 0; k < database->n_standbys; k++) {
            if (mirror_must_keep_sync(database, database->standbys[k]) &&
                (found == NULL ||
                 takeover_seconds(database->protection) > takeover_seconds(found->protection))) {
                found = database;
            }
        }
    }
    return found;
}

static void follow_databases(struct app_draft *d, const struct app_view *v)
{
    const Fly__V1__App *database = protection_joining_sync_database(&d->app, v);

    if (database != NULL && !d->protection.sync) {
        inherit_sync(d, v, database->protection, NULL);
        (void)draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, v->wall_ms, "",
                          "made protection synchronous, because database %s joins the standby",
                          database->name);
    }
}

bool protection_is_steady(const Fly__V1__App *app, const struct app_view *v)
{
    if (!is_active(app) || mirror_replaces_standbys(app, v)) {
        return true;
    }
    for (size_t i = 0; i < app->n_standbys; i++) {
        if (lacks_failover(v, app->standbys[i]) || lacks_sync(app, v, app->standbys[i]) ||
            protection_is_split(app, app->standbys[i])) {
            return false;
        }
    }
    for (size_t i = 0; i < app->current->n_processes; i++) {
        const Fly__V1__AppProcess *p = app->current->processes[i];
        if (protection_wants(app, p) && lacks_standby(app, p) &&
            standbys_have_spare_host(v, p->slice)) {
            return false;
        }
    }
    if (!app->protection->sync && protection_joining_sync_database(app, v) != NULL) {
        return false;
    }
    return !members_are_missing(app, v);
}

/* Adds the host's volumes that exist and have no standby. False: one is about to be created, and
 * the processes would restart a second time for it. */
static bool add_uncovered(const struct work *w, struct volume_names *group)
{
    const Fly__V1__App *app = &w->d->app;

    for (size_t i = 0; i < app->current->n_processes; i++) {
        const Fly__V1__AppProcess *p = app->current->processes[i];
        for (size_t k = 0; p->slice == group->slice && k < p->n_volumes; k++) {
            char *volume = p->volumes[k];
            if (groups_cover(app, volume)) {
                continue;
            }
            if (regroup_has_run(w->v, p) || app_names_include(w->found, w->found_count, volume)) {
                (void)groups_add_name(group, volume);
            } else if (protection_wants(app, p)) {
                return false;
            }
        }
    }
    return true;
}

/* Adds the volumes of the host's groups. False: one of these cannot change now. */
static bool add_covered(const struct work *w, struct volume_names *group)
{
    const Fly__V1__App *app = &w->d->app;
    bool ok = true;

    for (size_t i = 0; i < app->n_standbys; i++) {
        const Fly__V1__AppStandby *entry = app->standbys[i];
        if (entry->standby == 0 || entry->primary != group->slice) {
            continue;
        }
        ok = ok && regroup_is_safe(app, w->v, entry);
        for (size_t k = 0; ok && k < entry->n_volumes; k++) {
            ok = groups_add_name(group, entry->volumes[k]);
        }
    }
    return ok;
}

static void create(const struct work *w, struct volume_names *group)
{
    Fly__V1__AppStandby trial = FLY__V1__APP_STANDBY__INIT;

    trial.volumes = group->names;
    trial.n_volumes = group->count;
    trial.primary = group->slice;
    const struct app_host *host = hosts_for_standby(&w->d->app, w->v, &trial, "");
    Fly__V1__AppStandby *entry = host != NULL ? regroup_open(w->d, w->v, group) : NULL;
    if (entry == NULL) {
        return;
    }
    members_record(w->d, w->v, entry);
    entry_pair(entry, host->slice, w->v->step_id);
    entry->interval_ms = w->d->protection.interval_ms;
    entry->max_loss_ms = w->d->protection.max_loss_ms;
    entry->failure = "";
    (void)draft_event(w->d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, w->v->wall_ms, "",
                      "put a standby of the volumes of %s on %s",
                      view_host(w->v, group->slice)->name, host->name);
}

static void extend(const struct work *w, Fly__V1__AppStandby *entry,
                   const struct volume_names *group)
{
    const char *first = group->names[entry->n_volumes];

    if (!regroup_set(w->d, entry, group)) {
        return;
    }
    members_record(w->d, w->v, entry);
    for (size_t i = 0; i < w->d->app.n_standbys; i++) {
        Fly__V1__AppStandby *other = &w->d->standbys[i];
        if (other != entry && other->standby != 0 && other->primary == entry->primary) {
            entry_turn_off(other);
        }
    }
    (void)draft_event(w->d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, w->v->wall_ms, "",
                      "added volume %s to the standby on %s", first,
                      view_host(w->v, entry->standby)->name);
}

static void cover_host(const struct work *w, const struct app_host *host)
{
    struct volume_names group = {.slice = host->slice};
    Fly__V1__AppStandby *entry = regroup_entry_on(w->d, host->slice);

    if (host->up == NULL || host->up->evacuating || !add_covered(w, &group) ||
        !add_uncovered(w, &group)) {
        return;
    }
    members_add_uncovered(&w->d->app, w->v, &group);
    if (entry == NULL && group.count > 0) {
        create(w, &group);
    } else if (entry != NULL && group.count > entry->n_volumes) {
        extend(w, entry, &group);
    }
}

void protection_plan(struct app_draft *d, const struct app_view *v, char *const *found,
                     size_t found_count)
{
    const struct work w = {d, v, found, found_count};

    if (!is_active(&d->app) || d->app.rollout != NULL || mirror_replaces_standbys(&d->app, v)) {
        return;
    }
    follow_databases(d, v);
    for (size_t i = 0; i < v->host_count; i++) {
        cover_host(&w, &v->hosts[i]);
    }
    for (size_t i = 0; i < d->app.n_standbys; i++) {
        if (lacks_failover(v, &d->standbys[i])) {
            d->standbys[i].failover_s = d->protection.failover_s;
            d->changed = true;
        }
        if (lacks_sync(&d->app, v, &d->standbys[i])) {
            inherit_sync_in_group(d, &d->standbys[i]);
            d->changed = true;
        }
    }
}
