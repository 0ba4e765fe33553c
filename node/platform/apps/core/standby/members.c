#include "node/platform/apps/core/standby/members.h"

#include <string.h>

#include "node/platform/apps/core/standby/mirror.h"
#include "node/platform/apps/core/standby/pause.h"
#include "node/platform/apps/core/standby/regroup.h"
#include "node/platform/apps/core/standby/standbys.h"
#include "node/platform/apps/core/unit.h"
#include "proto/base/check.h"
#include "proto/model/service.h"

static const Fly__V1__App *database_of(const Fly__V1__App *app, const struct app_view *v,
                                       const Fly__V1__StandbyMember *member)
{
    return app_catalog_find(&v->catalog, app->owner, member->app);
}

static bool has_volume(const Fly__V1__AppStandby *entry, const char *volume)
{
    return app_names_include(entry->volumes, entry->n_volumes, volume);
}

/* --- joining --- */

static bool may_join(const Fly__V1__App *app, const Fly__V1__App *database, const char *volume)
{
    return database->rollout == NULL && database->restoring == NULL && !database->unmanaged &&
           !groups_cover(app, volume) && !groups_cover(database, volume);
}

bool members_are_missing(const Fly__V1__App *app, const struct app_view *v)
{
    struct database_list claimed;

    unit_find_claimed(&v->catalog, app, &claimed);
    for (size_t i = 0; i < claimed.count; i++) {
        const Fly__V1__App *database = claimed.apps[i];
        const Fly__V1__AppProcess *server = database->current->processes[0];
        for (size_t k = 0; k < server->n_volumes; k++) {
            if (server->count > 0 && !app_is_stopped(database, server) &&
                may_join(app, database, server->volumes[k]) &&
                standbys_have_spare_host(v, server->slice)) {
                return true;
            }
        }
    }
    return false;
}

static bool has_run(const struct app_view *v, const Fly__V1__App *database)
{
    for (size_t i = 0; i < v->database_report_count; i++) {
        const Fly__V1__AppReport *report = v->database_reports[i];
        const struct app_view own = {.replicas = report->replicas,
                                     .replica_count = report->n_replicas};
        if (strcmp(report->name, database->name) == 0 &&
            regroup_has_run(&own, database->current->processes[0])) {
            return true;
        }
    }
    return false;
}

void members_add_uncovered(const Fly__V1__App *app, const struct app_view *v,
                           struct volume_names *group)
{
    struct database_list claimed;
    size_t count = 0;

    for (size_t i = 0; i < app->n_standbys; i++) {
        count += app->standbys[i]->n_members;
    }
    unit_find_claimed(&v->catalog, app, &claimed);
    for (size_t i = 0; i < claimed.count; i++) {
        const Fly__V1__App *database = claimed.apps[i];
        const Fly__V1__AppProcess *server = database->current->processes[0];
        if (server->slice != group->slice || count + server->n_volumes > DRAFT_MEMBERS_MAX ||
            !has_run(v, database)) {
            continue;
        }
        for (size_t k = 0; k < server->n_volumes; k++) {
            if (may_join(app, database, server->volumes[k]) &&
                groups_add_name(group, server->volumes[k])) {
                count++;
            }
        }
    }
}

/* A volume may come from another group of the app. NULL: the volume is the app's own. */
static const char *find_database(const Fly__V1__App *app, const struct database_list *claimed,
                                 const char *volume)
{
    for (size_t i = 0; i < app->n_standbys; i++) {
        if (unit_member_of(app->standbys[i], volume) != NULL) {
            return unit_member_of(app->standbys[i], volume);
        }
    }
    for (size_t i = 0; i < claimed->count && unit_volume_user(app, volume) == NULL; i++) {
        if (unit_volume_user(claimed->apps[i], volume) != NULL) {
            return claimed->apps[i]->name;
        }
    }
    return NULL;
}

static void set_members(struct app_draft *d, Fly__V1__AppStandby *entry,
                        const struct database_list *claimed)
{
    const size_t first = d->member_count;

    for (size_t i = 0; i < entry->n_volumes; i++) {
        const char *database = find_database(&d->app, claimed, entry->volumes[i]);
        if (database != NULL && d->member_count < FLY_ARRAY_COUNT(d->members)) {
            Fly__V1__StandbyMember *member = &d->members[d->member_count];
            *member = (Fly__V1__StandbyMember)FLY__V1__STANDBY_MEMBER__INIT;
            member->app = (char *)(uintptr_t)database;
            member->volume = entry->volumes[i];
            d->member_pointers[d->member_count++] = member;
        }
    }
    entry->members = d->member_pointers + first;
    entry->n_members = d->member_count - first;
    entry->members_epoch = entry->n_members > 0 ? entry->epoch : 0;
}

void members_record(struct app_draft *d, const struct app_view *v, Fly__V1__AppStandby *entry)
{
    struct database_list claimed;

    unit_find_claimed(&v->catalog, &d->app, &claimed);
    set_members(d, entry, &claimed);
}

const char *members_left_behind(const Fly__V1__App *app, const struct app_view *v,
                                const Fly__V1__AppStandby *entry, size_t count)
{
    const char *volume = groups_left_behind(app, entry, count);

    for (size_t i = 0; volume == NULL && i < entry->n_members; i++) {
        const Fly__V1__App *database = database_of(app, v, entry->members[i]);
        volume = database != NULL ? groups_left_behind(database, entry, count) : NULL;
    }
    return volume;
}

static const Fly__V1__AppProcess *find_tied(const Fly__V1__App *app,
                                            const Fly__V1__AppStandby *entry)
{
    const Fly__V1__AppRelease *release = app != NULL ? app_target(app) : NULL;
    const Fly__V1__AppProcess *found = NULL;

    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        if (!groups_carry(release, entry, p)) {
            continue;
        }
        if (p->machine[0] != '\0') {
            return p;
        }
        found = service_has_shared_network(p->service) ? p : found;
    }
    return found;
}

const Fly__V1__AppProcess *members_find_tied(const Fly__V1__App *app, const struct app_view *v,
                                             const Fly__V1__AppStandby *entry)
{
    for (size_t i = 0; i < entry->n_members; i++) {
        const Fly__V1__AppProcess *p = find_tied(database_of(app, v, entry->members[i]), entry);
        if (p != NULL) {
            return p;
        }
    }
    return find_tied(app, entry);
}

/* --- leaving --- */

static bool have_followed(const Fly__V1__App *app, const struct app_view *v,
                          const Fly__V1__AppStandby *entry)
{
    for (size_t i = 0; i < entry->n_members; i++) {
        const Fly__V1__StandbyMember *member = entry->members[i];
        const Fly__V1__App *database = database_of(app, v, member);
        const Fly__V1__AppProcess *p = unit_volume_user(database, member->volume);
        if (has_volume(entry, member->volume) &&
            (database == NULL || (p != NULL && p->slice != entry->primary))) {
            return false;
        }
    }
    return true;
}

enum membership {
    MEMBER_STAYS,
    MEMBER_LEAVES,
    MEMBER_IS_REPLACED, /* a restore gives the database another copy of the volume */
};

static enum membership judge(const Fly__V1__App *app, const struct app_view *v,
                             const Fly__V1__AppStandby *entry, const Fly__V1__StandbyMember *member)
{
    const Fly__V1__App *database = database_of(app, v, member);
    const Fly__V1__AppProcess *p = unit_volume_user(database, member->volume);
    struct database_list users;

    if (database == NULL) {
        return MEMBER_STAYS; /* its record has not reached this node yet */
    }
    if (database->restoring != NULL || (p != NULL && p->slice != entry->primary)) {
        return MEMBER_IS_REPLACED;
    }
    if (p == NULL || app->protection == NULL) {
        return MEMBER_LEAVES;
    }
    databases_users(&v->catalog, database, &users);
    const bool is_own = users.count == 1 && database_list_has(&users, app->name);
    const bool has_no_user = users.count == 0 && databases_kind(database) != NULL;
    /* Any other database first gets a protection of its own. */
    const bool is_waiting = !has_no_user && mirror_lacks_protection(database, app->protection);
    return is_own || is_waiting ? MEMBER_STAYS : MEMBER_LEAVES;
}

static bool is_steady(const Fly__V1__App *app, const struct app_view *v,
                      const Fly__V1__AppStandby *entry)
{
    for (size_t i = 0; i < entry->n_members; i++) {
        if (entry->standby == 0 || !has_volume(entry, entry->members[i]->volume) ||
            judge(app, v, entry, entry->members[i]) != MEMBER_STAYS) {
            return false;
        }
    }
    return !unit_awaits_members(entry);
}

bool members_are_steady(const Fly__V1__App *app, const struct app_view *v)
{
    for (size_t i = 0; i < app->n_standbys && v->catalog.count > 0; i++) {
        if (!unit_is_mirror(app->standbys[i]) && !is_steady(app, v, app->standbys[i])) {
            return false;
        }
    }
    return true;
}

static void drop_leavers(struct app_draft *d, const struct app_view *v, Fly__V1__AppStandby *entry)
{
    const struct app_host *primary = view_host(v, entry->primary);
    struct volume_names staying = {.count = 0};
    const char *leaver = NULL;
    bool is_replaced = false;

    for (size_t i = 0; i < entry->n_members; i++) {
        const Fly__V1__StandbyMember *member = entry->members[i];
        is_replaced = is_replaced || (has_volume(entry, member->volume) &&
                                      judge(&d->app, v, entry, member) == MEMBER_IS_REPLACED);
    }
    for (size_t i = 0; i < entry->n_volumes; i++) {
        const Fly__V1__StandbyMember member = {
            .app = (char *)(uintptr_t)unit_member_of(entry, entry->volumes[i]),
            .volume = entry->volumes[i]};
        if (member.app == NULL || judge(&d->app, v, entry, &member) == MEMBER_STAYS) {
            (void)groups_add_name(&staying, entry->volumes[i]);
        } else {
            leaver = entry->volumes[i];
        }
    }
    if (is_replaced && (primary->forgotten || primary->departed)) {
        pause_standby(d, v, entry, true);
        return;
    }
    if (leaver == NULL || !regroup_is_safe(&d->app, v, entry)) {
        return;
    }
    if (staying.count == 0) {
        entry_turn_off(entry);
    } else if (!regroup_set(d, entry, &staying)) {
        return;
    }
    (void)draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, v->wall_ms, "",
                      "removed volume %s from the standby", leaver);
}

static bool lists_former_member(const Fly__V1__AppStandby *entry)
{
    for (size_t i = 0; i < entry->n_members; i++) {
        if (!has_volume(entry, entry->members[i]->volume)) {
            return true;
        }
    }
    return false;
}

static void plan_entry(struct app_draft *d, const struct app_view *v, Fly__V1__AppStandby *entry)
{
    if (unit_awaits_members(entry)) {
        if (!have_followed(&d->app, v, entry)) {
            return;
        }
        entry->members_epoch = entry->epoch;
        d->changed = true;
    }
    if (entry->standby != 0) {
        drop_leavers(d, v, entry);
    }
    if (entry->standby == 0) {
        entry->n_members = 0;
        entry->members_epoch = 0;
        d->changed = true;
    } else if (lists_former_member(entry)) {
        set_members(d, entry, &(struct database_list){.count = 0});
        d->changed = true;
    }
}

void members_plan(struct app_draft *d, const struct app_view *v)
{
    for (size_t i = 0; i < d->app.n_standbys && v->catalog.count > 0; i++) {
        if (d->standbys[i].n_members > 0 && !unit_is_mirror(&d->standbys[i])) {
            plan_entry(d, v, &d->standbys[i]);
        }
    }
}
