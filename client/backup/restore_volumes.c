/* restore_volumes - writes a volume's image to a host. */
#include <stdlib.h>
#include <string.h>

#include "client/backup/restore.h"
#include "client/cli/say.h"
#include "client/lib/advice.h"
#include "client/lib/volume/transfer.h"
#include "fly/v1/apps.rpc.h"

enum { IN_FLIGHT_BYTES = 1 << 20 }; /* more than one request of an import holds */

struct import {
    const Fly__V1__SavedVolume *saved;
    uint32_t slice;
    bool replace;
    const char *what;
    uint64_t sent_bytes;
    bool written;
    bool doubtful; /* the import failed, but the host may have received all of it */
};

static void show_progress(void *user, uint64_t done_bytes, uint64_t estimate_bytes)
{
    struct import *import = user;

    (void)estimate_bytes;
    import->sent_bytes = done_bytes;
    backup_show_progress((void *)(uintptr_t)import->what, done_bytes, import->saved->image->size);
}

static bool import_image(struct backup_job *job, int fd, void *user)
{
    struct import *import = user;
    const struct volume_transfer transfer = {.slice = import->slice,
                                             .name = import->saved->name,
                                             .subject = import->saved->owner,
                                             .image = true,
                                             .replace = import->replace,
                                             .purge = job->request->purge,
                                             .fd = fd,
                                             .progress = show_progress,
                                             .user = user,
                                             .waited = backup_waited,
                                             .waiter = job};
    struct failure failure = {0};

    const enum fly_status status = volume_import(&job->command->session, &transfer, &failure);
    import->written = status == FLY_OK;
    import->doubtful = status != FLY_FAILED_PRECONDITION && /* the host's own refusal */
                       import->sent_bytes + IN_FLIGHT_BYTES >= import->saved->image->size;
    return import->written || backup_fail_call(job, &failure);
}

/* --- the host --- */

/* Volumes that were on one machine may be needed together, so they stay together. Otherwise the
 * host of the same name, or else of the same region, with the most free disk space. */
static uint32_t choose_host(const struct restoring *r, const Fly__V1__SavedVolume *v)
{
    uint32_t best = 0;
    int best_rank = -1;
    uint64_t best_free = 0;

    for (size_t i = 0; i < r->apps->n_apps; i++) {
        const Fly__V1__AppProcess *p = backup_volume_user(r->apps->apps[i]->app, v->owner, v->name);
        if (p != NULL && restore_find_host(r, p->slice) != NULL) {
            return p->slice;
        }
        for (size_t k = 0; p != NULL && k < p->n_volumes; k++) {
            const Fly__V1__HostVolume *sibling = restore_find_volume(r, v->owner, p->volumes[k]);
            if (sibling != NULL) {
                return sibling->slice;
            }
        }
    }
    for (size_t i = 0; i < r->placed.n_volumes; i++) {
        const Fly__V1__HostVolume *other = r->placed.volumes[i];
        if (strcmp(other->subject, v->owner) == 0 && strcmp(other->machine, v->machine) == 0) {
            return other->slice;
        }
    }
    for (size_t i = 0; i < r->hosts->n_machines; i++) {
        const Fly__V1__Machine *m = r->hosts->machines[i];
        const uint64_t free_bytes = m->host != NULL ? m->host->disk_free_bytes : 0;
        const int rank = 4 * (m->cordoned == 0) + 2 * (strcmp(m->region, v->region) == 0) +
                         (strcmp(m->name, v->machine) == 0);
        if (strcmp(m->state, "unreachable") != 0 &&
            (rank > best_rank || (rank == best_rank && free_bytes > best_free))) {
            best = (uint32_t)strtoul(m->slice, NULL, 16);
            best_rank = rank;
            best_free = free_bytes;
        }
    }
    return best;
}

/* Asks again, because the volumes before this one have taken space. */
static bool has_space(struct backup_job *job, const Fly__V1__Machine *host,
                      const Fly__V1__SavedVolume *v, bool replaces)
{
    const Fly__V1__ListMachinesReply *now = backup_list_hosts(job);

    for (size_t i = 0; now != NULL && i < now->n_machines; i++) {
        const Fly__V1__Machine *m = now->machines[i];
        if (strcmp(m->slice, host->slice) == 0 && m->host != NULL &&
            m->host->disk_free_bytes != 0 && m->host->disk_free_bytes < v->image->size) {
            return backup_fail(
                job, FLY_RESOURCE_EXHAUSTED,
                "host %s lacks the disk space for it: free %llu MB there%s", m->name,
                (unsigned long long)(v->image->size - m->host->disk_free_bytes) / 1000000 + 1,
                replaces ? "" : ", or cordon the host");
        }
    }
    return now != NULL;
}

/* --- the volume --- */

/* A failover or a move may have ended since the plan was made. The hold prevents further ones. */
static bool stays_in_place(struct restoring *r, const Fly__V1__SavedVolume *v)
{
    for (size_t i = 0; i < r->n_holds; i++) {
        const Fly__V1__App *planned = r->holds[i]->app;
        const Fly__V1__AppProcess *before = backup_volume_user(planned, v->owner, v->name);
        if (before == NULL) {
            continue;
        }
        const Fly__V1__App *live = restore_read_record(r, planned);
        if (live == NULL) {
            return false;
        }
        const Fly__V1__AppProcess *now = backup_volume_user(live, v->owner, v->name);
        if (now != NULL && now->slice != before->slice) {
            return backup_fail(r->job, FLY_ABORTED,
                               "it has moved to another host meanwhile: repeat the restore");
        }
    }
    return true;
}

/* The cluster may have started a standby since the restore read the records. It does that after
 * each restore, so a repeated command meets one. */
static bool may_have_new_standby(const struct restoring *r, const Fly__V1__SavedVolume *v)
{
    for (size_t i = 0; i < r->apps->n_apps; i++) {
        const Fly__V1__AppStatus *status = r->apps->apps[i];
        if (backup_volume_user(status->app, v->owner, v->name) != NULL &&
            (status->app->protection != NULL || status->inherited_protection != NULL ||
             status->app->n_standbys > 0)) {
            return true;
        }
    }
    return false;
}

bool restore_volume(struct restoring *r, size_t index, uint32_t slice)
{
    struct backup_job *job = r->job;
    const Fly__V1__SavedVolume *v = r->plan.volumes[index];
    const Fly__V1__HostVolume *old = restore_find_volume(r, v->owner, v->name);
    const Fly__V1__AppStandby *group = restore_find_standby(r, v);
    const bool tracked = group != NULL ? restore_find_host(r, group->primary) != NULL
                                       : old != NULL && may_have_new_standby(r, v);
    struct import import = {.saved = v,
                            .slice = old != NULL ? old->slice : slice,
                            .replace = old != NULL || tracked,
                            .what = backup_text(job, "volume %s", v->name)};

    r->volume_tried[index] = true;
    import.slice = import.slice != 0 ? import.slice : choose_host(r, v);
    const Fly__V1__Machine *host = restore_find_host(r, import.slice);
    if (host == NULL) {
        (void)backup_fail(job, FLY_UNAVAILABLE, "no host is available: start or join one");
    } else if (has_space(job, host, v, import.replace) && restore_hold_apps(r, v, import.replace) &&
               (!tracked || restore_await_release(r, v)) && stays_in_place(r, v)) {
        command_step(job->command, "restore_volume", v->name, "writing volume %s to %s", v->name,
                     host->name);
        (void)repository_read_part(job, v->image, import_image, &import);
    }
    if (!import.written) {
        (void)restore_problem(r, "volume", v->name, v->owner);
        restore_release_apps(r, v, import.doubtful ? RESTORE_DOUBTFUL : RESTORE_UNCHANGED);
        return false;
    }
    Fly__V1__HostVolume *placed = backup_message(job, &fly__v1__host_volume__descriptor);
    placed->name = v->name;
    placed->subject = v->owner;
    placed->machine = v->machine; /* in the backup */
    placed->slice = import.slice;
    BACKUP_APPEND(job, &r->placed, volumes, placed);
    restore_done(r, "volume", v->name, v->owner);
    restore_release_apps(r, v, RESTORE_WRITTEN);
    return true;
}

/* --- the processes of a lost host --- */

static bool is_concerned(const struct restoring *r, const Fly__V1__App *app,
                         const Fly__V1__AppProcess *p)
{
    const Fly__V1__StartBackupRequest *q = r->job->request;
    bool has_volume = q->volume[0] == '\0';

    for (size_t i = 0; i < p->n_volumes; i++) {
        has_volume = has_volume || strcmp(p->volumes[i], q->volume) == 0;
    }
    return has_volume &&
           (q->app[0] == '\0' || strcmp(q->app, app->name) == 0 ||
            restore_includes_database(r, app)) &&
           (q->owner[0] == '\0' || strcmp(q->owner, app->owner) == 0);
}

/* The new host would create an empty volume in place of one that it lacks. */
static bool rehome(struct restoring *r, const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    char *name = p->name;

    for (size_t i = 0; i < p->n_volumes; i++) {
        const Fly__V1__HostVolume *v = restore_find_volume(r, app->owner, p->volumes[i]);
        if (v == NULL || (i > 0 && v->slice != request.slice)) {
            return backup_fail(
                r->job, FLY_FAILED_PRECONDITION, "%s cannot start yet, because its volume %s %s",
                p->name, p->volumes[i],
                v == NULL ? backup_text(r->job,
                                        "is still missing: restore it with %s, or create it with "
                                        "`flyrpc volume import` and repeat the restore",
                                        ADVISE_ACTION(ADVICE_RESTORE_VOLUME))
                          : "is not with the others: remove it, and repeat the restore");
        }
        request.slice = v->slice;
    }
    request.name = app->name;
    request.owner = app->owner;
    request.change = FLY__V1__APP_CHANGE__APP_CHANGE_MOVE;
    request.services = &name;
    request.n_services = 1;
    request.any_revision = true;
    request.id = fly_rng_next(&r->job->command->session.rng) | 1;
    if (backup_call(r->job, &rpc_apps_change, &request.base) == NULL) {
        return false;
    }
    command_say(r->job->command, "moved %s/%s to the host of its restored volumes", app->name,
                p->name);
    return true;
}

void restore_rehome(struct restoring *r)
{
    for (size_t i = 0; i < r->apps->n_apps && !session_interrupted(); i++) {
        const Fly__V1__App *app = r->apps->apps[i]->app;
        const size_t count = app->current != NULL && restore_find_planned(r, app) == NULL
                                 ? app->current->n_processes
                                 : 0;
        for (size_t k = 0; k < count; k++) {
            const Fly__V1__AppProcess *p = app->current->processes[k];
            if (p->n_volumes > 0 && p->slice != 0 && restore_find_host(r, p->slice) == NULL &&
                is_concerned(r, app, p) && !rehome(r, app, p)) {
                (void)restore_problem(r, "app", app->name, app->owner);
            }
        }
    }
}
