/*
 * restore_obstacles - finds what a restore must not pass over: a copy of a volume that may be
 * newer, and a volume of another app. Each refusal names the way on. Changes nothing.
 */
#include <stdlib.h>
#include <string.h>

#include "client/backup/restore.h"
#include "client/lib/advice.h"
#include "client/lib/volume/missing.h"
#include "fly/v1/admin.rpc.h"
#include "fly/v1/standby.rpc.h"

struct checking {
    struct restoring *r;
    const Fly__V1__MembersReply *members;
    const Fly__V1__SlicesReply *slices;
};

/* --- hosts --- */

static const Fly__V1__Member *find_member(const struct checking *c, uint32_t slice)
{
    const Fly__V1__Member *found = NULL;

    for (size_t i = 0; i < c->members->n_members; i++) {
        const Fly__V1__Member *m = c->members->members[i];
        if (m->n_slices > 0 && strtoul(m->slices[0]->slice, NULL, 16) == slice &&
            (found == NULL || m->state != FLY__V1__MEMBER_STATE__MEMBER_ALIVE)) {
            found = m;
        }
    }
    return found;
}

static bool slice_is(const struct checking *c, uint32_t slice, const char *state)
{
    for (size_t i = 0; i < c->slices->n_slices; i++) {
        if (strtoul(c->slices->slices[i]->slice, NULL, 16) == slice) {
            return strcmp(c->slices->slices[i]->state, state) == 0;
        }
    }
    return false;
}

/* Whether the host does not answer, and has not been given up. */
static bool is_silent(const struct checking *c, uint32_t slice)
{
    const Fly__V1__VolumesReply *volumes = c->r->volumes;
    const Fly__V1__Member *m = find_member(c, slice);

    return !slice_is(c, slice, "forgotten") &&
           (slice_is(c, slice, "unreachable") ||
            (m != NULL &&
             backup_names_include(volumes->unreachable, volumes->n_unreachable, m->name)));
}

static bool refuse_silence(const struct checking *c, uint32_t slice, const char *what,
                           const char *volume)
{
    struct backup_job *job = c->r->job;
    const Fly__V1__Member *m = find_member(c, slice);

    return backup_fail(
        job, FLY_UNAVAILABLE,
        "host %s does not answer, and may have %s %s: start the host, or give it up with %s",
        m != NULL ? m->name : backup_text(job, "of slice %06x", slice), what, volume,
        m != NULL ? backup_text(job, "`flyrpc machines remove %s`", m->name)
                  : backup_text(job, "`flyrpc cluster slice forget %06x`", slice));
}

/* The record of an app says which host has the volume, or else the volume's own record. */
static bool check_host(const struct checking *c, const Fly__V1__SavedVolume *v)
{
    const struct restoring *r = c->r;

    for (size_t i = 0; i < r->apps->n_apps; i++) {
        const Fly__V1__AppProcess *p = backup_volume_user(r->apps->apps[i]->app, v->owner, v->name);
        if (p != NULL && slice_is(c, p->slice, "starting")) {
            return backup_fail(r->job, FLY_UNAVAILABLE,
                               "the host of volume %s is starting: try again in a moment", v->name);
        }
        if (p != NULL && p->slice != 0) {
            return !is_silent(c, p->slice) || refuse_silence(c, p->slice, "volume", v->name);
        }
    }
    const Fly__V1__MissingVolume *missing = backup_find_missing(r->volumes, v->owner, v->name);
    if (restore_find_volume(r, v->owner, v->name) != NULL ||
        (r->volumes->all_recorded && (missing == NULL || !volume_is_away(missing)))) {
        return true;
    }
    for (size_t i = 0; i < c->slices->n_slices; i++) {
        const uint32_t slice = (uint32_t)strtoul(c->slices->slices[i]->slice, NULL, 16);
        if (is_silent(c, slice)) {
            return refuse_silence(c, slice, "volume", v->name);
        }
    }
    return r->volumes->n_unreachable == 0 ||
           backup_fail(r->job, FLY_UNAVAILABLE,
                       "host %s does not answer, and may have volume %s: start the host, or give "
                       "it up as `flyrpc doctor` describes",
                       r->volumes->unreachable[0], v->name);
}

/* An app whose volume the backup lacks must return to the host that has that volume. */
static bool check_unsaved_volumes(const struct restoring *r)
{
    for (size_t i = 0; i < r->volumes->n_missing; i++) {
        const Fly__V1__MissingVolume *v = r->volumes->missing[i];
        bool is_needed = false;
        for (size_t k = 0; k < r->plan.n_apps && !is_needed; k++) {
            is_needed = backup_volume_user(r->plan.apps[k]->record, v->subject, v->name) != NULL;
        }
        for (size_t k = 0; k < r->plan.n_volumes && is_needed; k++) {
            is_needed = strcmp(r->plan.volumes[k]->owner, v->subject) != 0 ||
                        strcmp(r->plan.volumes[k]->name, v->name) != 0;
        }
        if (is_needed && volume_is_away(v)) {
            return backup_fail(r->job, FLY_UNAVAILABLE,
                               "host %s does not answer, and has volume %s: start the host, or "
                               "give it up with `flyrpc machines remove %s`",
                               v->host, v->name, v->host);
        }
    }
    return true;
}

/* --- standbys --- */

const Fly__V1__AppStandby *restore_find_standby(const struct restoring *r,
                                                const Fly__V1__SavedVolume *v)
{
    for (size_t i = 0; i < r->apps->n_apps; i++) {
        const Fly__V1__App *app = r->apps->apps[i]->app;
        for (size_t k = 0; strcmp(app->owner, v->owner) == 0 && k < app->n_standbys; k++) {
            const Fly__V1__AppStandby *entry = app->standbys[k];
            if (entry->standby != 0 &&
                backup_names_include(entry->volumes, entry->n_volumes, v->name)) {
                return entry;
            }
        }
    }
    return NULL;
}

const Fly__V1__ListStandbysReply *restore_read_group(struct restoring *r,
                                                     const Fly__V1__SavedVolume *v)
{
    Fly__V1__ListStandbysRequest request = FLY__V1__LIST_STANDBYS_REQUEST__INIT;

    request.owner = v->owner;
    request.volume = v->name;
    return backup_call(r->job, &rpc_standby_list, &request.base);
}

/* The host of a standby that could be promoted; NULL: no host that answers has one. */
static const char *find_promotable(const Fly__V1__ListStandbysReply *list)
{
    for (size_t i = 0; i < list->n_groups; i++) {
        const Fly__V1__VolumeGroup *g = list->groups[i];
        if (g->standby != NULL && g->standby->time_ms != 0) {
            return g->standby->machine;
        }
        for (size_t k = 0; k < g->n_others; k++) {
            if (!g->others[k]->old && g->others[k]->time_ms != 0) {
                return g->others[k]->machine;
            }
        }
    }
    return NULL;
}

static bool replaces_group(const struct restoring *r, const char *owner,
                           const Fly__V1__AppStandby *entry)
{
    size_t count = 0;

    for (size_t i = 0; i < r->plan.n_volumes; i++) {
        count += strcmp(r->plan.volumes[i]->owner, owner) == 0 &&
                 backup_names_include(entry->volumes, entry->n_volumes, r->plan.volumes[i]->name);
    }
    return count == entry->n_volumes;
}

/* The primary was given up. Only --yes for the whole group passes over its standby. */
static bool check_orphan(const struct checking *c, const Fly__V1__SavedVolume *v,
                         const Fly__V1__AppStandby *entry)
{
    struct restoring *r = c->r;
    const Fly__V1__ListStandbysReply *list = restore_read_group(r, v);
    const char *host = list != NULL ? find_promotable(list) : NULL;
    const bool whole = replaces_group(r, v->owner, entry);

    if (list == NULL || (host == NULL && !is_silent(c, entry->standby))) {
        return list != NULL;
    }
    if (whole && r->job->request->overwrite) {
        restore_note(r, backup_text(r->job,
                                    "the standby of volume %s may be newer than the backup, and "
                                    "becomes an old copy",
                                    v->name));
        return true;
    }
    return host == NULL
               ? refuse_silence(c, entry->standby, "a newer standby of volume", v->name)
               : backup_fail(r->job, FLY_FAILED_PRECONDITION,
                             "volume %s has a standby on %s, which may be newer than the backup: "
                             "run `flyrpc volume promote %s`%s%s%s",
                             v->name, host, v->name, whole ? ", or restore with " : "",
                             whole ? ADVISE_ACTION(ADVICE_OVERWRITE) : "",
                             whole ? " to use the backup" : " first");
}

static bool is_first_of(const struct restoring *r, const Fly__V1__SavedVolume *v,
                        const Fly__V1__AppStandby *entry)
{
    size_t i = 0;

    while (restore_find_standby(r, r->plan.volumes[i]) != entry) {
        i++;
    }
    return r->plan.volumes[i] == v;
}

static bool check_standby(const struct checking *c, const Fly__V1__SavedVolume *v)
{
    struct restoring *r = c->r;
    const Fly__V1__AppStandby *entry = restore_find_standby(r, v);

    if (entry == NULL) {
        return true;
    }
    if (is_first_of(r, v, entry)) {
        restore_note(r, backup_text(r->job,
                                    "the restore ends the standby of volume %s, and the cluster "
                                    "starts a new one as soon as another host can take it",
                                    v->name));
    }
    if (restore_find_host(r, entry->primary) == NULL) {
        return check_orphan(c, v, entry);
    }
    if (entry->move != 0) {
        return backup_fail(r->job, FLY_FAILED_PRECONDITION,
                           "volume %s is moving: wait, or run `flyrpc volume move %s --cancel`",
                           v->name, v->name);
    }
    return r->job->request->overwrite || restore_find_volume(r, v->owner, v->name) != NULL ||
           backup_fail(r->job, FLY_FAILED_PRECONDITION,
                       "volume %s has a standby and is not readable now, as during a failover: "
                       "wait until `flyrpc volume list` shows it, or overwrite it with %s",
                       v->name, ADVISE_ACTION(ADVICE_OVERWRITE));
}

/* --- other apps --- */

static bool is_external(const Fly__V1__App *app, const char *volume)
{
    const Fly__V1__AppRelease *release =
        app->current != NULL ? app->current : app->rollout->release;

    return backup_names_include(release->external_volumes, release->n_external_volumes, volume);
}

const Fly__V1__App *restore_find_claimant(const struct restoring *r, const Fly__V1__App *app,
                                          const char *volume)
{
    for (size_t i = 0; i < r->apps->n_apps; i++) {
        const Fly__V1__App *other = r->apps->apps[i]->app;
        if (strcmp(other->name, app->name) != 0 && backup_app_mounts(other, app->owner, volume) &&
            !is_external(other, volume)) {
            return other;
        }
    }
    return NULL;
}

/* Whether `other` had the volume in the backup too, or is about to get the backup's release. */
static bool shares_by_backup(const struct restoring *r, const Fly__V1__App *other,
                             const char *volume)
{
    for (size_t i = 0; i < r->manifest->n_apps; i++) {
        const Fly__V1__App *saved = r->manifest->apps[i]->record;
        if (strcmp(saved->name, other->name) == 0 &&
            backup_app_mounts(saved, other->owner, volume)) {
            return true;
        }
    }
    return restore_find_planned(r, other) != NULL;
}

bool restore_check_sharing(struct restoring *r, const Fly__V1__App *app)
{
    const Fly__V1__App *live = restore_find_app(r, app->owner, app->name);

    for (size_t i = 0; i < app->current->n_processes; i++) {
        const Fly__V1__AppProcess *p = app->current->processes[i];
        for (size_t k = 0; k < p->n_volumes; k++) {
            const char *volume = p->volumes[k];
            const Fly__V1__App *other = restore_find_claimant(r, app, volume);
            if (other != NULL && !is_external(app, volume) && !shares_by_backup(r, other, volume) &&
                (live == NULL || !backup_app_mounts(live, app->owner, volume))) {
                return backup_fail(r->job, FLY_FAILED_PRECONDITION,
                                   "volume %s now belongs to the app %s: restore a copy of %s with "
                                   "%s, or only the data with %s, or destroy %s",
                                   volume, other->name, app->name,
                                   ADVISE_ACTION(ADVICE_RESTORE_AS_COPY),
                                   ADVISE_ACTION(ADVICE_RESTORE_VOLUME), other->name);
            }
        }
    }
    return true;
}

/* --- all of them --- */

bool restore_check_obstacles(struct restoring *r)
{
    const Fly__V1__MembersRequest ask_members = FLY__V1__MEMBERS_REQUEST__INIT;
    const Fly__V1__SlicesRequest ask_slices = FLY__V1__SLICES_REQUEST__INIT;
    const Fly__V1__StartBackupRequest *q = r->job->request;
    struct checking c = {.r = r};

    if (r->plan.n_apps + r->plan.n_volumes > 0 && r->hosts->n_machines == 0) {
        return backup_fail(r->job, FLY_FAILED_PRECONDITION,
                           "the cluster has no host that runs programs: join one with --host");
    }
    if (q->copy_name[0] != '\0') { /* no absent host can have newer data of a new app */
        return true;
    }
    c.members = backup_call(r->job, &rpc_admin_members, &ask_members.base);
    c.slices = c.members != NULL ? backup_call(r->job, &rpc_admin_slices, &ask_slices.base) : NULL;
    bool ok = c.slices != NULL;
    for (size_t i = 0; ok && q->app[0] != '\0' && i < r->plan.n_apps; i++) {
        ok = restore_check_sharing(r, r->plan.apps[i]->record);
    }
    for (size_t i = 0; ok && i < r->plan.n_volumes; i++) {
        const Fly__V1__SavedVolume *v = r->plan.volumes[i];
        ok = check_host(&c, v) && check_standby(&c, v);
    }
    return ok && check_unsaved_volumes(r);
}
