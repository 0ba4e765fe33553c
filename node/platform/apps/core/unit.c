#include "node/platform/apps/core/unit.h"

#include <string.h>

/* --- entries --- */

bool unit_is_mirror(const Fly__V1__AppStandby *entry)
{
    return entry->leader[0] != '\0';
}

const Fly__V1__AppStandby *unit_find_mirror(const Fly__V1__App *app)
{
    for (size_t i = 0; i < app->n_standbys; i++) {
        if (unit_is_mirror(app->standbys[i])) {
            return app->standbys[i];
        }
    }
    return NULL;
}

const char *unit_member_of(const Fly__V1__AppStandby *entry, const char *volume)
{
    for (size_t i = 0; i < entry->n_members; i++) {
        if (strcmp(entry->members[i]->volume, volume) == 0) {
            return entry->members[i]->app;
        }
    }
    return NULL;
}

bool unit_covers_for(const Fly__V1__App *app, const char *volume)
{
    for (size_t i = 0; i < app->n_standbys; i++) {
        const Fly__V1__AppStandby *entry = app->standbys[i];
        const char *member = unit_member_of(entry, volume);
        const bool is_own =
            member != NULL ? strcmp(member, app->name) == 0 : !unit_is_mirror(entry);
        if (is_own && entry->standby != 0 &&
            app_names_include(entry->volumes, entry->n_volumes, volume)) {
            return true;
        }
    }
    return false;
}

static const Fly__V1__AppProcess *user_in(const Fly__V1__AppRelease *release, const char *volume)
{
    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        if (app_names_include(p->volumes, p->n_volumes, volume)) {
            return p;
        }
    }
    return NULL;
}

const Fly__V1__AppProcess *unit_volume_user(const Fly__V1__App *app, const char *volume)
{
    const Fly__V1__AppProcess *p = app != NULL ? user_in(app->current, volume) : NULL;

    return p != NULL || app == NULL ? p : user_in(app_target(app), volume);
}

bool unit_awaits_members(const Fly__V1__AppStandby *entry)
{
    return entry->n_members > 0 && entry->members_epoch != entry->epoch;
}

static bool leads(const Fly__V1__AppStandby *entry, const Fly__V1__App *database)
{
    for (size_t i = 0; i < entry->n_members && !unit_is_mirror(entry); i++) {
        const Fly__V1__StandbyMember *member = entry->members[i];
        if (strcmp(member->app, database->name) == 0 &&
            app_names_include(entry->volumes, entry->n_volumes, member->volume) &&
            unit_volume_user(database, member->volume) != NULL) {
            return true;
        }
    }
    return false;
}

/* The host of the app's first volumes; 0: it has none. */
static uint32_t volume_host(const Fly__V1__App *app)
{
    const Fly__V1__AppRelease *release = app->current != NULL ? app->current : app_target(app);

    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        if (release->processes[i]->n_volumes > 0 && release->processes[i]->slice != 0) {
            return release->processes[i]->slice;
        }
    }
    return 0;
}

struct unit_lead unit_find_lead(const struct app_catalog *catalog, const Fly__V1__App *database)
{
    struct unit_lead found = {NULL, NULL};
    const size_t count = volume_host(database) != 0 ? catalog->count : 0;

    for (size_t i = 0; i < count; i++) {
        const Fly__V1__App *app = catalog->at(catalog->source, i);
        for (size_t k = 0; k < app->n_standbys; k++) {
            const Fly__V1__AppStandby *entry = app->standbys[k];
            if (!leads(entry, database) || strcmp(app->owner, database->owner) != 0) {
                continue;
            }
            if (unit_awaits_members(entry)) {
                return (struct unit_lead){app, entry};
            }
            if (entry->standby != 0) {
                found = (struct unit_lead){app, entry};
            }
        }
    }
    return found;
}

const char *unit_deploying_member(const struct app_view *v, const Fly__V1__App *app,
                                  const Fly__V1__AppStandby *entry)
{
    for (size_t i = 0; i < entry->n_members; i++) {
        const Fly__V1__App *database =
            app_catalog_find(&v->catalog, app->owner, entry->members[i]->app);
        if (database != NULL && database->rollout != NULL) {
            return database->name;
        }
    }
    return NULL;
}

/* --- protection --- */

static bool has_volumes_on(const Fly__V1__App *app, uint32_t slice)
{
    for (size_t i = 0; app->current != NULL && i < app->current->n_processes; i++) {
        if (app->current->processes[i]->n_volumes > 0 &&
            app->current->processes[i]->slice == slice) {
            return true;
        }
    }
    return false;
}

static bool is_protected_separately(const Fly__V1__App *database)
{
    for (size_t i = 0; i < database->n_standbys; i++) {
        const Fly__V1__AppStandby *entry = database->standbys[i];
        if (!unit_is_mirror(entry) && (entry->interval_ms != 0 || entry->paused_interval_ms != 0)) {
            return true;
        }
    }
    return database->protection != NULL;
}

/* Whether other volumes of the unit could be copied at the same moment as the database's. */
static bool has_neighbours(const Fly__V1__App *app, const struct database_list *own,
                           const Fly__V1__App *database)
{
    const uint32_t slice = volume_host(database);

    for (size_t i = 0; i < own->count; i++) {
        if (own->apps[i] != database && has_volumes_on(own->apps[i], slice)) {
            return true;
        }
    }
    return has_volumes_on(app, slice);
}

void unit_find_claimed(const struct app_catalog *catalog, const Fly__V1__App *app,
                       struct database_list *out)
{
    struct app_databases all;

    out->count = 0;
    if (app->protection == NULL || !app->protection->with_databases || app->current == NULL) {
        return;
    }
    databases_of_app(catalog, app, &all);
    for (size_t i = 0; i < all.own.count; i++) {
        const Fly__V1__App *database = all.own.apps[i];
        if (database->current != NULL &&
            (!is_protected_separately(database) || has_neighbours(app, &all.own, database))) {
            out->apps[out->count++] = database;
        }
    }
}

const Fly__V1__App *unit_protector(const struct app_catalog *catalog, const Fly__V1__App *database)
{
    const Fly__V1__AppStandby *mirror = unit_find_mirror(database);
    const Fly__V1__App *app = databases_owner(catalog, database);
    struct database_list claimed;

    if (app == NULL || app->protection == NULL) {
        return NULL;
    }
    unit_find_claimed(catalog, app, &claimed);
    return database_list_has(&claimed, database->name) ||
                   (mirror != NULL && strcmp(mirror->leader, app->name) == 0)
               ? app
               : NULL;
}

/* --- placement --- */

static uint32_t replica_host(const Fly__V1__App *app)
{
    for (size_t i = 0; i < app->n_slots; i++) {
        if (app_slot_in(app->slots[i], SLOTS_ACTIVE)) {
            return app->slots[i]->slice;
        }
    }
    return 0;
}

uint32_t unit_host(const Fly__V1__App *app, const struct app_view *v)
{
    const Fly__V1__App *leader = v->beside != NULL && v->beside[0] != '\0'
                                     ? app_catalog_find(&v->catalog, app->owner, v->beside)
                                     : databases_owner(&v->catalog, app);
    struct app_databases all;

    if (leader != NULL && volume_host(leader) != 0) {
        return volume_host(leader);
    }
    databases_of_app(&v->catalog, leader != NULL ? leader : app, &all);
    for (size_t i = 0; i < all.own.count; i++) {
        if (strcmp(all.own.apps[i]->name, app->name) != 0 && volume_host(all.own.apps[i]) != 0) {
            return volume_host(all.own.apps[i]);
        }
    }
    return leader != NULL ? replica_host(leader) : 0;
}
