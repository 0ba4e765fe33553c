/* save_volumes - chooses the volumes to copy, and keeps the last copies of the others. */
#include <stdlib.h>
#include <string.h>

#include "client/backup/save.h"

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

static bool lists_volume(const Fly__V1__VolumesReply *list, const char *owner, const char *name)
{
    for (size_t i = 0; i < list->n_volumes; i++) {
        if (strcmp(list->volumes[i]->subject, owner) == 0 &&
            strcmp(list->volumes[i]->name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* A volume that no host lists was removed only if all hosts answer, and its own host is one of
 * them, and the cluster has no record of it. The last copy from a host that was given up stays. */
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
                if ((expected || has_standby(app, p->volumes[n]) ||
                     lists_volume(found, app->owner, p->volumes[n])) &&
                    save_find_volume(s->manifest, app->owner, p->volumes[n]) == NULL) {
                    save_keep_previous(s, app->owner, p->volumes[n],
                                       silent[0] != '\0' ? silent
                                                         : "its app's host does not have it");
                }
            }
        }
    }
    for (size_t i = 0; i < s->previous->n_volumes; i++) {
        const Fly__V1__SavedVolume *old = s->previous->volumes[i];
        if (old->image == NULL || save_find_volume(s->manifest, old->owner, old->name) != NULL) {
            continue;
        }
        const Fly__V1__MissingVolume *missing = backup_find_missing(found, old->owner, old->name);
        if (missing != NULL &&
            missing->cause == FLY__V1__MISSING_VOLUME_CAUSE__MISSING_VOLUME_VANISHED) {
            save_keep_previous(s, old->owner, old->name,
                               backup_text(s->job, "it has vanished from host %s", missing->host));
        } else if (missing != NULL || !answers(s, found, old->slice)) {
            save_keep_previous(s, old->owner, old->name, silent);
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
    Fly__V1__VolumesReply chosen = FLY__V1__VOLUMES_REPLY__INIT;

    for (size_t i = 0; found != NULL && i < found->n_volumes; i++) {
        Fly__V1__HostVolume *v = found->volumes[i];
        const uint32_t slice = slice_in_use(s, v->subject, v->name);
        if (slice != 0 && slice != v->slice) {
            save_skip(s, v->subject, backup_text(s->job, "%s", ""),
                      backup_text(s->job, "volume %s of %s on %s: its app uses another host",
                                  v->name, v->subject, v->machine));
        } else if (lists_volume(&chosen, v->subject, v->name) ||
                   save_find_volume(s->manifest, v->subject, v->name) != NULL) {
            saving_problem(s, backup_text(s->job,
                                          "volume %s of %s on %s was not copied: another host has "
                                          "a volume of this name",
                                          v->name, v->subject, v->machine));
        } else if (is_half_restored(s, v)) {
            save_keep_previous(s, v->subject, v->name, "the restore of its app has not finished");
        } else {
            BACKUP_APPEND(s->job, &chosen, volumes, v);
        }
    }
    if (found == NULL || !save_images(s, chosen.volumes, chosen.n_volumes)) {
        return false;
    }
    keep_absent(s, found);
    return true;
}
