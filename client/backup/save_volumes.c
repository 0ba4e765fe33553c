/* save_volumes - copies a snapshot of each volume into the repository. */
#include <stdlib.h>
#include <string.h>

#include "client/backup/save.h"
#include "client/lib/volume/transfer.h"

static Fly__V1__SavedVolume *find(const Fly__V1__BackupManifest *m, const char *owner,
                                  const char *name)
{
    for (size_t i = 0; i < m->n_volumes; i++) {
        if (strcmp(m->volumes[i]->owner, owner) == 0 && strcmp(m->volumes[i]->name, name) == 0) {
            return m->volumes[i];
        }
    }
    return NULL;
}

/* The slice at which an app expects the volume; 0: no app uses it. */
static uint32_t slice_in_use(const struct saving *s, const char *owner, const char *name)
{
    for (size_t i = 0; i < s->apps->n_apps; i++) {
        const Fly__V1__AppProcess *p = backup_volume_user(s->apps->apps[i]->app, owner, name);
        if (p != NULL) {
            return p->slice;
        }
    }
    return 0;
}

/* Adds the volume with its last good copy, if there is one. `error` "": that is no problem. */
static void keep_previous(struct saving *s, char *owner, char *name, const char *error)
{
    const Fly__V1__SavedVolume *old = find(s->previous, owner, name);
    Fly__V1__SavedVolume *v = backup_message(s->job, &fly__v1__saved_volume__descriptor);

    if (old != NULL) {
        *v = *old;
    }
    v->owner = owner;
    v->name = name;
    v->error = backup_text(s->job, "%s", error);
    BACKUP_APPEND(s->job, s->manifest, volumes, v);
    if (error[0] != '\0') {
        saving_problem(
            s, backup_text(s->job, "volume %s of %s was not copied: %s", name, owner, error));
    }
}

static bool export_image(struct backup_job *job, int fd, void *user)
{
    const Fly__V1__HostVolume *v = user;
    const struct volume_transfer transfer = {.slice = v->slice,
                                             .name = v->name,
                                             .subject = v->subject,
                                             .image = true,
                                             .fd = fd,
                                             .progress = backup_show_progress,
                                             .user = backup_text(job, "volume %s", v->name),
                                             .waited = backup_waited,
                                             .waiter = job};
    struct failure failure = {0};

    return volume_export(&job->command->session, &transfer, &failure) == FLY_OK ||
           backup_fail_call(job, &failure);
}

static bool save_volume(struct saving *s, Fly__V1__HostVolume *host)
{
    struct backup_job *job = s->job;
    Fly__V1__SavedVolume *v = backup_message(job, &fly__v1__saved_volume__descriptor);
    const int64_t now_ms = session_wall_ms(&job->command->session);
    bool refused = false;

    command_say(job->command, "copying volume %s of %s from %s", host->name, host->subject,
                host->machine);
    v->name = host->name;
    v->owner = host->subject;
    v->machine = host->machine;
    v->region = host->region;
    v->slice = host->slice;
    v->size_bytes = host->size_bytes;
    v->time_ms = now_ms > s->manifest->time_ms ? now_ms : s->manifest->time_ms;
    v->image = repository_write_part(job, backup_text(job, "volume.%s.%s", v->owner, v->name),
                                     export_image, host, &refused);
    if (v->image != NULL) {
        BACKUP_APPEND(job, s->manifest, volumes, v);
        if (host->n_snapshots > 0) {
            save_skip(s, v->owner, backup_text(job, "%s", ""),
                      backup_text(job, "the snapshots of volume %s of %s", v->name, v->owner));
        }
    } else if (refused || session_interrupted()) {
        return false;
    } else {
        keep_previous(s, v->owner, v->name, job->error.text);
    }
    return true;
}

static bool answers(const struct saving *s, const Fly__V1__VolumesReply *found, uint32_t slice)
{
    for (size_t i = 0; i < s->hosts->n_machines && found->n_unreachable == 0; i++) {
        if (strtoul(s->hosts->machines[i]->slice, NULL, 16) == slice) {
            return true;
        }
    }
    return false;
}

/* Such a volume cannot be removed, but is unreadable while its tracker is down. */
static bool has_standby(const Fly__V1__App *app, const char *volume)
{
    for (size_t i = 0; i < app->n_standbys; i++) {
        const Fly__V1__AppStandby *group = app->standbys[i];
        for (size_t k = 0; group->standby != 0 && k < group->n_volumes; k++) {
            if (strcmp(group->volumes[k], volume) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* A volume that no host lists was removed only if all hosts answer, and its own host is one of
 * them. The last copy from a host that was given up stays. */
static void keep_absent(struct saving *s, const Fly__V1__VolumesReply *found)
{
    const char *silent = found->n_unreachable > 0
                             ? backup_text(s->job, "host %s does not answer", found->unreachable[0])
                             : "";

    for (size_t i = 0; i < s->apps->n_apps; i++) {
        const Fly__V1__App *app = s->apps->apps[i]->app;
        for (size_t k = 0; app->current != NULL && k < app->current->n_processes; k++) {
            const Fly__V1__AppProcess *p = app->current->processes[k];
            const bool expected = silent[0] != '\0' || (p->count > 0 && !app->stopped);
            for (size_t n = 0; p->slice != 0 && n < p->n_volumes; n++) {
                if ((expected || has_standby(app, p->volumes[n])) &&
                    find(s->manifest, app->owner, p->volumes[n]) == NULL) {
                    keep_previous(s, app->owner, p->volumes[n],
                                  silent[0] != '\0' ? silent : "its app's host does not have it");
                }
            }
        }
    }
    for (size_t i = 0; i < s->previous->n_volumes; i++) {
        const Fly__V1__SavedVolume *old = s->previous->volumes[i];
        if (old->image != NULL && find(s->manifest, old->owner, old->name) == NULL &&
            !answers(s, found, old->slice)) {
            keep_previous(s, old->owner, old->name, silent);
        }
    }
    for (size_t i = 0; i < found->n_unreachable; i++) {
        saving_problem(s, backup_text(s->job, "host %s does not answer", found->unreachable[i]));
    }
}

/* A backup of it would hold data of two different times, and look complete. */
static bool is_half_restored(const struct saving *s, const Fly__V1__HostVolume *v)
{
    for (size_t i = 0; i < s->apps->n_apps; i++) {
        if (backup_is_restoring(s->apps->apps[i]->app, v->subject, v->name)) {
            return true;
        }
    }
    return false;
}

bool save_volumes(struct saving *s)
{
    const Fly__V1__VolumesReply *found = backup_list_volumes(s->job);

    for (size_t i = 0; found != NULL && i < found->n_volumes; i++) {
        Fly__V1__HostVolume *v = found->volumes[i];
        const uint32_t slice = slice_in_use(s, v->subject, v->name);
        if (slice != 0 && slice != v->slice) {
            save_skip(s, v->subject, backup_text(s->job, "%s", ""),
                      backup_text(s->job, "volume %s of %s on %s: its app uses another host",
                                  v->name, v->subject, v->machine));
        } else if (find(s->manifest, v->subject, v->name) != NULL) {
            saving_problem(s, backup_text(s->job,
                                          "volume %s of %s on %s was not copied: another host has "
                                          "a volume of this name",
                                          v->name, v->subject, v->machine));
        } else if (is_half_restored(s, v)) {
            keep_previous(s, v->subject, v->name, "the restore of its app has not finished");
        } else if (!save_volume(s, v)) {
            return false;
        }
    }
    if (found != NULL) {
        keep_absent(s, found);
    }
    return found != NULL;
}
