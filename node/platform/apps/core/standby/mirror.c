#include "node/platform/apps/core/standby/mirror.h"

#include <string.h>

#include "node/platform/apps/core/standby/groups.h"
#include "node/platform/apps/core/standby/inherit.h"
#include "node/platform/apps/core/standby/regroup.h"
#include "node/platform/apps/core/standby/standbys.h"
#include "node/platform/apps/core/unit.h"
#include "proto/base/check.h"
#include "proto/base/fnv.h"

/* --- the mirror --- */

struct entry_hash {
    ProtobufCBuffer buffer;
    uint64_t value;
};

static void hash_bytes(ProtobufCBuffer *buffer, size_t size, const uint8_t *bytes)
{
    struct entry_hash *hash = FLY_CONTAINER(buffer, struct entry_hash, buffer);

    hash->value = fly_fnv64(hash->value, bytes, size);
}

/* Covers every field, also those of later versions. */
static uint64_t hash_entry(const Fly__V1__AppStandby *entry)
{
    struct entry_hash hash = {{hash_bytes}, FLY_FNV64_BASIS};

    (void)fly__v1__app_standby__pack_to_buffer(entry, &hash.buffer);
    return hash.value;
}

static bool is_elsewhere(const Fly__V1__App *app, const Fly__V1__AppStandby *entry)
{
    for (size_t i = 0; i < entry->n_volumes; i++) {
        const Fly__V1__AppProcess *p = unit_volume_user(app, entry->volumes[i]);
        if (p != NULL && p->slice != entry->primary) {
            return true;
        }
    }
    return false;
}

/* Whether this node has an older version of the app's record than the mirror shows. */
static bool is_outdated(const Fly__V1__App *app, struct unit_lead lead)
{
    const Fly__V1__AppStandby *mirror = unit_find_mirror(app);

    return mirror != NULL && lead.app != NULL && mirror->id == lead.entry->id &&
           mirror->epoch > lead.entry->epoch;
}

/* Only a new primary moves the database. After a restore on another host, it leaves the group. */
static bool must_follow(const Fly__V1__App *app, struct unit_lead lead)
{
    return lead.app != NULL && unit_awaits_members(lead.entry) && is_elsewhere(app, lead.entry);
}

/* False: the record is to have no mirror. */
static bool make_mirror(const Fly__V1__App *app, struct unit_lead lead, Fly__V1__AppStandby *out)
{
    if (lead.app == NULL || lead.entry->standby == 0 || is_elsewhere(app, lead.entry)) {
        return false;
    }
    *out = *lead.entry;
    out->leader = lead.app->name;
    out->n_promotions = 0; /* each is announced once, for the app */
    out->members_epoch = 0;
    return true;
}

static bool is_current(const Fly__V1__App *app, struct unit_lead lead)
{
    const Fly__V1__AppStandby *mirror = unit_find_mirror(app);
    Fly__V1__AppStandby wanted;

    if (!make_mirror(app, lead, &wanted)) {
        return mirror == NULL;
    }
    return mirror != NULL && hash_entry(mirror) == hash_entry(&wanted);
}

static void update(struct app_draft *d, struct unit_lead lead)
{
    Fly__V1__AppStandby wanted;
    size_t kept = 0;

    for (size_t i = 0; i < d->app.n_standbys; i++) {
        if (!unit_is_mirror(&d->standbys[i])) {
            d->standbys[kept++] = d->standbys[i];
        }
    }
    d->changed = d->changed || kept < d->app.n_standbys;
    d->app.n_standbys = kept;
    Fly__V1__AppStandby *mirror = make_mirror(&d->app, lead, &wanted) ? regroup_add_entry(d) : NULL;
    if (mirror != NULL) {
        *mirror = wanted;
        d->changed = true;
    }
}

/* --- the database's own protection --- */

bool mirror_replaces_standbys(const Fly__V1__App *app, const struct app_view *v)
{
    return unit_find_mirror(app) != NULL || unit_protector(&v->catalog, app) != NULL;
}

bool mirror_lacks_protection(const Fly__V1__App *database, const Fly__V1__AppProtection *inherited)
{
    return database->protection == NULL || (inherited->sync && !database->protection->sync);
}

/* A database that is about to leave the group stays protected, unless no app uses it. */
static bool needs_own_protection(const Fly__V1__App *app, const struct app_view *v,
                                 struct unit_lead lead)
{
    struct database_list users;

    if (lead.app == NULL || lead.app->protection == NULL ||
        !mirror_lacks_protection(app, lead.app->protection)) {
        return false;
    }
    databases_users(&v->catalog, app, &users);
    return databases_kind(app) == NULL || users.count > 1 ||
           (users.count == 1 && !database_list_has(&users, lead.app->name));
}

static void inherit_protection(struct app_draft *d, const struct app_view *v,
                               const Fly__V1__App *leader)
{
    const bool had_none = d->app.protection == NULL;

    if (had_none) {
        d->protection = *leader->protection;
        d->protection.with_databases = false;
        d->app.protection = &d->protection;
    } else {
        inherit_sync(d, v, leader->protection, NULL);
    }
    (void)draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, v->wall_ms, "",
                      "%s, because the database no longer belongs to %s",
                      had_none ? "turned protection on" : "made protection synchronous",
                      leader->name);
}

bool mirror_must_keep_sync(const Fly__V1__App *database, const Fly__V1__AppStandby *entry)
{
    return database->protection != NULL && database->protection->sync && entry->interval_ms != 0 &&
           !unit_is_mirror(entry);
}

/* Whether the app's group can take the entry's volumes as soon as they are free. */
static bool should_yield(const Fly__V1__App *app, const struct app_view *v,
                         const Fly__V1__AppStandby *entry)
{
    const Fly__V1__App *protector =
        entry->interval_ms != 0 && !unit_is_mirror(entry) ? unit_protector(&v->catalog, app) : NULL;
    bool has_group = false;
    bool needs_group = false;

    if (protector == NULL || protector->protection->paused || protector->rollout != NULL ||
        protector->restoring != NULL || app->stopped ||
        view_host(v, entry->standby)->away_ms != 0) {
        return false;
    }
    if (mirror_must_keep_sync(app, entry) && !protector->protection->sync) {
        return false;
    }
    for (size_t i = 0; i < protector->n_standbys; i++) {
        const Fly__V1__AppStandby *other = protector->standbys[i];
        has_group = has_group || (other->interval_ms != 0 && other->primary == entry->primary);
    }
    for (size_t i = 0; i < protector->current->n_processes; i++) {
        const Fly__V1__AppProcess *p = protector->current->processes[i];
        needs_group = needs_group || (p->n_volumes > 0 && p->slice == entry->primary);
    }
    return has_group || !needs_group;
}

static void yield(struct app_draft *d, const struct app_view *v, Fly__V1__AppStandby *entry)
{
    const Fly__V1__AppStandby before = *entry;

    entry_turn_off(entry);
    if (d->app.protection == NULL) { /* pause.h brings it back when the database leaves the group */
        entry->paused_interval_ms = before.interval_ms;
        entry->paused_failover_s = before.failover_s;
        entry->paused_max_loss_ms = before.max_loss_ms;
    }
    (void)draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, v->wall_ms, "",
                      "ended the standby of volume %s, which joins the standby of its app",
                      entry->volumes[0]);
}

/* --- the plan --- */

bool mirror_is_steady(const Fly__V1__App *app, const struct app_view *v)
{
    if (v->catalog.count == 0) {
        return true;
    }
    const struct unit_lead lead = unit_find_lead(&v->catalog, app);
    for (size_t i = 0; i < app->n_standbys; i++) {
        if (should_yield(app, v, app->standbys[i])) {
            return false;
        }
    }
    return !must_follow(app, lead) && is_current(app, lead) && !needs_own_protection(app, v, lead);
}

void mirror_plan(struct app_draft *d, const struct app_view *v)
{
    if (v->catalog.count == 0) {
        return;
    }
    const struct unit_lead lead = unit_find_lead(&v->catalog, &d->app);
    if (is_outdated(&d->app, lead)) {
        return;
    }
    if (must_follow(&d->app, lead)) {
        standbys_repoint(d, lead.entry);
        (void)draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_MOVED, v->wall_ms, "",
                          "moved to %s with the volumes of %s",
                          view_host(v, lead.entry->primary)->name, lead.app->name);
    }
    if (!is_current(&d->app, lead)) {
        update(d, lead);
    }
    if (needs_own_protection(&d->app, v, lead)) {
        inherit_protection(d, v, lead.app);
    }
    for (size_t i = 0; i < d->app.n_standbys; i++) {
        if (should_yield(&d->app, v, &d->standbys[i]) &&
            regroup_is_safe(&d->app, v, &d->standbys[i])) {
            yield(d, v, &d->standbys[i]);
        }
    }
}
