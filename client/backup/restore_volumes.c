/* restore_volumes - writes a volume's image to a host. */
#include <stdlib.h>
#include <string.h>

#include "client/backup/restore.h"
#include "client/lib/volume/transfer.h"
#include "fly/v1/apps.rpc.h"
#include "proto/base/clock.h"

enum { STOP_MS = 600000, POLL_MS = 200 };

struct import {
    const Fly__V1__SavedVolume *saved;
    uint32_t slice;
    bool replace;
    const char *what;
};

static void show_progress(void *user, uint64_t done_bytes, uint64_t estimate_bytes)
{
    const struct import *import = user;

    (void)estimate_bytes;
    backup_show_progress((void *)(uintptr_t)import->what, done_bytes, import->saved->image->size);
}

static bool import_image(struct backup_job *job, int fd, void *user)
{
    const struct import *import = user;
    const struct volume_transfer transfer = {.slice = import->slice,
                                             .name = import->saved->name,
                                             .subject = import->saved->owner,
                                             .image = true,
                                             .replace = import->replace,
                                             .fd = fd,
                                             .progress = show_progress,
                                             .user = user,
                                             .waited = backup_waited,
                                             .waiter = job};
    struct failure failure = {0};

    return volume_import(&job->command->session, &transfer, &failure) == FLY_OK ||
           backup_fail_call(job, &failure);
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
                      const Fly__V1__SavedVolume *v)
{
    const Fly__V1__ListMachinesReply *now = backup_list_hosts(job);

    for (size_t i = 0; now != NULL && i < now->n_machines; i++) {
        const Fly__V1__Machine *m = now->machines[i];
        if (strcmp(m->slice, host->slice) == 0 && m->host != NULL &&
            m->host->disk_free_bytes != 0 && m->host->disk_free_bytes < v->image->size) {
            return backup_fail(job, FLY_RESOURCE_EXHAUSTED,
                               "host %s lacks the disk space for it: free some, or cordon the host",
                               m->name);
        }
    }
    return now != NULL;
}

/* --- the apps that use it --- */

static bool change_app(struct backup_job *job, const Fly__V1__App *app, Fly__V1__AppChange change)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;

    request.name = app->name;
    request.owner = app->owner;
    request.change = change;
    request.any_revision = true;
    request.id = fly_rng_next(&job->command->session.rng) | 1;
    return backup_call(job, &rpc_apps_change, &request.base) != NULL;
}

static bool stop_app(struct backup_job *job, const Fly__V1__App *app)
{
    const int64_t until_ms = fly_clock_boot_ms() + STOP_MS;
    Fly__V1__GetAppRequest request = FLY__V1__GET_APP_REQUEST__INIT;

    request.name = app->name;
    request.owner = app->owner;
    command_say(job->command, "stopping app %s", app->name);
    if (!change_app(job, app, FLY__V1__APP_CHANGE__APP_CHANGE_STOP)) {
        return false;
    }
    do {
        const Fly__V1__GetAppReply *got = backup_call(job, &rpc_apps_get, &request.base);
        if (got == NULL || (got->status != NULL && strcmp(got->status->state, "stopped") == 0)) {
            return got != NULL;
        }
    } while (fly_clock_boot_ms() < until_ms && session_pause(POLL_MS));
    return backup_fail(job, FLY_UNAVAILABLE, "app %s did not stop", app->name);
}

static bool runs_with(const Fly__V1__App *app, const Fly__V1__SavedVolume *v)
{
    return !app->stopped && backup_volume_user(app, v->owner, v->name) != NULL;
}

static void start_apps(struct restoring *r, const Fly__V1__SavedVolume *v, const Fly__V1__App *skip)
{
    const bool interrupted = session_resume();

    for (size_t i = 0; i < r->apps->n_apps; i++) {
        const Fly__V1__App *app = r->apps->apps[i]->app;
        if (app == skip || !runs_with(app, v)) {
            continue;
        }
        command_say(r->job->command, "starting app %s", app->name);
        if (!change_app(r->job, app, FLY__V1__APP_CHANGE__APP_CHANGE_START)) {
            (void)restore_problem(r, "cannot start app", app->name, app->owner);
        }
    }
    if (interrupted) {
        session_interrupt();
    }
}

bool restore_volume(struct restoring *r, size_t index, uint32_t slice,
                    const Fly__V1__App *stays_stopped)
{
    struct backup_job *job = r->job;
    const Fly__V1__SavedVolume *v = r->plan.volumes[index];
    const Fly__V1__HostVolume *old = restore_find_volume(r, v->owner, v->name);
    struct import import = {.saved = v,
                            .slice = old != NULL ? old->slice : slice,
                            .replace = old != NULL,
                            .what = backup_text(job, "volume %s", v->name)};

    r->volume_tried[index] = true;
    import.slice = import.slice != 0 ? import.slice : choose_host(r, v);
    const Fly__V1__Machine *host = restore_find_host(r, import.slice);
    if (host == NULL) {
        (void)backup_fail(job, FLY_UNAVAILABLE, "no host is available");
        return restore_problem(r, "volume", v->name, v->owner);
    }
    if (!has_space(job, host, v)) {
        return restore_problem(r, "volume", v->name, v->owner);
    }
    bool ok = true;
    for (size_t i = 0; ok && old != NULL && i < r->apps->n_apps; i++) {
        ok = !runs_with(r->apps->apps[i]->app, v) || stop_app(job, r->apps->apps[i]->app);
    }
    if (ok) {
        command_say(job->command, "writing volume %s to %s", v->name, host->name);
        ok = repository_read_part(job, v->image, import_image, &import);
    }
    if (ok) {
        Fly__V1__HostVolume *placed = backup_message(job, &fly__v1__host_volume__descriptor);
        placed->name = v->name;
        placed->subject = v->owner;
        placed->machine = v->machine; /* in the backup */
        placed->slice = import.slice;
        BACKUP_APPEND(job, &r->placed, volumes, placed);
        restore_done(r, "volume", v->name, v->owner);
    } else {
        (void)restore_problem(r, "volume", v->name, v->owner);
    }
    if (old != NULL) {
        start_apps(r, v, r->placed.n_volumes > 0 ? stays_stopped : NULL);
    }
    return ok;
}

/* --- the processes of a lost host --- */

static bool is_replaced(const struct restoring *r, const Fly__V1__App *app)
{
    for (size_t i = 0; i < r->plan.n_apps; i++) {
        const Fly__V1__App *saved = r->plan.apps[i]->record;
        if (strcmp(saved->name, app->name) == 0 && strcmp(saved->owner, app->owner) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_concerned(const Fly__V1__StartBackupRequest *q, const Fly__V1__App *app,
                         const Fly__V1__AppProcess *p)
{
    bool has_volume = q->volume[0] == '\0';

    for (size_t i = 0; i < p->n_volumes; i++) {
        has_volume = has_volume || strcmp(p->volumes[i], q->volume) == 0;
    }
    return has_volume && (q->app[0] == '\0' || strcmp(q->app, app->name) == 0) &&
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
                p->name, p->volumes[i], v == NULL ? "is still missing" : "is not with the others");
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
        const size_t count =
            app->current != NULL && !is_replaced(r, app) ? app->current->n_processes : 0;
        for (size_t k = 0; k < count; k++) {
            const Fly__V1__AppProcess *p = app->current->processes[k];
            if (p->n_volumes > 0 && p->slice != 0 && restore_find_host(r, p->slice) == NULL &&
                is_concerned(r->job->request, app, p) && !rehome(r, app, p)) {
                (void)restore_problem(r, "app", app->name, app->owner);
            }
        }
    }
}
