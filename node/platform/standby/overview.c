#include "node/platform/standby/overview.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/platform/apps/core/standby/groups.h"
#include "node/platform/apps/core/unit.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/standby/core/lead.h"
#include "node/platform/standby/core/loss.h"
#include "proto/base/check.h"

enum { BEHIND_INTERVALS = 3, OTHERS_MAX = 64 };

static char *name_of(struct overview *o, uint32_t slice)
{
    char name[FLY_NAME_SIZE];

    return pool_text(&o->pool, slice != 0 ? front_host_name(o->front, slice, name) : "");
}

Fly__V1__VolumeCopy *overview_copy(struct overview *o, uint32_t slice,
                                   const Fly__V1__StandbyHostGroup *told)
{
    const Fly__V1__StandbyCopy *copy = told->copy;
    Fly__V1__VolumeCopy *out = pool_message(&o->pool, &fly__v1__volume_copy__descriptor);
    const size_t size = strlen(copy->directory) + sizeof "/volumes";
    const struct lead lead =
        lead_of(copy, slice, groups_entry(apps_find(o->front, copy->owner, copy->app), copy->id));

    out->machine = name_of(o, slice);
    out->slice = slice;
    out->old = copy->role != ROLE_STANDBY;
    out->time_ms = out->old                       ? copy->retired_ms
                   : copy_whole_volumes(copy) > 0 ? copy->round->time_ms
                                                  : 0;
    out->expires_ms = told->expires_ms;
    out->lead = (char *)(uintptr_t)lead_name(lead.verdict);
    out->lead_ms = lead.span_ms;
    out->lead_unsynced = lead.unsynced;
    out->max_loss_ms = lead.bound_ms;
    out->written_ms = copy->written_ms;
    out->age_ms = told->age_ms;
    out->age_estimated = told->age_estimated;
    out->percent = out->old || copy_is_complete(copy) ? 100
                   : copy->round != NULL              ? copy->round->percent
                                                      : 0;
    out->size_bytes = copy->size_bytes;
    out->directory = pool_take(&o->pool, size, 1);
    (void)snprintf(out->directory, size, "%s/volumes", copy->directory);
    return out;
}

static bool is_about(const Fly__V1__VolumeGroup *g, const Fly__V1__StandbyCopy *copy)
{
    bool shares = false;

    for (size_t i = 0; copy != NULL && i < copy->n_volumes; i++) {
        shares = shares || app_names_include(g->volumes, g->n_volumes, copy->volumes[i]);
    }
    return shares && strcmp(copy->owner, g->owner) == 0;
}

/* Without a standby, the volumes are ready once the primary has returned them to the direct path.
 */
static bool is_writable(const Fly__V1__AppStandby *entry, const Fly__V1__StandbyCopy *copy)
{
    if (copy->role != ROLE_PRIMARY) {
        return entry->standby == 0 && copy->role != ROLE_STANDBY;
    }
    return copy->permitted && copy->tracked && !copy->sealed &&
           copy_roster(copy->volumes, copy->n_volumes) ==
               copy_roster(entry->volumes, entry->n_volumes) &&
           (entry->standby != 0 || entry->failure[0] != '\0');
}

static Fly__V1__VolumeCopy *describe_standby(struct overview *o, const Fly__V1__VolumeGroup *g,
                                             uint32_t slice, const Fly__V1__StandbyHostGroup *told)
{
    Fly__V1__VolumeCopy *out = overview_copy(o, slice, told);
    const size_t whole = copy_whole_volumes(told->copy);

    out->lacks = (char **)pool_take(&o->pool, g->n_volumes, sizeof(char *));
    for (size_t i = 0; whole > 0 && i < g->n_volumes; i++) {
        if (out->n_lacks > 0 || !app_names_include(told->copy->volumes, whole, g->volumes[i])) {
            out->lacks[out->n_lacks++] = g->volumes[i];
        }
    }
    return out;
}

static void add_told(struct overview *o, Fly__V1__VolumeGroup *g, const Fly__V1__AppStandby *entry,
                     uint32_t slice, const Fly__V1__StandbyHostGroup *told)
{
    const Fly__V1__StandbyCopy *copy = told->copy;
    const bool current = entry != NULL && copy->id == entry->id && copy->role != ROLE_OLD;

    if (current && slice == entry->primary) {
        g->cause = told->cause;
        g->cause_kind = told->cause_kind;
        g->round_ms = told->round_ms;
        g->round_bytes = told->round_bytes;
        g->round_sent_bytes = told->round_sent_bytes;
        g->writable = is_writable(entry, copy);
    } else if (current && slice == entry->standby && copy->role == ROLE_STANDBY) {
        g->standby = describe_standby(o, g, slice, told);
    } else if (copy->role == ROLE_PRIMARY && slice == g->slice) {
        g->writable = false; /* the volumes have yet to leave another group */
    } else if ((copy->role == ROLE_OLD || copy->role == ROLE_STANDBY) && g->n_others < OTHERS_MAX) {
        g->others[g->n_others++] = describe_standby(o, g, slice, told);
    }
}

/* Fills in the loss. Returns whether a fence leads to a promotion without a user. */
static bool judge_loss(Fly__V1__VolumeGroup *g, const Fly__V1__AppStandby *entry)
{
    Fly__V1__StandbyReport copy = FLY__V1__STANDBY_REPORT__INIT;

    if (entry == NULL || g->standby == NULL || g->standby->time_ms == 0) {
        return true;
    }
    copy.stream = entry->stream;
    copy.age_ms = g->standby->age_ms;
    copy.age_estimated = g->standby->age_estimated;
    const struct loss loss = loss_judge(entry, &copy);
    g->loss_ms = loss.span_ms;
    g->loss_estimated = loss.estimated;
    copy.fence = entry->fence;
    return entry_is_forced(entry) ||
           (!entry->standby_unfit && loss_judge(entry, &copy).verdict == LOSS_ACCEPTED);
}

static const char *state_of(const Fly__V1__VolumeGroup *g, const Fly__V1__AppStandby *entry,
                            bool answered, bool may_fail_over)
{
    if (entry == NULL || entry->standby == 0) {
        return "none";
    }
    if (entry->fence != 0 && !may_fail_over) {
        return "behind";
    }
    if (entry->fence != 0 || entry->move != 0) {
        return entry->fence != 0 ? "failing over" : "moving";
    }
    if (!answered || g->standby == NULL || g->standby->time_ms == 0 || g->standby->n_lacks > 0) {
        return answered ? "copying" : "unknown";
    }
    if (entry->sync) {
        return entry->stream_current ? "current" : "behind";
    }
    const bool is_late = g->standby->age_ms > (int64_t)BEHIND_INTERVALS * entry->interval_ms;
    return is_late || g->standby->age_ms > loss_bound_ms(entry) ? "behind" : "current";
}

static void describe(struct overview *o, Fly__V1__VolumeGroup *g, const Fly__V1__AppStandby *entry)
{
    bool answered = false;

    g->machine = name_of(o, g->slice);
    g->others = (Fly__V1__VolumeCopy **)pool_take(&o->pool, OTHERS_MAX, sizeof(void *));
    for (size_t i = 0; i < o->host_count; i++) {
        const struct host_copies *host = &o->hosts[i];
        if (host->reply != NULL && host->slice == g->slice) {
            g->reachable = true;
            g->writable = entry == NULL || entry->standby == 0;
        }
        answered =
            answered || (host->reply != NULL && entry != NULL && host->slice == entry->standby);
        for (size_t k = 0; host->reply != NULL && k < host->reply->n_groups; k++) {
            if (is_about(g, host->reply->groups[k]->copy)) {
                add_told(o, g, entry, host->slice, host->reply->groups[k]);
            }
        }
    }
    g->state = (char *)(uintptr_t)state_of(g, entry, answered, judge_loss(g, entry));
    if (entry != NULL) {
        g->standby_machine = name_of(o, entry->standby);
        g->interval_ms = entry->interval_ms;
        g->failover_s = entry->failover_s;
        g->max_loss_ms = entry->interval_ms != 0 ? loss_bound_ms(entry) : 0;
        g->failover_armed = entry->armed;
        g->failover_suspended = entry->suspended && entry->failover_s != 0;
        g->epoch = entry->epoch;
        g->sync = entry_sync_state(entry);
        g->move_failure = entry->failure;
    }
}

static bool is_listed(const struct overview *o, const Fly__V1__App *app, const char *volume)
{
    for (size_t i = 0; i < o->count; i++) {
        const Fly__V1__VolumeGroup *g = o->groups[i];
        if (strcmp(g->app, app->name) == 0 && strcmp(g->owner, app->owner) == 0 &&
            app_names_include(g->volumes, g->n_volumes, volume)) {
            return true;
        }
    }
    return false;
}

/* Whether another app has the volume now, and lists it with its old copies. */
static bool has_left(const struct overview *o, const Fly__V1__App *app, const char *volume)
{
    for (size_t i = 0; i < apps_count(o->front) && !groups_cover(app, volume); i++) {
        const Fly__V1__App *other = apps_at(o->front, i);
        if (strcmp(other->owner, app->owner) == 0 && unit_volume_user(other, volume) != NULL) {
            return true;
        }
    }
    return false;
}

/* An entry without a standby may name volumes that another group lists by now, with their copies.
 */
static void name_volumes(struct overview *o, const Fly__V1__App *app,
                         const Fly__V1__AppStandby *entry, const char *wanted,
                         Fly__V1__VolumeGroup *g)
{
    g->volumes = (char **)pool_take(&o->pool, entry->n_volumes, sizeof(char *));
    for (size_t i = 0; i < entry->n_volumes; i++) {
        char *volume = entry->volumes[i];
        if (entry->standby != 0 || strcmp(volume, wanted) == 0 ||
            (!groups_cover(app, volume) && !has_left(o, app, volume))) {
            g->volumes[g->n_volumes++] = volume;
        }
    }
}

static void add_group(struct overview *o, const Fly__V1__App *app, const char *volume)
{
    const Fly__V1__AppStandby *entry = groups_entry_of(app, volume);
    struct volume_names names;

    if (is_listed(o, app, volume) || (o->volume[0] != '\0' && strcmp(o->volume, volume) != 0)) {
        return;
    }
    Fly__V1__VolumeGroup *g = pool_message(&o->pool, &fly__v1__volume_group__descriptor);
    if ((entry == NULL || entry->standby == 0) && groups_find(app_target(app), volume, &names)) {
        g->volumes = (char **)pool_take(&o->pool, names.count, sizeof(char *));
        memcpy((void *)g->volumes, (const void *)names.names, names.count * sizeof(char *));
        g->n_volumes = names.count;
        g->slice = names.slice;
    } else if (entry != NULL) {
        name_volumes(o, app, entry, volume, g);
        g->slice = entry->primary;
    } else {
        return;
    }
    g->owner = app->owner;
    g->app = app->name;
    describe(o, g, entry);
    if (g->n_others > 0 || (entry != NULL && entry->standby != 0) ||
        groups_find(app_target(app), volume, &names)) {
        o->groups =
            (Fly__V1__VolumeGroup **)reallocarray((void *)o->groups, o->count + 1, sizeof(void *));
        FLY_CHECK(o->groups != NULL);
        o->groups[o->count++] = g;
    }
}

void overview_add(struct overview *o, const Fly__V1__App *record)
{
    const Fly__V1__AppRelease *release = app_target(record);
    const Fly__V1__AppStandby *mirror = unit_find_mirror(record);
    const Fly__V1__App *leader =
        mirror != NULL ? apps_find(o->front, record->owner, mirror->leader) : NULL;
    Fly__V1__AppStandby *own[APP_STANDBYS_MAX];
    Fly__V1__App app = *record;

    app.standbys = own;
    app.n_standbys = 0;
    for (size_t i = 0; i < record->n_standbys; i++) {
        if (record->standbys[i] != mirror) {
            own[app.n_standbys++] = record->standbys[i];
        }
    }
    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        for (size_t k = 0; k < release->processes[i]->n_volumes; k++) {
            const char *volume = release->processes[i]->volumes[k];
            add_group(o, leader != NULL && groups_cover(leader, volume) ? leader : &app, volume);
        }
    }
    for (size_t i = 0; i < app.n_standbys; i++) { /* volumes that the app does not use */
        for (size_t k = 0; k < own[i]->n_volumes; k++) {
            if (!has_left(o, &app, own[i]->volumes[k])) {
                add_group(o, &app, own[i]->volumes[k]);
            }
        }
    }
}

/* --- snapshots --- */

static void add_snapshots(struct overview *o, const struct gate_peer *user, uint32_t slice,
                          const Fly__V1__StandbyCopy *copy, Fly__V1__ListStandbysReply *reply)
{
    const Fly__V1__App *app = apps_find(o->front, copy->owner, copy->app);
    const Fly__V1__AppStandby *entry = groups_entry(app, copy->id);
    const bool visible = app != NULL ? apps_may_change(app, user)
                                     : strcmp(copy->owner, user->subject) == 0 ||
                                           (user->scopes & TOKEN_SCOPE_ADMIN) != 0;

    for (size_t i = 0; visible && i < copy->n_snapshots; i++) {
        const Fly__V1__StandbySnapshot *told = copy->snapshots[i];
        if (told->volume >= copy->n_volumes ||
            (o->volume[0] != '\0' && strcmp(o->volume, copy->volumes[told->volume]) != 0)) {
            continue;
        }
        Fly__V1__StrandedSnapshot *s =
            pool_message(&o->pool, &fly__v1__stranded_snapshot__descriptor);
        s->owner = copy->owner;
        s->volume = copy->volumes[told->volume];
        s->number = told->number;
        s->time_ms = told->time_ms;
        s->bytes = told->bytes;
        s->machine = name_of(o, slice);
        s->in_standby = copy->role == ROLE_STANDBY && entry != NULL && entry->standby != 0;
        reply->snapshots[reply->n_snapshots++] = s;
    }
}

static int by_place(const void *x, const void *y)
{
    const Fly__V1__StrandedSnapshot *a = *(const Fly__V1__StrandedSnapshot *const *)x;
    const Fly__V1__StrandedSnapshot *b = *(const Fly__V1__StrandedSnapshot *const *)y;
    int order = strcmp(a->owner, b->owner);

    order = order != 0 ? order : strcmp(a->volume, b->volume);
    order = order != 0 ? order : strcmp(a->machine, b->machine);
    order = order != 0 ? order : a->in_standby - b->in_standby;
    order = order != 0 ? order : (a->time_ms > b->time_ms) - (a->time_ms < b->time_ms);
    return order != 0 ? order : (a->number > b->number) - (a->number < b->number);
}

void overview_snapshots(struct overview *o, const struct gate_peer *user,
                        Fly__V1__ListStandbysReply *reply)
{
    size_t count = 0;

    for (size_t i = 0; i < o->host_count; i++) {
        const Fly__V1__StandbyCopiesReply *told = o->hosts[i].reply;
        for (size_t k = 0; told != NULL && k < told->n_groups; k++) {
            count += told->groups[k]->copy != NULL ? told->groups[k]->copy->n_snapshots : 0;
        }
    }
    reply->snapshots = (Fly__V1__StrandedSnapshot **)pool_take(&o->pool, count + 1, sizeof(void *));
    for (size_t i = 0; i < o->host_count; i++) {
        const Fly__V1__StandbyCopiesReply *told = o->hosts[i].reply;
        for (size_t k = 0; told != NULL && k < told->n_groups; k++) {
            if (told->groups[k]->copy != NULL) {
                add_snapshots(o, user, o->hosts[i].slice, told->groups[k]->copy, reply);
            }
        }
    }
    qsort((void *)reply->snapshots, reply->n_snapshots, sizeof(void *), by_place);
}
